//! The rows of alerts. Unconfirmed messages change them tentatively, because the log may give those another order.

use std::collections::{BTreeMap, BTreeSet};

use chat::alerting::{AlertId, Identity, Report};
use chat::{Chat, Record};
use group::Timestamp;
use history::MessageId;
use serde::{Deserialize, Serialize};

use super::extra::Extra;
use super::row::{FRESH_FOR, Key, Row};

/// The most rows.
pub const MAX_ALERTS: usize = 4_096;

#[derive(Clone, Debug, Default)]
pub(crate) struct Table {
    rows: BTreeMap<Key, Row>,
    /// The rows that can give way to others, each with the time at which it leaves the list.
    spare: BTreeSet<(Timestamp, Key)>,
    /// The confirmed state of each row with tentative changes.
    undo: BTreeMap<Key, Option<Row>>,
    is_tentative: bool,
    unsaved: BTreeSet<Key>,
    pub(crate) losses: Losses,
    /// The latest time of any message so far.
    newest: Option<Timestamp>,
    /// The number of changes.
    pub(crate) version: u64,
}

/// Why the table may be incomplete.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Losses {
    /// The time of the latest alert that found no room.
    pub(super) overflowed_at: Option<Timestamp>,
    /// The last index that was deleted before this member could read it, and when it found that out.
    pub(crate) gap: Option<(u64, Timestamp)>,
}

impl Table {
    pub(super) fn restore(rows: Vec<Row>, losses: Losses) -> Self {
        let mut table = Self { is_tentative: true, losses, ..Self::default() };
        rows.into_iter().for_each(|row| _ = table.replace(row.key(), Some(row)));
        table
    }

    /// Undoes the tentative changes, and makes lasting ones.
    pub(super) fn confirm(&mut self, change: impl FnOnce(&mut Self)) {
        for (key, confirmed) in std::mem::take(&mut self.undo) {
            self.replace(key, confirmed);
        }
        self.is_tentative = false;
        change(self);
        self.is_tentative = true;
    }

    /// Adds or replaces a row. A new one is dropped if all others are open.
    pub(super) fn put(&mut self, row: Row, chat: &Chat) {
        if self.rows.len() >= MAX_ALERTS && !self.rows.contains_key(&row.key()) {
            let now = row.latest().stamp.sent_at;
            let spare = self.spare.first().map(|(_, key)| &self.rows[key]);
            let Some(unlisted) = spare.into_iter().chain(self.iter()).find(|other| !other.is_listed(chat, now)) else {
                self.losses.overflowed_at = self.losses.overflowed_at.max(row.is_listed(chat, now).then_some(now));
                return;
            };
            self.write(unlisted.key(), None);
        }
        self.write(row.key(), Some(row));
    }

    pub(super) fn change(&mut self, key: Key, change: impl FnOnce(&mut Row)) {
        if let Some(mut row) = self.get(key).cloned() {
            change(&mut row);
            self.write(key, Some(row));
        }
    }

    /// Forgets the messages after an index.
    pub(super) fn truncate(&mut self, last: u64) {
        for (key, mut row) in self.rows.clone() {
            self.write(key, row.truncate(last).then_some(row));
        }
    }

    /// Returns the lasting changes since the last call.
    pub(super) fn take_records(&mut self) -> Vec<Record> {
        let mut records = Vec::new();
        for key in std::mem::take(&mut self.unsaved) {
            let confirmed = self.undo.get(&key).map_or_else(|| self.get(key), Option::as_ref);
            records.push(match confirmed {
                Some(row) => Record::put(Record::ALERT, &Some(key), row),
                None => Record::delete(Record::ALERT, &Some(key)),
            });
            records.push(match confirmed.and_then(Extra::of) {
                Some(extra) => Record::put(Record::ALERT_EXTRA, &key, &extra),
                None => Record::delete(Record::ALERT_EXTRA, &key),
            });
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

    pub(crate) fn overlapping(&self, identity: &Identity) -> impl Iterator<Item = &Row> {
        self.in_scope(identity.scope).filter(|row| row.identity.overlaps(identity))
    }

    /// Returns a message that would make a new post look late, because its poster's clock was ahead of this one.
    pub(crate) fn ahead_of(&self, report: impl FnOnce() -> Option<Report>, now: Timestamp) -> Option<MessageId> {
        let report = (Some(now) < self.newest).then(report)??;
        let identities = report.alerts.iter().flat_map(|alert| &alert.identities).chain(&report.superseded);
        let mut latest = identities.flat_map(|identity| self.overlapping(identity)).map(|row| row.latest().stamp);
        latest.find(|stamp| now < stamp.sent_at).map(|stamp| stamp.id)
    }

    pub(super) fn in_scope(&self, scope: u64) -> impl Iterator<Item = &Row> {
        self.rows.range((scope, AlertId(0))..=(scope, AlertId(u64::MAX))).map(|(_, row)| row)
    }

    fn write(&mut self, key: Key, row: Option<Row>) {
        let before = self.replace(key, row);
        if self.is_tentative {
            self.undo.entry(key).or_insert(before);
        } else {
            self.unsaved.insert(key);
        }
    }

    fn replace(&mut self, key: Key, row: Option<Row>) -> Option<Row> {
        let before = self.rows.remove(&key);
        if let Some(time) = before.as_ref().and_then(unlisted_from) {
            self.spare.remove(&(time, key));
        }
        if let Some(row) = row {
            self.spare.extend(unlisted_from(&row).map(|time| (time, key)));
            self.newest = self.newest.max(Some(row.latest().stamp.sent_at));
            self.rows.insert(key, row);
        }
        self.version += 1;
        before
    }
}

fn unlisted_from(row: &Row) -> Option<Timestamp> {
    let sent_at = row.latest().stamp.sent_at;
    match (row.latest().fires(), row.has_state) {
        (true, true) => None,
        (true, false) if !row.description.calls.is_empty() => {
            Some(Timestamp::from_millis(sent_at.as_millis().saturating_add(FRESH_FOR.as_secs() * 1000)))
        }
        _ => Some(sent_at),
    }
}
