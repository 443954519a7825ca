//! Private messages that wait at their sender until the recipient is back.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use group::text::TextError;
use group::{Ended, Name, Now, Private, Timestamp};
use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::id::Person;
use crate::people::{Known, People};
use crate::record::Record;

/// How long a message waits.
const LIFETIME: Duration = Duration::from_secs(7 * 24 * 3600);

/// The most messages that wait at one member.
const MAX_WAITING: usize = 1000;

/// The most bytes of their texts.
const MAX_WAITING_BYTES: usize = 8 * 1024 * 1024;

/// The most messages of one author, so that one guest leaves room for the others.
const MAX_PER_AUTHOR: usize = 100;

/// The pause before another attempt to reach somebody who is here. Receivers remember a message for longer than that, so
/// they show it once.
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
    /// When it was written.
    pub sent_at: Timestamp,
    /// What has become of it.
    pub state: KeptState,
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
    /// The recipient did not return in time.
    Expired,
}

/// The reasons why a private message was neither sent nor kept.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum KeepError {
    /// This member has never met anybody of that name.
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
}

impl Letter {
    pub(crate) fn record(&self) -> Record {
        Record::put(Record::KEPT, &self.id, self)
    }

    pub(crate) fn kept(&self, state: KeptState) -> Kept {
        Kept { id: self.id, author: Person::of(self.from.0), to: self.to.name.clone(), sent_at: self.sent_at, state }
    }
}

impl Mailbox {
    pub(crate) fn add(&mut self, letter: Letter, now: Instant) -> Result<(), KeepError> {
        let own = self.letters.iter().filter(|other| Person::of(other.from.0) == Person::of(letter.from.0));
        let bytes: usize = self.letters.iter().chain([&letter]).map(|letter| letter.text.len()).sum();
        if self.letters.len() >= MAX_WAITING || own.count() >= MAX_PER_AUTHOR || bytes > MAX_WAITING_BYTES {
            return Err(KeepError::Full);
        }
        self.letters.push(letter);
        self.due.get_or_insert(now + RETRY_INTERVAL);
        Ok(())
    }

    /// Returns the messages to send now: for each recipient who is here, the oldest, so that they arrive in order.
    pub(crate) fn poll(&mut self, people: &People, mut next_id: impl FnMut() -> MessageId) -> Vec<Private> {
        let (mut busy, mut due) = (Vec::new(), Vec::new());
        for letter in &mut self.letters {
            // A message is addressed by name, which two people may share for a moment when groups meet.
            let is_free = |to: &&Known| !busy.contains(&to.id) && !people.has_namesake(to);
            let Some(to) = people.here(&letter.to).filter(is_free) else { continue };
            busy.push(to.id);
            if letter.attempt == Attempt::Due {
                letter.attempt = Attempt::UnderWay;
                let (id, (from_id, from)) = (*letter.sent_as.get_or_insert_with(&mut next_id), letter.from.clone());
                let (to, text, sent_at) = (to.name.clone(), letter.text.clone(), letter.sent_at);
                due.push(Private { id, from, from_id, to, text, sent_at });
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

    /// Gives up the messages that have waited for too long, and returns them.
    pub(crate) fn expire(&mut self, now: Timestamp) -> Vec<Kept> {
        let is_over = |letter: &Letter| {
            let age = Duration::from_millis(now.as_millis().saturating_sub(letter.sent_at.as_millis()));
            age >= LIFETIME && letter.attempt != Attempt::UnderWay
        };
        std::iter::from_fn(|| Some(self.end(self.letters.iter().position(is_over)?, KeptState::Expired))).collect()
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

    fn end(&mut self, at: usize, state: KeptState) -> Kept {
        let kept = self.letters.remove(at).kept(state);
        self.outcomes.push_back(kept.clone());
        if self.outcomes.len() > MAX_OUTCOMES {
            self.outcomes.pop_front();
        }
        kept
    }
}
