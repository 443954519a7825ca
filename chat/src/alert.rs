//! The messages of hooks, and which of them are copies.
//!
//! A sender lists several members, so that it reaches one of them whichever dies. They all pass their copies to one
//! member, which drops a body that equals the hook's previous one. Each alert's key holds a hash of its body, so every
//! member knows the previous one, and can take over at any moment.
//!
//! During a storm the copies of different alerts interleave. If a sender says which *series* an alert belongs to, the
//! previous one of that series counts too. That holds only for a copy from another member, because a sender may really
//! repeat itself, and only across alerts of other series, because one without a series may have resolved it.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use group::{Message, Name, Now, Timestamp};
use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::id::{HookId, MessageKey};
use crate::limits::Shares;

/// How long after an alert an equal body counts as its copy.
const COPY_WINDOW: Duration = Duration::from_secs(30);

/// How long after a failure an equal body counts as the sender's retry. Alertmanager pauses for up to 90 s between two.
const RETRY_WINDOW: Duration = Duration::from_secs(120);

/// The most alerts that are remembered within that time.
const MAX_RECENT: usize = 4096;

/// The alerts that a hook may post at once, and the time after which it may post another.
const HOOK_SHARE: (u32, Duration) = (1000, Duration::from_millis(100));

/// The lengths of the hashes with which a key begins: that of the series, and that of the body. The rest is random.
const HASHES: (usize, usize) = (4, 8);

/// What a hook posts.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Alert {
    /// The hook.
    pub hook: HookId,
    /// The text of its message.
    pub text: String,
    /// The key of its message. If two members post this very alert, readers get it once.
    pub key: MessageKey,
}

/// The reasons why an alert may not be in the chat.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error, Serialize, Deserialize)]
#[non_exhaustive]
pub enum AlertError {
    /// The hook is revoked, or never existed.
    #[error("there is no such hook: a member makes one with `folkmoot hook new NAME` (@hook new NAME in the chat)")]
    Unknown,
    /// The text is empty or too long.
    #[error("the text is empty, or longer than a message may be")]
    Text,
    /// This member does not know the hook, but may have missed its creation.
    #[error("this member does not know that hook, but is not in touch with its whole group: try again")]
    Unsure,
    /// The hook has used up its share.
    #[error("this hook posts too often: try again in a moment")]
    TooFast,
    /// Too many messages await confirmation.
    #[error("too many messages await confirmation: try again")]
    Backlog,
    /// The alert was sent, but would not survive the death of one member yet.
    #[error("the alert may be shown, but is not stored yet: try again")]
    Unsafe,
    /// The member has left.
    #[error("this member has left its group")]
    Ended,
    /// The alert is in the chat, but every disk in reach has failed.
    #[error("the alert is shown, but not stored, because no disk in reach takes writes: make room or repair one")]
    Unstored,
}

#[derive(Clone, Debug)]
pub(crate) struct Alerts {
    /// The oldest first.
    recent: VecDeque<Posted>,
    shares: Shares<HookId>,
}

#[derive(Clone, Debug)]
struct Posted {
    id: MessageId,
    author: Name,
    key: MessageKey,
    sent_at: Timestamp,
    seen_at: Instant,
    /// When its sender was last told that it is not stored.
    failed_at: Option<Instant>,
    /// True if it arrived after a later one. Then neither is clearly the previous one.
    is_late: bool,
    /// The members that have received its body, as far as they passed it to this one, with the keys of their copies.
    receivers: BTreeMap<PeerId, MessageKey>,
}

impl Alert {
    /// Creates an alert from the `body` that a sender posted. `series` is the same for alerts that supersede each
    /// other, or empty.
    pub fn new(hook: HookId, text: String, (series, body): (&str, &[u8]), random: [u8; 4]) -> Self {
        let hash = |bytes, length| blake3::keyed_hash(&hook.0, bytes).as_bytes()[..length].to_vec();
        let series = if series.is_empty() { vec![0; HASHES.0] } else { hash(series.as_bytes(), HASHES.0) };
        let key = [series, hash(body, HASHES.1), random.into()].concat();
        Self { hook, text, key: MessageKey(key.try_into().expect("the parts have 16 bytes")) }
    }
}

