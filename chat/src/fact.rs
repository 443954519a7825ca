//! The facts that members pass on to each other. The order of the variants is part of the protocol.
//!
//! A fact is a change that members gossip instead of appending it to the log. When Ana retracts a message while her
//! member is cut off, for example, that needs no quorum, and holds whichever history wins later. The kinds in `Fact`
//! are fixed, because version 0.1.1 reads them. All others are an `ExtendedFact`, which travels as bytes, so that a
//! member can pass on kinds that it does not know.

use group::record::encode;
use group::{Name, Record, Timestamp};
use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::access::accounts::Account;
use crate::access::hooks::{Binding, Hook};
use crate::access::sign_ins::SignInFact;
use crate::annotation::Key;
use crate::id::{FileId, HookId, Person, Token};
use crate::messages::edits::Version;
use crate::messages::rooms::Room;
use crate::messages::topic::Topic;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Fact {
    /// The author has retracted a message, and with it every repeat that has its key.
    Retracted(MessageId, Option<Key>),
    /// Several messages have this key, and this one was confirmed first. [Revocations](crate::facts::revocations) have
    /// this form too.
    Repeated(Key, MessageId),
    /// A message brings a file, which can go once all such messages are retracted.
    Attached(FileId, MessageId, Option<Key>),
    /// A fact about guests, with the number of times that their URL had been replaced. A greater number voids it.
    Access(u64, Access),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Access {
    /// The token of a guest URL, and the id of the group's secret when it was issued.
    Link(Token, [u8; 5]),
    LinkRevoked(Token),
    /// A guest. A greater registration replaces an earlier one of the same guest.
    Guest(Registration),
    GuestRevoked(Person),
}

/// Who a guest is, and where.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Registration {
    /// The hash of the guest's own token.
    pub(crate) digest: [u8; 32],
    /// The number of times that the guest has moved or changed name.
    pub(crate) version: u64,
    /// The token of the URL by which the guest came.
    pub(crate) link: Token,
    pub(crate) name: Name,
    /// The member that serves the guest.
    pub(crate) home: PeerId,
}

/// The longest extended fact, in bytes. A message of 2,048 of them stays within the limit of a frame.
const MAX_EXTENDED_BYTES: usize = 480;

