//! What each message does to the table. Messages count in the order of the log, but a late one never undoes a newer one.

use std::collections::BTreeSet;

use chat::alerting::{AlertId, Identity, Report, Reported, strip_label};
use chat::mention::Audience;
use chat::{AlertState, Annotation, Chat, Person, Reaction, RoomName};
use group::{Message, Name, Timestamp};
use history::MessageId;

use super::row::{Effect, Key, Row, Stamp, Taker};
use super::table::Table;

/// What a reply begins with that takes one alert.
const TAKEN: &str = "[TAKEN]";

/// A message that concerns alerts.
#[derive(Clone, Debug)]
pub(super) struct Input {
    pub(super) stamp: Stamp,
    author: Person,
    name: Name,
    action: Action,
}

#[derive(Clone, Debug)]
enum Action {
    Post(Report, Option<RoomName>),
    Take(MessageId),
    /// Takes one alert of a message, whomever it calls.
    TakeOne(MessageId, AlertId),
    GiveBack(MessageId),
    /// Closes one alert of a message, or all.
    Close(MessageId, Option<AlertId>),
}

/// Returns the reply that closes one alert.
pub fn closing_text(id: AlertId, headline: &str) -> String {
    marked_reply(AlertState::Resolved.mark(), id, headline)
}

/// Returns the reply that takes one alert.
pub fn taking_text(id: AlertId, headline: &str) -> String {
    marked_reply(TAKEN, id, headline)
}

/// The headline is code, so that it calls nobody.
fn marked_reply(mark: &str, id: AlertId, headline: &str) -> String {
    format!("{mark} alert {id} `{}`", headline.replace('`', "'"))
}

/// Reads the id from what follows the mark of such a reply.
fn id_after_mark(rest: &str) -> Option<AlertId> {
    rest.strip_prefix(" alert ")?.split(' ').next().filter(|word| word.len() == 16)?.parse().ok()
}

impl Input {
    pub(super) fn read(
        message: &Message,
        annotation: &Annotation,
        index: Option<u64>,
        is_by_user: impl FnOnce() -> bool,
        chat: &Chat,
    ) -> Option<Self> {
        let author = Person::of(message.from_id);
        let action = if author == Person::HOOK {
            let room = chat.rooms().room_of(&message.text).map(|room| room.name.clone());
            Action::Post(chat.rooms().report(message, annotation)?, room)
        } else if let Some(ack) = Reaction::of(&message.text, annotation).filter(|it| it.with == Reaction::ACK) {
            annotation.reply_to.map(if ack.is_on { Action::Take } else { Action::GiveBack })?
        } else if let Some(target) = annotation.reply_to
            && let Some(rest) = strip_label(&message.text).strip_prefix(TAKEN)
        {
            Action::TakeOne(target, id_after_mark(rest)?)
        } else {
            let target = annotation.reply_to?;
            let rest = strip_label(&message.text).strip_prefix(AlertState::Resolved.mark())?;
            let id = id_after_mark(rest);
            (chat.guests().has_had_account(author) || !is_by_user()).then_some(Action::Close(target, id))?
        };
        let is_skewed = author == Person::HOOK && annotation.reply_to.is_some();
        let stamp = Stamp { id: message.id, key: annotation.key, sent_at: message.sent_at, index, is_skewed };
        Some(Self { stamp, author, name: message.from.clone(), action })
    }

    pub(super) fn apply(&self, table: &mut Table, chat: &Chat) {
        match &self.action {
            Action::Post(report, room) => self.post(report, room.as_ref(), table, chat),
            &Action::Take(target) => {
                self.take(covered(table, target, &names_of(self.author, &self.name, chat)), target, table);
            }
            &Action::TakeOne(target, id) => {
                self.take(still_firing(table.iter().filter(|row| row.identity.id == id), target), target, table);
            }
            &Action::GiveBack(target) => {
                let identities = chat.guests().identities(self.author);
                for key in still_firing(table.iter(), target) {
                    table.change(key, |row| row.give_back(|person| identities.contains(&person)));
                }
            }
            &Action::Close(target, id) => {
                let meant = table.iter().filter(|row| id.is_none_or(|id| row.identity.id == id));
                for key in still_firing(meant, target) {
                    table.change(key, |row| self.close(row, target));
                }
            }
        }
    }

    fn take(&self, alerts: Vec<Key>, target: MessageId, table: &mut Table) {
        let taker = Taker { person: self.author, name: self.name.clone(), ack: self.stamp, target };
        for key in alerts {
            table.change(key, |row| row.take(taker.clone()));
        }
    }

    fn post(&self, report: &Report, room: Option<&RoomName>, table: &mut Table, chat: &Chat) {
        if self.note_copy(report, table) {
            return;
        }
        let (firing, resolved): (Vec<_>, Vec<_>) = report.alerts.iter().partition(|alert| alert.is_open());
        let overtaking = self.newer_resolutions(&firing, table);
        let mut is_outdated = false;
        for alert in firing {
            let mut row = self.row(&alert.identities[0], table);
            if row.is_late_retry(&self.stamp, alert.started_at, chat) {
                // The row keeps the message, so that a pager can see that it has opened nothing.
                row.insert(row.position_for(&self.stamp), self.stamp, Effect::Ends);
                is_outdated = true;
            } else {
                self.fire(alert, room, &mut row);
                for (_, end) in overtaking.iter().filter(|(ended, _)| ended.overlaps(&alert.identities[0])) {
                    row.insert(row.position_for(end), *end, Effect::Ends);
                }
            }
            table.put(row, chat);
        }
        // The rows above have this message by now, so it cannot end them.
        for alert in resolved {
            for ended in &alert.identities {
                self.resolve(ended, alert.started_at, table, chat);
            }
        }
        // An outdated post omits the alerts that have begun since, which says nothing about them.
        if !is_outdated {
            for ended in &report.superseded {
                self.resolve(ended, None, table, chat);
            }
        }
    }

