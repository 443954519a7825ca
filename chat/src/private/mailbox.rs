//! Private messages that wait at their sender until the recipient is back.
//!
//! Suppose that Ana writes to Ben while his laptop is closed. Her member stores the message here, so that it outlasts a
//! restart, and sends it when he is back. It repeats the attempt until it has a receipt, or the message has expired.
//! The latest outcomes are remembered, because Ana may be away herself by then. [`retention`](super::retention) has the
//! limits, and `chat/sending.rs` the commands.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use group::text::TextError;
use group::{Ended, Name, Now, Private, Record, Timestamp};
use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::disk::DiskError;
use crate::id::Person;
use crate::names::ambiguity::AmbiguousName;
use crate::names::directory::{Known, People};
use crate::private::retention::{
    LIFETIME, MAX_OWN, MAX_OWN_TO_ONE, MAX_PER_USER, MAX_PER_USER_TO_ONE, MAX_WAITING, RESERVED_MESSAGES, age,
};

/// The pause before another attempt to reach somebody who is here. Receivers remember a message for longer than that,
/// so they show it once.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The number of outcomes that an author who was away can still look up.
const MAX_OUTCOMES: usize = 100;

/// A private message that may wait, as its author sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Kept {
    /// The message.
    pub id: MessageId,
    /// Its author.
    pub author: Person,
    /// The recipient's name when it was written.
    pub to: Name,
    /// The recipient's id at that time.
    #[doc(hidden)]
    pub to_id: PeerId,
    /// When it was written.
    pub sent_at: Timestamp,
    /// What has become of it.
    pub state: KeptState,
    /// True if another member holds it for its recipient, so that it no longer depends on this one.
    #[doc(hidden)]
    pub is_deposited: bool,
}

/// What has become of a private message that may wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum KeptState {
    /// The recipient does not have it yet.
    Waiting,
    /// The recipient's client has it.
    Delivered,
    /// The recipient did not return in time, or never can.
    Expired,
    /// Its author was removed before it could be delivered.
    Retracted,
}

/// The reasons why a private message was neither sent nor kept.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum KeepError {
    /// This member has neither met anybody of that name, nor has a message of theirs.
    #[error("there is no member `{}`, and none is known from before: nothing was sent", group::text::quote(.0))]
    Unknown(String),
    /// Too many messages wait already.
    #[error("too many private messages wait already: nothing was sent")]
    Full,
    /// The text is empty or too long.
    #[error(transparent)]
    Text(#[from] TextError),
    /// The author has left.
    #[error(transparent)]
    Ended(#[from] Ended),
    /// The recipient is a guest whose token is revoked.
    #[error("that guest has left for good, and whoever joins as {0} is a new one: nothing was sent")]
    Revoked(Name),
    /// The name is that of both an account and a member.
    #[error("`{}` is both an account and a member, so nothing was sent: rename the member, or use an id", group::text::quote(.0))]
    Ambiguous(String),
    /// The name is that of several accounts, which members have added or renewed without knowing of each other.
    #[error(
        "two accounts are called {0}, so nothing was sent: somebody who runs a member must remove one, or if they are one \
         person, run `person renew {0}`"
    )]
    Duplicated(Name),
    /// The recipient's account has ended with the guest URL, and is neither confirmed nor renewed.
    #[error("{0} cannot sign in until a member confirms the link or runs `person renew {0}`: nothing was sent")]
    Lapsed(Name),
    /// The recipient is away, and is a gateway's client or a member without a data directory. Whoever takes their name
    /// next may be somebody else.
    #[error(
        "{0} is away, and could not be told from a namesake on returning, so nothing was sent: a message waits only for \
         a member with a data directory, or for somebody on the web page"
    )]
    NoLastingIdentity(Name),
    /// The recipient is a member that the group has removed.
    #[error("{0} was removed from the group: nothing was sent")]
    Removed(Name),
    /// No disk has stored it. It may have taken effect all the same.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The name could mean several people who are away.
    #[doc(hidden)]
    #[error("nothing was sent: {0}")]
    Several(AmbiguousName),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Letter {
    pub(crate) id: MessageId,
    pub(crate) from: (PeerId, Name),
    pub(crate) to: Known,
    pub(crate) text: String,
    pub(crate) sent_at: Timestamp,
    /// The id under which this run sends it. Receivers refuse the ids of a sender's earlier runs.
    #[serde(skip)]
    pub(crate) sent_as: Option<MessageId>,
    #[serde(skip)]
    pub(crate) attempt: Attempt,
    #[serde(skip)]
    pub(crate) is_deposited: bool,
    /// True if its recipient had no lasting identity when it was written, so that it waits only until they leave. On
    /// disk, the kind of the record says this.
    #[serde(skip)]
    pub(crate) is_for_one_visit: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Attempt {
    #[default]
    Due,
    UnderWay,
    Failed,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Mailbox {
    letters: Vec<Letter>,
    outcomes: VecDeque<Kept>,
    due: Option<Instant>,
    /// The deletions of the rows of messages that have stopped waiting.
    deletions: Vec<Record>,
}

impl Letter {
    pub(crate) fn record(&self) -> Record {
        Record::put(self.kind(), &self.id, self)
    }

    /// Returns the recipient as they are now, if they are here.
    pub(crate) fn recipient<'a>(&self, people: &'a People) -> Option<&'a Known> {
        let recipient = people.here(&self.to);
        // Versions up to 0.1.6 have stored messages that wait for a name, and have promised to deliver them.
        let waits_for_name = !self.to.role.is_lasting() && !self.is_for_one_visit;
        if recipient.is_none() && waits_for_name { people.here_by_name(&self.to) } else { recipient }
    }

    pub(crate) fn kept(&self, state: KeptState) -> Kept {
        Kept {
            id: self.id,
            author: self.author(),
            to: self.to.name.clone(),
            to_id: self.to.id,
            sent_at: self.sent_at,
            state,
            is_deposited: self.is_deposited,
        }
    }

    pub(crate) fn private(&self) -> Private {
        let Self { id, from: (from_id, from), to, text, sent_at, .. } = self.clone();
        Private { id, from, from_id, to: to.name, text, sent_at }
    }

    fn author(&self) -> Person {
        Person::of(self.from.0)
    }

    fn kind(&self) -> &'static str {
        if self.is_for_one_visit { Record::KEPT_FOR_VISIT } else { Record::KEPT }
    }
}

