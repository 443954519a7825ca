//! The rows of all alerts, with an undo log for the changes of unconfirmed messages.
//!
//! A message counts as soon as it arrives, but the log may later confirm messages in another order. So changes are
//! *tentative* by default: before the first one to a row, the table keeps that row's confirmed state.
//! [`Table::confirm`] puts those states back and makes lasting changes, and only lasting changes are stored.
//!
//! For example, Ana's `ack` arrives and marks an alert as taken. The log then confirms a resolution, but not yet her
//! `ack`. The table goes back to the untaken row, and the resolution ends the alert for good. The caller then applies
//! the `ack` again, which finds nothing to take.
//!
//! The row of an alert that has ended stays, because late messages are ordered against it. It is evicted only when the
//! table is full. An alert that is on the list of open ones is never evicted.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use group::{Name, Record, Timestamp};
use history::MessageId;
use serde::{Deserialize, Serialize};

use super::extra;
use super::row::{FRESH_FOR, Key, Row};
use crate::alerting::{AlertId, Identity, Report};
use crate::chat::Chat;

/// The most rows.
pub const MAX_ALERTS: usize = 4_096;

const FIRST_KEY: Key = (0, AlertId(0));
const LAST_KEY: Key = (u64::MAX, AlertId(u64::MAX));

/// The rows of all alerts, open or ended, and what is needed to undo the changes of unconfirmed messages.
#[derive(Clone, Debug, Default)]
pub struct Table {
    /// The rows, including their tentative changes.
    rows: BTreeMap<Key, Row>,
    /// The candidates for eviction, ordered by the time at which each leaves, or has left, the list of open alerts.
    eviction_order: BTreeSet<(Timestamp, Key)>,
    /// The rows by their [sole trait](Identity::sole_trait), which finds one alert in all its groups.
    by_trait: BTreeSet<(u64, Key)>,
    /// The confirmed state of each row with tentative changes. It is `None` if the row itself is tentative.
    undo: BTreeMap<Key, Option<Row>>,
    /// Whether the changes that are made at the moment are tentative.
    is_tentative: bool,
    /// The rows with lasting changes that are not stored yet.
    unsaved: BTreeSet<Key>,
    pub(crate) losses: Losses,
    /// The latest time that any row's last message has had.
    newest: Option<Timestamp>,
    /// The number of changes so far, by which a reader can tell that nothing has changed.
    pub(crate) version: u64,
}

/// Why the table may be incomplete. The order of the fields is part of the stored format.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Losses {
    /// The time of the latest alert that found no room.
    pub(super) overflowed_at: Option<Timestamp>,
    /// The last index that was deleted before this member could read it, and when it found that out.
    pub(crate) gap: Option<(u64, Timestamp)>,
}

impl Table {
    /// Builds the table from stored rows, which count as confirmed.
    pub(super) fn restore(rows: Vec<Row>, losses: Losses) -> Self {
        let mut table = Self { is_tentative: true, losses, ..Self::default() };
        for row in rows {
            table.replace(row.key(), Some(row));
        }
        table
    }

    /// Undoes all tentative changes, and then lets `change` make lasting ones.
    pub(super) fn confirm(&mut self, change: impl FnOnce(&mut Self)) {
        for (key, confirmed) in std::mem::take(&mut self.undo) {
            self.replace(key, confirmed);
        }
        self.is_tentative = false;
        change(self);
        self.is_tentative = true;
    }

    /// Adds or replaces a row. If the table is full of listed alerts, a further row is dropped.
    pub(super) fn put(&mut self, row: Row) {
        let needs_room = self.rows.len() >= MAX_ALERTS && !self.rows.contains_key(&row.key());
        if needs_room {
            // The message's time stands in for the clock, so that all members evict the same row.
            let now = row.latest().stamp.sent_at;
            let Some(evicted) = self.find_unlisted(now) else {
                // Dropping a row is a loss only if people would have seen it on the list.
                if row.is_listed(now) {
                    self.losses.overflowed_at = self.losses.overflowed_at.max(Some(now));
                }
                return;
            };
            self.write(evicted, None);
        }
        self.write(row.key(), Some(row));
    }

    /// Changes a row, if the table has it.
    pub(super) fn change(&mut self, key: Key, change: impl FnOnce(&mut Row)) {
        // The change is made to a copy, because the undo log may need the original.
        let Some(mut row) = self.get(key).cloned() else { return };
        change(&mut row);
        self.write(key, Some(row));
    }

    /// Forgets the messages after an index of the log, and the rows that have no others.
    pub(super) fn truncate(&mut self, last_index: u64) {
        for (key, mut row) in self.rows.clone() {
            row.truncate(last_index);
            if row.posts.is_empty() {
                self.write(key, None);
            } else {
                self.write(key, Some(row));
            }
        }
    }

    /// Erases the retracted texts in all confirmed rows, and returns true if there were any.
    pub(super) fn erase_all(&mut self, chat: &Chat) -> bool {
        let keys = self.rows.keys().chain(self.undo.keys()).copied().collect();
        self.erase(keys, chat)
    }

    /// Does the same in the rows that are about to be stored.
    pub(super) fn erase_unsaved(&mut self, chat: &Chat) {
        self.erase(self.unsaved.iter().copied().collect(), chat);
    }

    pub(super) fn has_unsaved(&self) -> bool {
        !self.unsaved.is_empty()
    }

