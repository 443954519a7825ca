//! Applies one message to the table of alerts.
//!
//! The table has a row for each alert, which lists the posts about it and the people who have taken it. An alert is
//! open if its last post says that it fires. A hook's message adds a post to the row of each alert that it reports. A
//! person's reply takes, gives back or closes the alerts of the message that it answers.
//!
//! Messages are applied in the order of the log, which after a partition is not the order in which they were sent. So a
//! post is inserted where its time belongs, and a late message never undoes a newer one. For example, `[FIRING] Disk`
//! is sent at 10:00 and `[RESOLVED] Disk` at 10:05, but the log has the resolution first. The firing goes in front of
//! it, and the alert stays closed.
//!
//! A resolution can end more than its own row. It ends every alert of the same name or group whose
//! [identity](crate::syntax::Identity) overlaps its own. `[RESOLVED] Disk`, which names no host, ends both `Disk (db1)`
//! and `Disk (db2)`. The groups of Alertmanager and Grafana say more, and have [rules of their own](super::routes).

use std::collections::BTreeSet;

use group::{Message, Name};
use history::MessageId;

use super::action::Action;
use super::post::{Effect, Stamp};
use super::routes::GroupPost;
use super::row::{Key, Row, Taker};
use super::table::Table;
use crate::alerting::{Identity, Report, Reported, Source};
use crate::annotation::Annotation;
use crate::chat::Chat;
use crate::id::Person;
use crate::mention::Audience;
use crate::syntax::RoomName;

/// A parsed message that concerns alerts. It is applied again whenever tentative changes have been undone.
#[derive(Clone, Debug)]
pub(super) struct Input {
    pub(super) stamp: Stamp,
    author: Person,
    /// The author's name.
    name: Name,
    action: Action,
}

/// A resolution that was sent after the message at hand, but applied before it.
struct NewerResolution {
    identity: Identity,
    stamp: Stamp,
}

impl Input {
    /// Parses a message, if it concerns alerts. `index` is `None` unless the message is confirmed. `is_by_user` is for
    /// [`Action::read`].
    pub(super) fn read(
        message: &Message,
        annotation: &Annotation,
        index: Option<u64>,
        is_by_user: impl FnOnce() -> bool,
        chat: &Chat,
    ) -> Option<Self> {
        let action = Action::read(message, annotation, is_by_user, chat)?;
        let author = Person::of(message.from_id);
        // A member posts an alert as a reply only to show that it follows a message whose time is ahead of its own
        // clock.
        let is_skewed = author == Person::HOOK && annotation.reply_to.is_some();
        let stamp = Stamp { id: message.id, key: annotation.key, sent_at: message.sent_at, index, is_skewed };
        Some(Self { stamp, author, name: message.from.clone(), action })
    }

    /// Makes this message's changes. A reply affects only the alerts that have fired ever since its target, so that a
    /// late one cannot silence the next outage.
    pub(super) fn apply(&self, table: &mut Table, chat: &Chat) {
        match self.action {
            Action::Post { ref report, ref room } => self.post(report, room.as_ref(), table),
            Action::Take { target } => {
                let names = names_of(self.author, &self.name, chat);
                let keys = taken_by_ack(table, target, &names);
                self.take(keys, target, table);
            }
            Action::TakeOne { target, alert } => {
                let named = table.iter().filter(|row| row.identity.id == alert);
                let keys = firing_since(named, target);
                self.take(keys, target, table);
            }
            Action::GiveBack { target } => {
                // The author may have taken the alert under another of their identities.
                let identities = chat.guests().identities(self.author);
                for key in firing_since(table.iter(), target) {
                    table.change(key, |row| row.give_back(|person| identities.contains(&person)));
                }
            }
            Action::Close { target, alert } => {
                let keys = match alert {
                    Some(alert) => firing_since(table.iter().filter(|row| row.identity.id == alert), target),
                    None => firing_since(table.iter(), target),
                };
                for key in keys {
                    table.change(key, |row| self.close(row, target));
                }
            }
        }
    }

    fn take(&self, keys: Vec<Key>, target: MessageId, table: &mut Table) {
        let taker = Taker { person: self.author, name: self.name.clone(), ack: self.stamp, target };
        for key in keys {
            table.change(key, |row| row.take(taker.clone()));
        }
    }

