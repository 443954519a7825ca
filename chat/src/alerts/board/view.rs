//! Answers the questions that front ends ask about alerts, such as "what is open?" and "what would this `ack` take?".
//!
//! The table has a row for each alert, but a row alone cannot answer them. The chat knows whether its message was
//! retracted, the group knows whom its mentions match, and the time decides whether it is still listed. A [`View`]
//! borrows all of these for one moment, changes nothing, and returns its answers as [`OpenAlert`] values.
//!
//! For example, one message reports `Disk @ana` and `Web @ben`. [`View::list`] returns both alerts. For Ana,
//! [`View::taken_with`] returns only `Disk`, because an acknowledgement takes the alerts that call its author. If
//! nobody is called Ben, [`View::misaddressed`] returns `Web`.

use std::cmp::{Ordering, Reverse};

use group::{Group, Message, Name, Timestamp};
use history::MessageId;
use overlay::PeerId;

use super::action::Action;
use super::fold::{names_of, taken_by_ack};
use super::open_alert::{Describer, OpenAlert};
use super::row::{FRESH_FOR, Row};
use super::table::Table;
use crate::alerting::{AlertAction, AlertId, AlertReply, Calls, Gist, Neighbours, Report};
use crate::annotation::Annotation;
use crate::chat::Chat;
use crate::id::Person;
use crate::identity::absent_owner;
use crate::mention::Audience;

/// The most alerts that the headline of one message names.
const MAX_NAMED: usize = 8;

/// The alerts as one member knows them at one moment.
#[derive(Clone, Copy)]
pub struct View<'a> {
    /// The rows of all alerts.
    pub table: &'a Table,
    /// The chat, which knows the retractions and the accounts.
    pub chat: &'a Chat,
    /// The group, which knows whom a mention matches.
    pub group: &'a Group,
    /// The time that decides whether an alert is still listed.
    pub now: Timestamp,
}

impl<'a> View<'a> {
    /// Returns the untaken alerts and then the taken ones, each the newest first.
    pub fn list(self) -> Vec<OpenAlert> {
        let everybody = self.everybody();
        let describer = self.describer(&everybody);
        let mut alerts: Vec<_> = self.listed().map(|row| describer.describe(row)).collect();
        alerts.sort_by(|a, b| untaken_first(a, b).then_with(|| newest_first(a, b)));
        alerts
    }

    /// Returns the alerts that somebody takes by acknowledging a message, the newest first.
    pub fn taken_with(self, message: MessageId, taker: PeerId) -> Vec<OpenAlert> {
        let names = self.names_of(taker);
        let describer = self.describer(&names);
        let mut alerts = Vec::new();
        for key in taken_by_ack(self.table, message, &names) {
            if let Some(row) = self.table.get(key)
                && row.is_open()
            {
                alerts.push(describer.describe(row));
            }
        }
        alerts.sort_by_key(|alert| Reverse(alert.since));
        alerts
    }

    /// Returns the alerts that somebody gives back by withdrawing their acknowledgement of a message.
    pub fn given_back_with(self, message: MessageId, taker: PeerId) -> Vec<OpenAlert> {
        let identities = self.chat.guests().identities(Person::of(taker));
        let names = self.names_of(taker);
        let describer = self.describer(&names);
        let held =
            self.table.iter().filter(|row| row.is_firing_since(message) && row.is_held_by(&identities, self.chat));
        held.map(|row| describer.describe(row)).collect()
    }

    /// Returns the untaken alerts that somebody means by acknowledging a message, but that the acknowledgement does not
    /// take. That happens if an alert's row has forgotten the message, or if the alert has ended and fired again since.
    pub fn missed_with(self, message: &Message, annotation: &Annotation, taker: PeerId) -> Vec<OpenAlert> {
        let names = self.names_of(taker);
        // The rows may not know the message, so its own text must say which alerts it reported.
        let Some(report) = self.chat.rooms().report(message, annotation) else { return Vec::new() };
        let firing = report.alerts.iter().filter(|alert| alert.is_open());
        // The taker means the alerts that call them, or all if none does.
        let (calling, others): (Vec<_>, Vec<_>) =
            firing.partition(|alert| !alert.description.calls.among(&names).is_empty());
        let meant = if calling.is_empty() { others } else { calling };

        let describer = self.describer(&names);
        let mut missed = Vec::new();
        for alert in meant {
            let Some(row) = self.table.find(&alert.identities[0]) else { continue };
            let needs_taker = row.is_listed(self.now) && !row.is_taken(self.chat);
            if needs_taker && !row.is_firing_since(message.id) {
                missed.push(describer.describe(row));
            }
        }
        missed
    }

