//! Keeps a pager from telling a person an alert's older state after its newer one.
//!
//! Suppose that `DiskFull` fires at 10:00 and resolves at 10:01, and that the resolution reaches this member first.
//! Once Ana has been paged with "resolved", a page with "firing" would leave her believing that the disk is still full.
//!
//! The table of alerts normally says which of two messages is later. But it lacks messages while two histories merge,
//! and another member can ask for a page before the message itself has arrived. So each pager also remembers the last
//! state that it has sent to each person about each alert, and falls back on the messages' times. This memory does not
//! survive a restart.

use std::collections::BTreeMap;

use group::Timestamp;
use history::MessageId;

use crate::alerting::AlertId;
use crate::alerts::board::Row;
use crate::id::{MessageKey, Person};

/// The most states that are remembered. Beyond that, the older half is forgotten.
const MAX_SENT: usize = 16_384;

/// The last update that this pager has put into a page, for each person and alert.
#[derive(Clone, Debug, Default)]
pub(super) struct SentUpdates {
    last: BTreeMap<(Person, AlertId), AlertUpdate>,
}

/// The state that one message gives one alert.
#[derive(Clone, Copy, Debug)]
pub(super) struct AlertUpdate {
    pub(super) alert: AlertId,
    pub(super) message: MessageId,
    /// The message's deduplication key. Copies of a message share it, and the board may have only one of the copies.
    pub(super) key: Option<(Person, MessageKey)>,
    pub(super) sent_at: Timestamp,
    /// True if the alert is firing, and false if it is resolved.
    pub(super) fires: bool,
}

impl SentUpdates {
    /// Remembers the updates in a page to a person.
    pub(super) fn record(&mut self, person: Person, updates: Vec<AlertUpdate>) {
        for update in updates {
            let last = self.last.entry((person, update.alert)).or_insert(update);
            // A changed state is what the person believes from here on, whatever its time. For an unchanged one, the
            // latest time is kept, because it outdates the most messages.
            let state_changed = last.fires != update.fires;
            let is_newer = last.sent_at < update.sent_at;
            if state_changed || is_newer {
                *last = update;
            }
        }
        if self.last.len() > MAX_SENT {
            self.forget_older_half();
        }
    }

    /// Returns true if an update must not be paged, because the person has been sent a later one with the other state.
    ///
    /// `row` is the alert's row on the board. If it has both messages, this returns false and leaves the decision to
    /// the board, whose order does not depend on the members' clocks alone.
    pub(super) fn is_outdated(&self, person: Person, update: AlertUpdate, row: Option<&Row>) -> bool {
        let Some(last) = self.last.get(&(person, update.alert)) else { return false };
        let state_changed = last.fires != update.fires;
        let is_older = update.sent_at < last.sent_at;
        let board_orders_both = row.is_some_and(|row| last.is_in(row) && update.is_in(row));
        state_changed && is_older && !board_orders_both
    }

    fn forget_older_half(&mut self) {
        let mut times: Vec<_> = self.last.values().map(|update| update.sent_at).collect();
        let (_, &mut median, _) = times.select_nth_unstable(MAX_SENT / 2);
        self.last.retain(|_, update| median < update.sent_at);
    }
}

impl AlertUpdate {
    /// Returns true if an alert's row on the board has this message, or a copy of it.
    fn is_in(&self, row: &Row) -> bool {
        row.posts.iter().any(|post| {
            let is_copy = self.key.is_some() && post.stamp.key == self.key;
            post.stamp.id == self.message || is_copy
        })
    }
}