    fn close(&self, row: &mut Row, target: MessageId) {
        // The person's clock may be behind, but they have seen the message that they answer, so the end comes after
        // that.
        let after_target = row.position_of(target).map_or(0, |at| at + 1);
        let at = row.position_for(&self.stamp).max(after_target);
        row.insert(at, self.stamp, Effect::Ends);
        if let Some(end) = row.post_mut(self.stamp.id) {
            end.was_attended = true;
        }
    }

    /// Applies a hook's message: first the alerts that fire, then those that it resolves, then those that it omits. A
    /// row holds each message only once, so the later steps cannot end an alert that the first has fired.
    fn post(&self, report: &Report, room: Option<&RoomName>, table: &mut Table) {
        let originals = self.find_originals(report, table);
        if !originals.is_empty() {
            for (key, at) in originals {
                table.change(key, |row| self.add_copy(row, at));
            }
        } else if let Some(source) = report.source {
            self.post_group(report, source, room, table);
        } else {
            self.post_text(report, room, table);
        }
    }

    fn post_group(&self, report: &Report, source: Source, room: Option<&RoomName>, table: &mut Table) {
        let group = Identity::of_scope(report.alerts[0].identities[0].scope);
        let post = GroupPost { stamp: self.stamp, hook: &self.name, source, group };
        let (firing, resolved): (Vec<_>, Vec<_>) = report.alerts.iter().partition(|alert| alert.is_open());
        let mut may_be_outdated = false;
        for alert in firing {
            let mut row = self.row_for(&alert.identities[0], table);
            may_be_outdated |= row.may_be_late_retry(&self.stamp, alert.started_at);
            // Even a possible retry opens the alert. If the alert has really come back, the sender will not mention it
            // again for hours, so one page too many is the safer mistake.
            self.fire(alert, source, room, &mut row);
            post.apply_newer_ends(&mut row, table);
            table.put(row);
        }
        for alert in resolved {
            let row = self.row_for(&alert.identities[0], table);
            let is_current = post.resolve(row, alert.started_at, table);
            may_be_outdated |= !is_current;
        }
        // An outdated post also omits the alerts that have begun since, which says nothing about them.
        let is_complete = !report.superseded.is_empty();
        if is_complete && !may_be_outdated {
            post.end_omitted(self.row_for(&post.group, table), table);
        }
    }

    fn post_text(&self, report: &Report, room: Option<&RoomName>, table: &mut Table) {
        let (firing, resolved): (Vec<_>, Vec<_>) = report.alerts.iter().partition(|alert| alert.is_open());
        let newer_resolutions = self.newer_resolutions(&firing, table);
        for alert in firing {
            // Only a resolution can have more than one identity.
            let identity = &alert.identities[0];
            let mut row = self.row_for(identity, table);
            self.fire(alert, Source::default(), room, &mut row);
            // These would have ended the alert if this message had come in time.
            for resolution in &newer_resolutions {
                if resolution.identity.overlaps(identity) {
                    row.insert_in_order(resolution.stamp, Effect::Ends);
                }
            }
            table.put(row);
        }
        let resolved_identities = resolved.iter().flat_map(|alert| &alert.identities);
        for identity in resolved_identities.chain(&report.superseded) {
            self.resolve(identity, table);
        }
    }

    /// Adds this message to the row of one of its firing alerts.
    fn fire(&self, alert: &Reported, source: Source, room: Option<&RoomName>, row: &mut Row) {
        let at = row.position_for(&self.stamp);
        // The row shows the text of its newest firing, which a late message must not replace.
        let has_newer_firing = row.posts[at..].iter().any(|later| later.fires());
        let is_latest = at == row.posts.len();
        if is_latest {
            row.undo_omission(alert.started_at);
        }
        if !has_newer_firing {
            update_description(row, alert, room);
        }
        if is_latest && row.is_new_outage(alert.started_at) {
            row.forget_outage();
        }
        row.insert_in_order(self.stamp, Effect::Fires);
        row.note_origin(self.stamp.id, alert.started_at, source);
    }

    /// Ends the alert with an identity, and all that overlap it.
    fn resolve(&self, identity: &Identity, table: &mut Table) {
        let mut others = Vec::new();
        for row in table.overlapping(identity) {
            let earlier = &row.posts[..row.position_for(&self.stamp)];
            let was_firing = earlier.last().is_some_and(|post| post.fires());
            if was_firing && row.identity != *identity {
                others.push(row.key());
            }
        }
        for key in others {
            table.change(key, |row| row.insert_in_order(self.stamp, Effect::Ends));
        }

        // The resolution gets a row even if nothing has fired, because the firing may still be on its way.
        let mut row = self.row_for(identity, table);
        row.insert_in_order(self.stamp, Effect::Resolves);
        table.put(row);
    }