    /// Adds what the board knows about a message to its annotation.
    pub fn annotate(self, message: &Message, annotation: &mut Annotation) {
        annotation.untaken = self.untaken_in(message, annotation);
        annotation.alert_reply = self.alert_reply(message, annotation).map(Box::new);
    }

    /// Returns true if a hook's text would end an open alert that has some words, if it were posted without a series.
    pub fn would_end_alert_with(self, text: &str, words: &str) -> bool {
        let has_words = |row: &&Row| row.description.headline.contains(words) || row.description.detail.contains(words);
        self.listed().filter(has_words).any(|row| {
            let report = Report::parse(text, &row.hook, None);
            report.alerts.iter().flat_map(|alert| &alert.identities).any(|identity| identity.overlaps(&row.identity))
        })
    }

    /// Returns the meaning of a reply that names one alert.
    fn alert_reply(self, message: &Message, annotation: &Annotation) -> Option<AlertReply> {
        if Person::of(message.from_id) == Person::HOOK {
            return None;
        }
        // A user without an account cannot close an alert, and must not seem to have.
        let is_by_user = || match self.group.find_recent(message.id, usize::MAX) {
            Some((_, is_by_user)) => is_by_user,
            None => self.chat.guests().get(Person::of(message.from_id)).is_some(),
        };
        let (action, target, id) = match Action::read(message, annotation, is_by_user, self.chat)? {
            Action::TakeOne { target, alert } => (AlertAction::Take, target, alert),
            Action::Close { target, alert: Some(alert) } => (AlertAction::Close, target, alert),
            _ => return None,
        };
        let row = self.table.iter().find(|row| row.identity.id == id);
        let name = row.filter(|row| row.has_visible_text(self.chat)).map(|row| self.short_form(row, target));
        Some(AlertReply { action, id, name })
    }

    /// Returns the name of an alert for people, with the labels that tell it from the others in one of its messages.
    fn short_form(self, row: &Row, message: MessageId) -> String {
        let Some(gist) = &row.description.gist else { return row.description.headline.clone() };
        let in_message = self.table.in_scope(row.identity.scope).filter(|other| other.position_of(message).is_some());
        Neighbours::new(in_message.filter_map(|other| other.description.gist.as_ref())).tell_apart(gist).to_string()
    }

    /// Returns the newest untaken alerts of a message that reports several, and nothing for any other message.
    fn untaken_in(self, message: &Message, annotation: &Annotation) -> Vec<AlertId> {
        // This runs for every annotated message, so it parses only those that can have several alerts.
        if Person::of(message.from_id) != Person::HOOK || !message.text.contains('\n') {
            return Vec::new();
        }
        let Some(report) = self.chat.rooms().report(message, annotation) else { return Vec::new() };
        if report.alerts.len() <= 1 {
            return Vec::new();
        }

        let mut untaken = Vec::new();
        for alert in report.alerts.iter().filter(|alert| alert.is_open()) {
            let Some(row) = self.table.find(&alert.identities[0]) else { continue };
            if row.latest().fires() && !row.is_taken(self.chat) {
                untaken.push(row);
            }
        }
        untaken.sort_by_key(|row| Reverse(row.latest().episode));
        untaken.iter().take(MAX_NAMED).map(|row| row.identity.id).collect()
    }

    /// Returns true if the list has an alert that nobody has taken.
    pub fn has_untaken(self) -> bool {
        self.listed().any(|row| !row.is_taken(self.chat))
    }

