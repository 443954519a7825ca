//! Decides which alerts a post of Alertmanager or Grafana ends.
//!
//! These senders post *groups*. One alert can be in several groups, if the sender has several *routes* for it, or if
//! somebody edits the routes while it fires. Each group has its own row for the alert, because each may call other
//! people. One group can also come from several *sources*, which name themselves by their `externalURL`: the replicas
//! of one Alertmanager, or those of two clusters that share a hook.
//!
//! | the post | ends |
//! | --- | --- |
//! | resolves an alert | its own row, and the rows with the same labels that this source has listed in other groups |
//! | omits an alert | its own row, if this source has listed it |
//!
//! For example, the cluster `eu` lists `HostDown (eu-db1)`, and `us` then posts the same group with only
//! `HostDown (us-db1)`. That ends nothing, because `us` never knew of the first alert.

use group::{Name, Timestamp};

use super::post::{Effect, Stamp};
use super::row::Row;
use super::table::Table;
use crate::alerting::{Identity, Source};

/// A message with a group of alerts.
pub(super) struct GroupPost<'a> {
    pub(super) stamp: Stamp,
    pub(super) hook: &'a Name,
    pub(super) source: Source,
    /// The identity of the group itself. Its row remembers the posts that have listed all that fires.
    pub(super) group: Identity,
}

impl GroupPost<'_> {
    /// Ends an alert that this post fires, if newer posts would have ended it had this one come in time.
    pub(super) fn apply_newer_ends(&self, row: &mut Row, table: &Table) {
        for other in self.on_other_routes(row, table) {
            if let Some(resolution) = other.next_resolution(&self.stamp, self.source) {
                let started_at = resolution.started_at;
                if !row.is_stale_resolution(&resolution.stamp, started_at, other.has_resolved(started_at)) {
                    row.insert_in_order(resolution.stamp, Effect::Ends);
                    row.note_origin(resolution.stamp.id, started_at, self.source);
                }
            }
        }
        let newer_list = table.find(&self.group).and_then(|group| group.next_resolution(&self.stamp, self.source));
        if let Some(list) = newer_list
            && row.is_ended_by_omission(&list.stamp, self.source)
        {
            row.omit(list.stamp);
        }
    }

    /// Ends an alert that this post resolves. Returns false if the post is about an earlier outage than the open one.
    pub(super) fn resolve(&self, mut row: Row, started_at: Option<Timestamp>, table: &mut Table) -> bool {
        let others = self.on_other_routes(&row, table);
        let was_resolved = row.has_resolved(started_at) || others.iter().any(|other| other.has_resolved(started_at));

        // After a change of the routes, the sender never posts the old group again. Each row is judged by its own
        // start, because the old group has heard of no later one.
        let mut also_ended = Vec::new();
        for other in others {
            let is_stale = other.is_stale_resolution(&self.stamp, started_at, was_resolved);
            if other.was_listed_by(self.source, &self.stamp) && !is_stale {
                also_ended.push(other.key());
            }
        }
        for key in also_ended {
            table.change(key, |other| {
                other.insert_in_order(self.stamp, Effect::Ends);
                other.note_origin(self.stamp.id, started_at, self.source);
            });
        }

        // The start alone proves nothing: after a flap, or with two replicas of Prometheus, senders resolve an alert
        // with another start than it fired with.
        if row.is_stale_resolution(&self.stamp, started_at, was_resolved) {
            // A pager would announce a message that is not in the row.
            row.insert_before_outage(self.stamp);
            row.note_origin(self.stamp.id, started_at, self.source);
            table.put(row);
            return false;
        }

        // The resolution gets a row even if nothing has fired, because the firing may still be on its way.
        row.insert_in_order(self.stamp, Effect::Resolves);
        row.note_origin(self.stamp.id, started_at, self.source);
        table.put(row);
        true
    }

    /// Ends the alerts that this post omits. It must list all that fires in its group.
    pub(super) fn end_omitted(&self, mut group: Row, table: &mut Table) {
        let rows = table.in_scope(self.group.scope);
        let omitted: Vec<_> =
            rows.filter(|row| row.is_ended_by_omission(&self.stamp, self.source)).map(Row::key).collect();
        for key in omitted {
            table.change(key, |row| row.omit(self.stamp));
        }
        group.insert_in_order(self.stamp, Effect::Resolves);
        group.note_origin(self.stamp.id, None, self.source);
        table.put(group);
    }

    /// Returns the rows that may be for the same alert as one of this post's. Equal labels do not show that by
    /// themselves, because two clusters may have them.
    fn on_other_routes<'a>(&self, row: &Row, table: &'a Table) -> Vec<&'a Row> {
        if self.source.is_named() { table.on_other_routes(self.hook, &row.identity) } else { Vec::new() }
    }
}
