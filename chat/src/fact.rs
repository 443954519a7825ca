//! The facts that members pass on to each other. The order of the variants is part of the protocol.

use group::Name;
use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::annotation::Key;
use crate::id::{FileId, Person, Token};
use crate::record::{Record, encode};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Fact {
    /// The author has retracted a message, and with it every repeat that has its key.
    Retracted(MessageId, Option<Key>),
    /// Several messages have this key, and this one was confirmed first.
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
    /// A guest. A greater seat replaces an earlier one of the same guest.
    Guest(Seat),
    GuestRevoked(Person),
}

/// Who a guest is, and where.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Seat {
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

/// Names a change, for the question of [who has it](crate::Chat::has_reached).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Receipt(pub(crate) usize);

impl Fact {
    pub(crate) fn hash(&self) -> u64 {
        u64::from_be_bytes(*blake3::hash(&encode(self)).as_bytes().first_chunk().expect("a hash has 32 bytes"))
    }

    pub(crate) fn record(&self, is_kept: bool) -> Record {
        let kind = if matches!(self, Self::Access(..)) { Record::ACCESS } else { Record::MESSAGE };
        if is_kept { Record::put(kind, self, &()) } else { Record::delete(kind, self) }
    }
}

impl Seat {
    pub(crate) fn person(&self) -> Person {
        Person(*self.digest.first_chunk().expect("a hash has 32 bytes"))
    }
}