impl Mailbox {
    pub(crate) fn add(&mut self, letter: Letter, now: Instant) {
        self.letters.push(letter);
        self.due.get_or_insert(now + RETRY_INTERVAL);
    }

    /// Checks that there is room for a message at the member `me`. One to somebody who `is_here` may not have to wait
    /// at all, so it has twice the room.
    pub(crate) fn check_room(&self, letter: &Letter, me: PeerId, is_here: bool) -> Result<(), KeepError> {
        let all = self.letters.iter().chain([letter]);
        let by_author = all.clone().filter(|other| other.author() == letter.author());
        let to_recipient = by_author.clone().filter(|other| other.to.is(&letter.to));
        let recent = sizes(to_recipient.clone().filter(|other| age(other.sent_at, letter.sent_at) < LIFETIME));
        let (share, total) = if letter.from.0 == me {
            (MAX_OWN_TO_ONE.used_by(recent), MAX_OWN.used_by(sizes(by_author)))
        } else {
            let of_users = MAX_WAITING.used_by(sizes(all.filter(|other| other.from.0 != me)));
            (MAX_PER_USER_TO_ONE.used_by(recent), MAX_PER_USER.used_by(sizes(by_author)).max(of_users))
        };
        let room = if is_here || to_recipient.count() <= RESERVED_MESSAGES { 2.0 } else { 1.0 };
        if share.max(total) <= room { Ok(()) } else { Err(KeepError::Full) }
    }

    /// Returns the used part of the nearest limit at the member `me`.
    pub(crate) fn usage(&self, me: PeerId) -> f64 {
        let (own, of_users): (Vec<_>, Vec<_>) = self.letters.iter().partition(|letter| letter.from.0 == me);
        let latest = own.last().map(|letter| letter.sent_at).unwrap_or_default();
        let mut shares: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for letter in own.iter().filter(|letter| age(letter.sent_at, latest) < LIFETIME) {
            shares.entry(letter.to.key()).or_default().push(letter.text.len());
        }
        let total = MAX_OWN.used_by(sizes(own.into_iter())).max(MAX_WAITING.used_by(sizes(of_users.into_iter())));
        shares.into_values().map(|share| MAX_OWN_TO_ONE.used_by(share.into_iter())).fold(total, f64::max)
    }

    pub(crate) fn letters(&self) -> impl Iterator<Item = &Letter> {
        self.letters.iter()
    }

    /// Notes whether another member holds a message. Returns it, unless it no longer waits or was known to be held.
    pub(crate) fn set_deposited(&mut self, id: MessageId, is_deposited: bool) -> Option<&Letter> {
        let letter = self.letters.iter_mut().find(|letter| letter.id == id)?;
        let was_deposited = std::mem::replace(&mut letter.is_deposited, is_deposited);
        (!was_deposited).then_some(letter)
    }

    /// Ends the wait of a message that another member has delivered. An attempt that is under way reports that itself.
    pub(crate) fn end_as_delivered(&mut self, id: MessageId) -> Vec<Kept> {
        self.end_all(KeptState::Delivered, |letter| letter.id == id && letter.attempt != Attempt::UnderWay)
    }

    /// Gives up the messages of an author, and returns them.
    pub(crate) fn retract(&mut self, author: Person) -> Vec<Kept> {
        self.end_all(KeptState::Retracted, |letter| letter.author() == author)
    }