    /// Returns the records that store the lasting changes since the last call. Each row has several: see [`extra`].
    pub(super) fn take_records(&mut self) -> Vec<Record> {
        let mut records = Vec::new();
        for key in std::mem::take(&mut self.unsaved) {
            let confirmed = self.confirmed(key);
            records.push(match confirmed {
                Some(row) => Record::put(Record::ALERT, &Some(key), row),
                None => Record::delete(Record::ALERT, &Some(key)),
            });
            records.extend(extra::records(key, confirmed));
        }
        records
    }

    pub(crate) fn get(&self, key: Key) -> Option<&Row> {
        self.rows.get(&key)
    }

    pub(crate) fn find(&self, identity: &Identity) -> Option<&Row> {
        self.get((identity.scope, identity.id))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Row> {
        self.rows.values()
    }

    /// Returns the rows that a resolution with this identity would end.
    pub(crate) fn overlapping(&self, identity: &Identity) -> impl Iterator<Item = &Row> {
        self.in_scope(identity.scope).filter(|row| row.identity.overlaps(identity))
    }

    /// Returns the rows that a hook's other groups have for an alert with the same name and labels.
    pub(crate) fn on_other_routes(&self, hook: &Name, identity: &Identity) -> Vec<&Row> {
        let Some(labels) = identity.sole_trait() else { return Vec::new() };
        let rows = self.by_trait.range((labels, FIRST_KEY)..=(labels, LAST_KEY)).map(|(_, key)| &self.rows[key]);
        rows.filter(|row| row.hook == *hook && row.identity.scope != identity.scope).collect()
    }

    /// Returns a message that would make a report look late if it were posted `now`, because the clock of that
    /// message's poster was ahead of this member's.
    pub(crate) fn ahead_of(&self, report: impl FnOnce() -> Option<Report>, now: Timestamp) -> Option<MessageId> {
        // Usually no message is from the future, and then the report need not be parsed.
        let newest = self.newest?;
        if newest <= now {
            return None;
        }
        let report = report()?;
        let reported = report.alerts.iter().flat_map(|alert| &alert.identities);
        for identity in reported.chain(&report.superseded) {
            for row in self.overlapping(identity) {
                let latest = row.latest().stamp;
                if now < latest.sent_at {
                    return Some(latest.id);
                }
            }
        }
        None
    }

    /// Returns the rows of one scope. Alerts in different scopes never affect each other.
    pub(super) fn in_scope(&self, scope: u64) -> impl Iterator<Item = &Row> {
        self.rows.range((scope, AlertId(0))..=(scope, AlertId(u64::MAX))).map(|(_, row)| row)
    }

    /// Returns a row without its tentative changes.
    fn confirmed(&self, key: Key) -> Option<&Row> {
        match self.undo.get(&key) {
            Some(confirmed) => confirmed.as_ref(),
            None => self.get(key),
        }
    }

    /// Erases the retracted texts in some confirmed rows. That changes nothing by which the rows are indexed.
    fn erase(&mut self, keys: Vec<Key>, chat: &Chat) -> bool {
        if !chat.is_erasing() {
            return false;
        }
        let audience = LazyCell::new(|| chat.eraser().audience());
        let mut has_erased = false;
        for key in keys {
            let confirmed = match self.undo.get_mut(&key) {
                Some(confirmed) => confirmed.as_mut(),
                None => self.rows.get_mut(&key),
            };
            if let Some(row) = confirmed
                && row.has_text_to_erase(chat)
            {
                row.erase_text(&audience);
                self.unsaved.insert(key);
                self.version += 1;
                has_erased = true;
            }
        }
        has_erased
    }

    /// Returns a row that can be evicted, because it is not on the list of open alerts.
    fn find_unlisted(&self, now: Timestamp) -> Option<Key> {
        let (_, key) = self.eviction_order.first()?;
        if self.rows[key].is_listed(now) { None } else { Some(*key) }
    }

    /// Sets or removes a row, and notes that the change must be undone or stored.
    fn write(&mut self, key: Key, row: Option<Row>) {
        let before = self.replace(key, row);
        if self.is_tentative {
            // Only the state before the first tentative change is the confirmed one.
            self.undo.entry(key).or_insert(before);
        } else {
            self.unsaved.insert(key);
        }
    }

    /// Sets or removes a row, and keeps both indexes up to date. Returns the previous row.
    fn replace(&mut self, key: Key, row: Option<Row>) -> Option<Row> {
        let before = self.rows.remove(&key);
        if let Some(time) = before.as_ref().and_then(unlisted_from) {
            self.eviction_order.remove(&(time, key));
        }
        if let Some(labels) = before.as_ref().and_then(|row| row.identity.sole_trait()) {
            self.by_trait.remove(&(labels, key));
        }
        if let Some(row) = row {
            if let Some(labels) = row.identity.sole_trait() {
                self.by_trait.insert((labels, key));
            }
            if let Some(time) = unlisted_from(&row) {
                self.eviction_order.insert((time, key));
            }
            self.newest = self.newest.max(Some(row.latest().stamp.sent_at));
            self.rows.insert(key, row);
        }
        self.version += 1;
        before
    }
}

/// Returns the time from which a row is not on the list of open alerts, or `None` if it stays until it is resolved.
fn unlisted_from(row: &Row) -> Option<Timestamp> {
    let latest = row.latest();
    if latest.fires() && row.has_state {
        return None;
    }
    // A notice without a state is listed for a while if it calls somebody.
    if latest.fires() && !row.description.calls.is_empty() {
        let millis = latest.stamp.sent_at.as_millis().saturating_add(FRESH_FOR.as_secs() * 1000);
        return Some(Timestamp::from_millis(millis));
    }
    Some(latest.stamp.sent_at)
}