/// A fact that version 0.1.1 does not know: an encoded [`ExtendedFact`], or a kind from a future version. Members store
/// it and pass it on either way.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct EncodedFact(Box<[u8]>);

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum ExtendedFact {
    /// A fact about a message, for which version 0.1.1 has no room.
    Overflow(Fact),
    /// The member of this name has retracted somebody else's message.
    TakenDown(MessageId, Option<Key>, Name),
    /// A guest has sent a file.
    GuestFile(Person, Sent),
    /// The member of this name has removed a guest, which retracts the guest's files and waiting messages.
    GuestRemoved(Person, Name),
    /// An upload was stored but never announced. The number tells attempts apart.
    Abandoned(FileId, u64),
    Hook(HookId, Hook),
    HookRevoked(HookId),
    /// It replaces every lesser one.
    Topic(Topic),
    /// A backup has brought a hook back. The number counts its restores.
    HookRestored(HookId, u64),
    /// An operator still wants a hook after the restore with this number.
    HookConfirmed(HookId, u64),
    /// It counts only while the registration with its digest is valid.
    Account(Account),
    AccountRemoved(Person),
    /// No guest URL admits anybody new. The number is random.
    Closed(u64),
    /// The closing with this number is undone.
    Reopened(u64),
    /// The greatest of a name counts. Below level 4 the lesser ones stay, because older members never drop one, and
    /// would compare digests for ever.
    Room(Room),
    /// A hook posts to this room, or to the main one. The greatest counts, and the lesser ones stay for the same
    /// reason.
    HookRoom(HookId, Binding),
    /// This message is a correction.
    Edited(Version, MessageId),
    /// Its author has retracted this message in all its versions, including those that their member did not know.
    /// [`Fact::Retracted`] cannot say that, because an edit publishes the same fact.
    Withdrawn(MessageId),
    /// The first account has ended, and the second is the same person with a new link.
    AccountRenewed(Person, Person),
    /// A backup has brought this account back. It may have been removed since, so its lapsed link is never confirmed.
    AccountRestored(Person),
    /// Accounts were confirmed away from the first secret to the second. A member that accepts both, and has yet to
    /// promote the second, must not move them back.
    SecretSucceeded([u8; 5], [u8; 5]),
    /// The group was restored from a backup of this time, so it may have lost the resolutions of older alerts.
    RestoredTo(Timestamp),
    /// A takeover began at this time. The lost voters may have been alone in knowing that an alert had ended.
    TakenOver(Timestamp),
    /// The secret with this id came into use as this [generation](crate::facts::secret_order).
    SecretUsed([u8; 5], u64),
    /// A backup was restored at this time. Every earlier account and hook counts as restored, even if the backup lacks
    /// it, because the member that brings it back may have missed its removal.
    RestoredAt(Timestamp),
    /// This account got its link after the restore of this time. Its date cannot show that, since a renewal keeps it.
    IssuedAfter(Person, Timestamp),
    /// An account has been paged, so people rely on there being a pager.
    HasPaged,
    /// A member has removed this identity of an account, and so whoever succeeds it. [`Self::AccountRemoved`] cannot
    /// say that, because a renewal publishes the same fact.
    RemovedForGood(Person),
    /// This person is removed, which [retires](crate::access::retirements) the guest URLs. The number counts their
    /// removals.
    LinksRetired(Person, u64),
    /// The guest URL with this hash was issued after the removals with this checksum.
    LinkIssuedAfter(Person, u64),
    /// A person has signed a browser in or out.
    SignIn(SignInFact),
}

/// A file with the message that brings it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Sent {
    pub(crate) file: FileId,
    pub(crate) message: MessageId,
    pub(crate) key: Option<Key>,
    pub(crate) size: u64,
    pub(crate) sent_at: Timestamp,
}

/// Names a change, for the question of [who has it](crate::Chat::has_reached).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Receipt {
    /// The bucket of its fact for version 0.1.1, if there is one.
    pub(crate) basic: Option<usize>,
    /// The bucket of its extended fact, if there is one.
    pub(crate) extended: Option<usize>,
}

impl Fact {
    pub(crate) fn record(&self, is_kept: bool) -> Record {
        let kind = if matches!(self, Self::Access(..)) { Record::ACCESS } else { Record::MESSAGE };
        if is_kept { Record::put(kind, self, &()) } else { Record::delete(kind, self) }
    }
}

impl EncodedFact {
    pub(crate) fn new(extended: &ExtendedFact) -> Self {
        Self(encode(extended).into())
    }

    /// Returns its meaning, if this version knows the kind.
    pub(crate) fn read(&self) -> Option<ExtendedFact> {
        overlay::decode(&self.0).ok()
    }

    pub(crate) fn is_within_limit(&self) -> bool {
        self.0.len() <= MAX_EXTENDED_BYTES
    }

    pub(crate) fn record(&self, is_kept: bool) -> Record {
        if is_kept {
            Record::put(Record::EXTENDED_FACT, self, &())
        } else {
            Record::delete(Record::EXTENDED_FACT, self)
        }
    }
}

/// Returns true for the deletion of a topic that has been replaced. Sign-ins are deleted too, but have no text.
pub fn erases_topic(record: &Record) -> bool {
    if record.value.is_some() || record.kind != Record::EXTENDED_FACT {
        return false;
    }
    let fact = overlay::decode::<EncodedFact>(&record.key).ok().and_then(|fact| fact.read());
    !matches!(fact, Some(ExtendedFact::SignIn(_)))
}

impl Registration {
    pub(crate) fn person(&self) -> Person {
        Person(*self.digest.first_chunk().expect("a hash has 32 bytes"))
    }
}