    /// Recognises recipients who have turned out to be guests by identity. Returns the changed records.
    pub(crate) fn review_roles(&mut self, is_guest: impl Fn(PeerId) -> bool) -> Vec<Record> {
        self.letters.iter_mut().filter_map(|letter| letter.to.review_role(&is_guest).then(|| letter.record())).collect()
    }

    /// Follows authors and recipients whose accounts were renewed. Returns the changed records.
    pub(crate) fn readdress(&mut self, current_id: impl Fn(PeerId) -> PeerId) -> Vec<Record> {
        let mut records = Vec::new();
        for letter in &mut self.letters {
            let before = (letter.from.0, letter.to.id);
            letter.from.0 = current_id(letter.from.0);
            letter.to.id = current_id(letter.to.id);
            if before != (letter.from.0, letter.to.id) {
                records.push(letter.record());
            }
        }
        records
    }

    /// Returns the messages to send now: the oldest of each author to each recipient who is here, so that they arrive
    /// in order.
    pub(crate) fn poll(&mut self, people: &People, mut next_id: impl FnMut() -> MessageId) -> Vec<Private> {
        let mut busy = Vec::new();
        let mut due = Vec::new();
        for letter in &mut self.letters {
            // A message is addressed by name, which two people may share for a moment when groups meet.
            let is_free = |to: &&Known| !busy.contains(&(letter.author(), to.id)) && !people.has_namesake(to);
            let Some(to) = letter.recipient(people).filter(is_free) else { continue };
            busy.push((letter.author(), to.id));
            if letter.attempt == Attempt::Due {
                letter.attempt = Attempt::UnderWay;
                let id = *letter.sent_as.get_or_insert_with(&mut next_id);
                due.push(Private { id, to: to.name.clone(), ..letter.private() });
            }
        }
        due
    }

    /// Notes the outcome of an attempt. Returns the state of its message, unless that is none of these.
    pub(crate) fn handle_outcome(&mut self, id: MessageId, delivered: bool) -> Option<Kept> {
        let at = self.letters.iter().position(|letter| letter.sent_as == Some(id))?;
        if delivered {
            return Some(self.end(at, KeptState::Delivered));
        }
        self.letters[at].attempt = Attempt::Failed;
        Some(self.letters[at].kept(KeptState::Waiting))
    }

    /// Makes the failed attempts due again.
    pub(crate) fn retry(&mut self) {
        let failed = self.letters.iter_mut().filter(|letter| letter.attempt == Attempt::Failed);
        failed.for_each(|letter| letter.attempt = Attempt::Due);
    }

    /// Gives up the messages that have waited for as long as their recipients allow, and returns them.
    pub(crate) fn expire(&mut self, lifetime: impl Fn(&Letter) -> Duration, now: Timestamp) -> Vec<Kept> {
        let is_over =
            |letter: &Letter| age(letter.sent_at, now) >= lifetime(letter) && letter.attempt != Attempt::UnderWay;
        self.end_all(KeptState::Expired, is_over)
    }

    pub(crate) fn take_deletions(&mut self) -> Vec<Record> {
        std::mem::take(&mut self.deletions)
    }

    /// Returns true if it is time to look at the messages again.
    pub(crate) fn handle_timeout(&mut self, now: Now) -> bool {
        let is_due = self.due.is_some_and(|due| due <= now.instant);
        if is_due {
            self.due = (!self.letters.is_empty()).then(|| now.instant + RETRY_INTERVAL);
        }
        is_due
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.due
    }

    /// Returns an author's latest outcomes, and the messages that still wait.
    pub(crate) fn of(&self, author: Person) -> Vec<Kept> {
        let waiting = self.letters.iter().map(|letter| letter.kept(KeptState::Waiting));
        self.outcomes.iter().cloned().chain(waiting).filter(|kept| kept.author == author).collect()
    }

    fn end_all(&mut self, state: KeptState, ends: impl Fn(&Letter) -> bool) -> Vec<Kept> {
        std::iter::from_fn(|| Some(self.end(self.letters.iter().position(&ends)?, state))).collect()
    }

    fn end(&mut self, at: usize, state: KeptState) -> Kept {
        let letter = self.letters.remove(at);
        self.deletions.push(Record::delete(letter.kind(), &letter.id));
        let kept = letter.kept(state);
        self.outcomes.push_back(kept.clone());
        if self.outcomes.len() > MAX_OUTCOMES {
            // An author with many outcomes pushes out their own, not those of the others.
            let mut own = (0..self.outcomes.len()).filter(|at| self.outcomes[*at].author == kept.author);
            let pushed_out = match own.next() {
                Some(oldest_own) if own.count() > MAX_OUTCOMES / 4 => oldest_own,
                _ => 0,
            };
            self.outcomes.remove(pushed_out);
        }
        kept
    }
}

fn sizes<'a>(letters: impl Iterator<Item = &'a Letter>) -> impl Iterator<Item = usize> {
    letters.map(|letter| letter.text.len())
}