    /// Adds this message to the row of one of its firing alerts.
    fn fire(&self, alert: &Reported, room: Option<&RoomName>, row: &mut Row) {
        let at = row.position_for(&self.stamp);
        if !row.posts[at..].iter().any(|later| later.fires()) {
            row.has_state = alert.state.is_some() || row.has_state && !row.firings().is_empty();
            let before = std::mem::replace(&mut row.description, alert.description.clone());
            // An update without a mention must not silence an outage.
            if row.description.calls.is_empty() && !row.firings().is_empty() {
                row.description.calls = before.calls;
            }
            row.room = room.cloned();
        }
        let is_latest = at == row.posts.len();
        if is_latest && row.is_new_outage(alert.started_at) {
            row.forget_outage();
        }
        row.insert(row.position_for(&self.stamp), self.stamp, Effect::Fires);
        row.note_start(self.stamp.id, alert.started_at);
    }

    fn resolve(&self, ended: &Identity, started_at: Option<Timestamp>, table: &mut Table, chat: &Chat) {
        let position = |row: &Row| row.position_for(&self.stamp);
        let was_firing = |row: &&Row| row.posts[..position(row)].last().is_some_and(|post| post.fires());
        let others = table.overlapping(ended).filter(|row| row.identity != *ended).filter(was_firing);
        for key in others.map(Row::key).collect::<Vec<_>>() {
            table.change(key, |row| row.insert(position(row), self.stamp, Effect::Ends));
        }
        let mut row = self.row(ended, table);
        row.insert(position(&row), self.stamp, Effect::Resolves);
        row.note_start(self.stamp.id, started_at);
        table.put(row, chat);
    }

    /// A person's clock may be behind, but they have seen the message that they answer.
    fn close(&self, row: &mut Row, target: MessageId) {
        let after_target = row.position_of(target).map_or(0, |at| at + 1);
        row.insert(row.position_for(&self.stamp).max(after_target), self.stamp, Effect::Ends);
    }

    /// Returns true if another member has posted this very alert. People may have been shown either message.
    fn note_copy(&self, report: &Report, table: &mut Table) -> bool {
        let rows = report.alerts.iter().filter_map(|alert| table.find(&alert.identities[0]));
        let original = |row: &Row| row.posts.iter().position(|post| post.stamp.key == self.stamp.key);
        let originals: Vec<_> = rows.filter_map(|row| Some((row.key(), original(row)?))).collect();
        for &(key, at) in &originals {
            table.change(key, |row| {
                let first = row.posts[at];
                if first.fires() {
                    row.insert(at, Stamp { sent_at: first.stamp.sent_at, ..self.stamp }, Effect::Fires);
                }
            });
        }
        !originals.is_empty()
    }

    /// Returns the resolutions in the scopes of some alerts that have overtaken this message.
    fn newer_resolutions(&self, firing: &[&Reported], table: &Table) -> Vec<(Identity, Stamp)> {
        let scopes: BTreeSet<_> = firing.iter().map(|alert| alert.identities[0].scope).collect();
        let first_newer = |row: &Row| {
            let newer = &row.posts[row.position_for(&self.stamp)..];
            newer.iter().find(|post| post.effect == Effect::Resolves).map(|post| (row.identity.clone(), post.stamp))
        };
        scopes.into_iter().flat_map(|scope| table.in_scope(scope)).filter_map(first_newer).collect()
    }

    fn row(&self, identity: &Identity, table: &Table) -> Row {
        table.find(identity).cloned().unwrap_or_else(|| Row::new(identity.clone(), self.name.clone()))
    }
}

/// Returns the alerts that an acknowledgement takes: those of its message that call the taker, or else all of them.
pub(super) fn covered(table: &Table, message: MessageId, taker: &Audience) -> Vec<Key> {
    let is_reported = |row: &&Row| row.position_of(message).is_some_and(|at| row.posts[at].fires());
    // One that has ended counts here too, or a late acknowledgement of it would take a colleague's.
    let (calling, others): (Vec<_>, Vec<_>) =
        table.iter().filter(is_reported).partition(|row| !row.description.calls.among(taker).is_empty());
    still_firing(if calling.is_empty() { others } else { calling }.into_iter(), message)
}

/// Returns the names by which somebody is called: their present one, and that of their account.
pub(super) fn names_of(person: Person, name: &Name, chat: &Chat) -> Audience {
    let guests = chat.guests();
    let current = guests.current(person);
    let reserved = guests.account(current).map(|account| account.name.clone());
    let reserved = reserved.or_else(|| guests.lapsed(current).map(|guest| guest.name));
    Audience::default().with_reserved(reserved.into_iter().chain([name.clone()]).collect())
}

/// Picks the alerts that have fired ever since a message.
fn still_firing<'a>(rows: impl Iterator<Item = &'a Row>, message: MessageId) -> Vec<Key> {
    rows.filter(|row| row.firings().iter().any(|post| post.stamp.id == message)).map(Row::key).collect()
}
