//! Recognises a private message that its author sends again with the same key, for example after a lost reply.
//!
//! Ana's browser sends a message, loses its connection before the answer, and sends it again. Her member finds the
//! [`Fingerprint`] of the first sending here, together with how far that has come, so Ben gets the text once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use group::record::encode;
use group::{Record, Timestamp};
use history::MessageId;
use serde::{Deserialize, Serialize};

use crate::id::{MessageKey, Person};
use crate::private::mailbox::KeptState;
use crate::private::retention::age;

/// How long a key is remembered.
const KEY_LIFETIME: Duration = Duration::from_secs(24 * 3600);

/// The most keys.
const MAX_KEYS: usize = 10_000;

/// An author with more than these makes room by forgetting their own oldest, and not somebody else's.
const FAIR_SHARE: usize = 100;

/// A message's author, and a hash of its recipient, key and text. The key is not stored, so the hash gives no text
/// away.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Fingerprint(Person, [u8; 32]);

/// The message that a repeat stands for.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct FirstSending {
    /// Its id.
    pub id: MessageId,
    /// When it was written.
    pub sent_at: Timestamp,
    /// How far it has come.
    pub progress: Progress,
}

/// How far a message with a key has come. The order of the variants is part of the stored format.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Progress {
    /// An attempt with this id awaits its receipt.
    UnderWay(MessageId),
    /// The last attempt got none, and the message does not wait.
    Failed,
    /// It is in the mailbox.
    Waiting,
    /// Its recipient has it.
    Delivered,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Repeats {
    sent: BTreeMap<Fingerprint, FirstSending>,
    by_age: BTreeSet<(Timestamp, Fingerprint)>,
    /// Those whose outcome is still to come, by the id under which it will.
    open: BTreeMap<MessageId, Fingerprint>,
}

impl Fingerprint {
    pub(crate) fn new(author: Person, recipient: &str, key: MessageKey, text: &str) -> Self {
        let mut hasher = blake3::Hasher::new_derive_key("folkmoot private key v1");
        Self(author, hasher.update(&encode(&(recipient, key))).update(text.as_bytes()).finalize().into())
    }
}

impl FirstSending {
    fn awaited_id(self) -> Option<MessageId> {
        match self.progress {
            Progress::UnderWay(attempt) => Some(attempt),
            Progress::Waiting => Some(self.id),
            Progress::Failed | Progress::Delivered => None,
        }
    }
}

impl Repeats {
    pub(crate) fn restore(&mut self, fingerprint: Fingerprint, mut first: FirstSending) {
        if matches!(first.progress, Progress::UnderWay(_)) {
            first.progress = Progress::Failed;
        }
        self.put(fingerprint, first);
    }

    /// Notes a message or another attempt. Returns the rows to store.
    pub(crate) fn remember(&mut self, fingerprint: Fingerprint, first: FirstSending) -> Vec<Record> {
        let mut rows = vec![self.put(fingerprint, first)];
        while let Some(&(sent_at, oldest)) = self.by_age.first()
            && age(sent_at, first.sent_at) >= KEY_LIFETIME
        {
            rows.push(self.forget(oldest));
        }
        if self.sent.len() > MAX_KEYS {
            let mut all = self.by_age.iter().map(|(_, other)| *other);
            let mut own = all.clone().filter(|other| other.0 == fingerprint.0);
            let oldest = if own.clone().nth(FAIR_SHARE).is_some() { own.next() } else { all.next() };
            rows.extend(oldest.map(|oldest| self.forget(oldest)));
        }
        rows
    }

    /// Takes the outcome of an attempt. Those of the mailbox do not count, because it tries again.
    pub(crate) fn handle_attempt(&mut self, id: MessageId, is_delivered: bool) -> Option<Record> {
        let (fingerprint, first) = self.awaiting(id).filter(|(_, first)| first.progress != Progress::Waiting)?;
        let progress = if is_delivered { Progress::Delivered } else { Progress::Failed };
        Some(self.put(fingerprint, FirstSending { progress, ..first }))
    }

    /// Takes the state of a message in the mailbox. One that is given up may be sent again.
    pub(crate) fn handle_kept(&mut self, id: MessageId, state: KeptState) -> Option<Record> {
        let (fingerprint, first) = self.awaiting(id)?;
        match state {
            KeptState::Waiting => None,
            KeptState::Delivered => {
                Some(self.put(fingerprint, FirstSending { progress: Progress::Delivered, ..first }))
            }
            KeptState::Expired | KeptState::Retracted => Some(self.forget(fingerprint)),
        }
    }

    pub(crate) fn recall(&self, fingerprint: Fingerprint, now: Timestamp) -> Option<FirstSending> {
        self.sent.get(&fingerprint).copied().filter(|first| age(first.sent_at, now) < KEY_LIFETIME)
    }

    fn awaiting(&self, id: MessageId) -> Option<(Fingerprint, FirstSending)> {
        let fingerprint = *self.open.get(&id)?;
        Some((fingerprint, *self.sent.get(&fingerprint)?))
    }

    fn put(&mut self, fingerprint: Fingerprint, first: FirstSending) -> Record {
        self.forget(fingerprint);
        self.sent.insert(fingerprint, first);
        self.by_age.insert((first.sent_at, fingerprint));
        if let Some(id) = first.awaited_id() {
            self.open.insert(id, fingerprint);
        }
        Record::put(Record::SENT, &fingerprint, &first)
    }

    fn forget(&mut self, fingerprint: Fingerprint) -> Record {
        if let Some(first) = self.sent.remove(&fingerprint) {
            self.by_age.remove(&(first.sent_at, fingerprint));
            if let Some(id) = first.awaited_id() {
                self.open.remove(&id);
            }
        }
        Record::delete(Record::SENT, &fingerprint)
    }
}

#[cfg(test)]
mod tests {
    use history::Session;

    use super::*;

    #[test]
    fn a_key_lasts_a_day_whatever_other_authors_send() {
        let mut repeats = Repeats::default();
        let mut send = |author, number| {
            let fingerprint = Fingerprint::new(Person([author; 6]), "ana", MessageKey([0; 16]), &format!("{number}"));
            let id = MessageId { session: Session::new(Default::default()), number };
            let sent_at = Timestamp::from_millis(number);
            repeats.remember(fingerprint, FirstSending { id, sent_at, progress: Progress::Waiting });
            fingerprint
        };
        let first = send(1, 0);
        (1..MAX_KEYS as u64 + 10).for_each(|number| _ = send(2, number));
        assert_eq!((repeats.sent.len(), repeats.open.len()), (MAX_KEYS, MAX_KEYS));
        let day = KEY_LIFETIME.as_millis() as u64;
        assert_eq!([day - 1, day].map(|at| repeats.recall(first, Timestamp::from_millis(at)).is_some()), [true, false]);
    }
}
