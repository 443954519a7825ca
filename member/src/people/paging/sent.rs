//! The state of each alert that a pager has last sent to each person.
//!
//! The table of alerts normally says which of two messages is later. But it lacks messages while histories merge, and a
//! call can come from another member ahead of its message.

use std::collections::BTreeMap;

use chat::alerting::AlertId;
use chat::{MessageKey, Person};
use group::Timestamp;
use history::MessageId;

use crate::board::Row;

/// The most states. Beyond that, the older half is forgotten.
const MAX_SENT: usize = 16_384;

#[derive(Clone, Debug, Default)]
pub(super) struct Sent(BTreeMap<(Person, AlertId), Source>);

/// A message, and the state that it gives an alert.
#[derive(Clone, Copy, Debug)]
pub(super) struct Source {
    pub(super) message: MessageId,
    /// Copies of a post share their key, and a row may have only one of them.
    pub(super) key: Option<(Person, MessageKey)>,
    pub(super) sent_at: Timestamp,
    pub(super) fires: bool,
}

impl Sent {
    pub(super) fn note(&mut self, states: Vec<((Person, AlertId), Source)>) {
        for (key, source) in states {
            let last = self.0.entry(key).or_insert(source);
            if last.fires != source.fires || last.sent_at < source.sent_at {
                *last = source;
            }
        }
        if self.0.len() > MAX_SENT {
            let mut times: Vec<_> = self.0.values().map(|source| source.sent_at).collect();
            let (_, &mut middle, _) = times.select_nth_unstable(MAX_SENT / 2);
            self.0.retain(|_, source| middle < source.sent_at);
        }
    }

    /// Returns true if a later message with the other state has gone out, and the alert's row cannot tell.
    pub(super) fn outdates(&self, person: Person, alert: AlertId, source: Source, row: Option<&Row>) -> bool {
        let is_in_row = |source: &Source| {
            let mut stamps = row.iter().flat_map(|row| &row.posts).map(|post| &post.stamp);
            stamps.any(|stamp| stamp.id == source.message || stamp.key.is_some() && stamp.key == source.key)
        };
        self.0.get(&(person, alert)).is_some_and(|last| {
            last.fires != source.fires && source.sent_at < last.sent_at && !(is_in_row(last) && is_in_row(&source))
        })
    }
}