    /// Returns true if the list has an alert that has been firing since a message.
    pub fn has_open_in(self, message: MessageId) -> bool {
        self.listed().any(|row| row.is_firing_since(message))
    }

    /// Returns the untaken alerts whose mentions all match nobody.
    pub fn misaddressed(self) -> Vec<OpenAlert> {
        let everybody = self.everybody();
        let describer = self.describer(&everybody);
        let mut alerts = Vec::new();
        for row in self.listed() {
            if !row.is_taken(self.chat) && self.reach_nobody(&row.description.calls, &everybody) {
                alerts.push(describer.describe(row));
            }
        }
        alerts
    }

    /// Returns those of the names whose mention calls nobody.
    pub fn unknown_names(self, mut names: Vec<Name>) -> Vec<Name> {
        let everybody = self.everybody();
        names.retain(|name| {
            let mention = Calls::of(&format!("@{name}"));
            self.reach_nobody(&mention, &everybody)
        });
        names
    }

    /// Returns the parsed headers of the listed alerts, each with all its labels.
    pub(crate) fn gists(self) -> impl Iterator<Item = &'a Gist> {
        self.listed().filter_map(|row| row.description.gist.as_ref())
    }

    /// Returns true if an alert has found no room in the list within the last day.
    pub fn has_overflowed(self) -> bool {
        self.table.losses.overflowed_at.is_some_and(|at| self.is_within_last_day(at))
    }

    /// Returns false for a day after the member has missed messages or alerts. Most senders repeat theirs in that time.
    pub fn is_complete(self) -> bool {
        let has_recent_gap = self.table.losses.gap.is_some_and(|(_, found_at)| self.is_within_last_day(found_at));
        !self.has_overflowed() && !has_recent_gap
    }

    /// Returns the names of all guests and accounts, and of those who are present in the group.
    pub(crate) fn everybody(self) -> Audience {
        let guests = self.chat.guests();
        let guest_names = guests.iter().map(|guest| guest.name);
        let account_names = guests.all_accounts().map(|account| account.name.clone());
        let present_names = self.group.members().into_iter().map(|member| member.name);
        Audience::default().with_reserved(guest_names.chain(account_names).chain(present_names).collect())
    }

    /// Returns true if there are mentions, and none matches a name in [`everybody`](Self::everybody) or an absent
    /// member.
    pub(crate) fn reach_nobody(self, calls: &Calls, everybody: &Audience) -> bool {
        if calls.is_empty() || !calls.among(everybody).is_empty() {
            return false;
        }
        // The name of a member that is merely away is no mistake in the alert.
        for name in calls.names(everybody) {
            if let Ok(name) = name.parse()
                && absent_owner(&name, self.chat, self.group).is_some()
            {
                return false;
            }
        }
        true
    }

    /// Returns the names by which an alert can call a user of this member, or else the member itself.
    pub(super) fn names_of(self, taker: PeerId) -> Audience {
        let name = self.group.user_name(taker).unwrap_or(self.group.name());
        names_of(Person::of(taker), name, self.chat)
    }

    fn describer(self, audience: &'a Audience) -> Describer<'a> {
        Describer::new(self.table, self.chat, audience, self.now)
    }

    fn listed(self) -> impl Iterator<Item = &'a Row> {
        self.table.iter().filter(move |row| row.is_listed(self.now))
    }

    fn is_within_last_day(self, time: Timestamp) -> bool {
        self.now.saturating_since(time) < FRESH_FOR
    }
}

/// Puts an alert that still needs somebody before one that is taken.
fn untaken_first(a: &OpenAlert, b: &OpenAlert) -> Ordering {
    match (a.taken_by.is_empty(), b.taken_by.is_empty()) {
        (true, false) => Ordering::Less,
        (false, true) => Ordering::Greater,
        _ => Ordering::Equal,
    }
}

/// Puts the alert first that began later. The ids of their messages break a tie.
fn newest_first(a: &OpenAlert, b: &OpenAlert) -> Ordering {
    b.since.cmp(&a.since).then(b.message.cmp(&a.message))
}