    /// Returns the rows that have a post with this message's key, each with the position of that post. If there are
    /// any, this message is a copy: another member has posted the very same alert.
    fn find_originals(&self, report: &Report, table: &Table) -> Vec<(Key, usize)> {
        let mut originals = Vec::new();
        for alert in &report.alerts {
            if let Some(row) = table.find(&alert.identities[0])
                && let Some(at) = row.posts.iter().position(|post| post.stamp.key == self.stamp.key)
            {
                originals.push((row.key(), at));
            }
        }
        originals
    }

    /// Records this message beside its original. People may have been shown either, so a reply to either must count.
    fn add_copy(&self, row: &mut Row, original_at: usize) {
        let original = row.posts[original_at];
        if original.fires() {
            // With the original's time, the copy cannot pass for a later firing.
            let stamp = Stamp { sent_at: original.stamp.sent_at, ..self.stamp };
            row.insert(original_at, stamp, Effect::Fires);
        }
    }

    /// Returns each row's first resolution that is newer than this message, within the scopes of some alerts.
    fn newer_resolutions(&self, firing: &[&Reported], table: &Table) -> Vec<NewerResolution> {
        let scopes: BTreeSet<_> = firing.iter().map(|alert| alert.identities[0].scope).collect();
        let mut resolutions = Vec::new();
        for scope in scopes {
            for row in table.in_scope(scope) {
                let newer = &row.posts[row.position_for(&self.stamp)..];
                if let Some(post) = newer.iter().find(|post| post.effect == Effect::Resolves) {
                    resolutions.push(NewerResolution { identity: row.identity.clone(), stamp: post.stamp });
                }
            }
        }
        resolutions
    }

    /// Returns a copy of an alert's row, or an empty row if the table has none.
    fn row_for(&self, identity: &Identity, table: &Table) -> Row {
        match table.find(identity) {
            Some(row) => row.clone(),
            None => Row::new(identity.clone(), self.name.clone()),
        }
    }
}

/// Gives a row the text and the room of a firing that is about to be added to it.
fn update_description(row: &mut Row, alert: &Reported, room: Option<&RoomName>) {
    let is_update = !row.firings().is_empty();
    // An outage that began with `[FIRING]` waits for its resolution, even if an update has no such mark.
    row.has_state = alert.state.is_some() || (is_update && row.has_state);
    let previous = std::mem::replace(&mut row.description, alert.description.clone());
    // An update without a mention must not silence an outage, so it calls the same people.
    if is_update && row.description.calls.is_empty() {
        row.description.calls = previous.calls;
    }
    row.room = room.cloned();
}

/// Returns the alerts that an acknowledgement takes: those of its message that call the taker, or else all of them.
pub(super) fn taken_by_ack(table: &Table, message: MessageId, taker: &Audience) -> Vec<Key> {
    let mut calling = Vec::new();
    let mut others = Vec::new();
    for row in table.iter() {
        let Some(at) = row.position_of(message) else { continue };
        if !row.posts[at].fires() {
            continue;
        }
        // An alert that has ended since counts here too, or a late acknowledgement of it would take a colleague's.
        if row.description.calls.among(taker).is_empty() {
            others.push(row);
        } else {
            calling.push(row);
        }
    }
    let meant = if calling.is_empty() { others } else { calling };
    firing_since(meant.into_iter(), message)
}

/// Returns the names by which an alert can call somebody: their present one, and that of their account.
pub(super) fn names_of(person: Person, name: &Name, chat: &Chat) -> Audience {
    let guests = chat.guests();
    let current = guests.current(person);
    let account_name = match guests.account(current) {
        Some(account) => Some(account.name.clone()),
        None => guests.lapsed(current).map(|guest| guest.name),
    };
    let names = account_name.into_iter().chain([name.clone()]).collect();
    Audience::default().with_reserved(names)
}

/// Returns the keys of the alerts that fired in a message, and have not ended since.
fn firing_since<'a>(rows: impl Iterator<Item = &'a Row>, message: MessageId) -> Vec<Key> {
    rows.filter(|row| row.is_firing_since(message)).map(Row::key).collect()
}