impl From<group::Ended> for AlertError {
    fn from(_: group::Ended) -> Self {
        Self::Ended
    }
}

impl Default for Alerts {
    fn default() -> Self {
        Self { recent: VecDeque::new(), shares: Shares::new(HOOK_SHARE) }
    }
}

impl Alerts {
    /// Returns the message of which an alert is a copy. `receiver` is the member that the sender posted it to.
    pub(crate) fn original(&mut self, author: &Name, key: MessageKey, receiver: PeerId, now: Now) -> Option<MessageId> {
        let shares = |posted: &Posted, length: usize| posted.key.0[..length] == key.0[..length];
        let is_unrelated = |posted: &Posted| has_series(key) && has_series(posted.key) && !shares(posted, HASHES.0);
        let own = self.recent.iter_mut().rev().filter(|posted| posted.author == *author);
        let (unrelated, previous) = own.enumerate().find(|(_, posted)| !is_unrelated(posted))?;
        if !shares(previous, HASHES.0 + HASHES.1) || !previous.is_fresh(now) || previous.is_late {
            return None;
        }
        // A receiver that asks again uses the same key, whereas a sender that repeats itself causes a new one.
        let is_first_copy = *previous.receivers.entry(receiver).or_insert(key) == key;
        (unrelated == 0 || is_first_copy || previous.awaits_retry(now)).then_some(previous.id)
    }

    /// Notes that the sender of an alert is told to try again, although its message is shown.
    pub(crate) fn expect_retry(&mut self, id: MessageId, now: Instant) {
        if let Some(posted) = self.recent.iter_mut().rfind(|posted| posted.id == id) {
            posted.failed_at = Some(now);
        }
    }

    /// Takes an alert out of its hook's share.
    pub(crate) fn charge(&mut self, hook: HookId, now: Instant) -> Result<(), AlertError> {
        self.shares.take(hook, now).then_some(()).ok_or(AlertError::TooFast)
    }

    /// Notes a hook's message from any member.
    pub(crate) fn handle_message(&mut self, message: &Message, key: MessageKey, now: Now) {
        self.note(message.id, (&message.from, key), message.sent_at, None, now);
    }

    pub(crate) fn note(
        &mut self,
        id: MessageId,
        (author, key): (&Name, MessageKey),
        sent_at: Timestamp,
        receiver: Option<PeerId>,
        now: Now,
    ) {
        if self.recent.iter().rev().any(|posted| posted.id == id) {
            return;
        }
        while self.recent.front().is_some_and(|oldest| self.recent.len() >= MAX_RECENT || !oldest.is_fresh(now)) {
            self.recent.pop_front();
        }
        let last = self.recent.iter().rfind(|posted| posted.author == *author);
        let is_late = receiver.is_none() && last.is_some_and(|last| last.sent_at > sent_at);
        let author = author.clone();
        let receivers = receiver.into_iter().map(|receiver| (receiver, key)).collect();
        self.recent.push_back(Posted {
            id,
            author,
            key,
            sent_at,
            seen_at: now.instant,
            failed_at: None,
            is_late,
            receivers,
        });
    }
}

impl Posted {
    /// Both clocks must agree, because a newcomer sees old messages, and wall clocks jump.
    fn is_fresh(&self, now: Now) -> bool {
        let age = Duration::from_millis(now.wall.as_millis().saturating_sub(self.sent_at.as_millis()));
        age.max(now.instant.saturating_duration_since(self.seen_at)) < COPY_WINDOW || self.awaits_retry(now)
    }

    /// A sender retries for as long as the disks are full, and each attempt would otherwise page somebody again.
    fn awaits_retry(&self, now: Now) -> bool {
        self.failed_at.is_some_and(|failed_at| now.instant < failed_at + RETRY_WINDOW)
    }
}

/// Returns the hash of the series that an alert's sender has named, if any.
pub(crate) fn series_of(key: &MessageKey) -> Option<&[u8]> {
    has_series(*key).then(|| &key.0[..HASHES.0])
}

fn has_series(key: MessageKey) -> bool {
    key.0[..HASHES.0] != [0; HASHES.0]
}
