//! The questions that front ends ask about alerts.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use chat::alerting::{AlertId, Calls, Gist, Neighbours};
use chat::mention::Audience;
use chat::{Annotation, Chat, Person, RoomName};
use group::{Group, Message, Name, Timestamp};
use history::MessageId;
use overlay::PeerId;

use super::fold::{covered, names_of};
use super::row::{FRESH_FOR, Row};
use super::table::Table;
use crate::identity::absent_owner;

/// The most alerts that the headline of one message names.
const MAX_NAMED: usize = 8;

/// The alerts as one member knows them at one moment.
#[derive(Clone, Copy)]
pub struct View<'a> {
    pub(crate) table: &'a Table,
    pub(crate) chat: &'a Chat,
    pub(crate) group: &'a Group,
    pub(crate) now: Timestamp,
}

/// An alert that has not ended.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct OpenAlert {
    /// Its id.
    pub id: AlertId,
    /// The name under which its hook posts.
    pub hook: Name,
    /// The room of its latest message, or `None` for the main room.
    pub room: Option<RoomName>,
    /// One line of plain text.
    pub headline: String,
    /// What it says beyond that.
    pub detail: String,
    /// Its meaning, if it has a header. In a [list](View::list), it has only the labels that tell it from the others.
    #[doc(hidden)]
    pub gist: Option<Gist>,
    /// Its latest message.
    pub message: MessageId,
    /// When it began to fire.
    pub since: Timestamp,
    /// The names that it mentions.
    pub calls: BTreeSet<String>,
    /// Those who have taken it.
    pub taken_by: Vec<Name>,
}

impl OpenAlert {
    pub(super) fn of(row: &Row, audience: &Audience, chat: &Chat) -> Self {
        let first = row.firings().first().filter(|_| row.has_state).unwrap_or(row.latest());
        Self {
            id: row.identity.id,
            hook: row.hook.clone(),
            room: row.room.clone(),
            headline: row.description.headline.clone(),
            detail: row.description.detail.clone(),
            gist: row.description.gist.clone(),
            message: row.latest().stamp.id,
            since: first.stamp.sent_at.min(first.episode),
            calls: row.description.calls.names(audience),
            taken_by: row.takers(chat).map(|taker| taker.name.clone()).collect(),
        }
    }
}

impl<'a> View<'a> {
    /// Returns the untaken alerts and then the taken ones, each the newest first.
    pub fn list(self) -> Vec<OpenAlert> {
        let everybody = self.everybody();
        let mut alerts: Vec<_> = self.listed().map(|row| OpenAlert::of(row, &everybody, self.chat)).collect();
        let neighbours = Neighbours::new(self.gists());
        for gist in alerts.iter_mut().filter_map(|alert| alert.gist.as_mut()) {
            *gist = neighbours.tell_apart(gist);
        }
        alerts.sort_by_key(|alert| (!alert.taken_by.is_empty(), Reverse((alert.since, alert.message))));
        alerts
    }

    /// Returns the alerts that somebody takes by acknowledging a message, the newest first.
    pub fn taken_with(self, message: MessageId, taker: PeerId) -> Vec<OpenAlert> {
        let names = self.names_of(taker);
        let rows = covered(self.table, message, &names).into_iter().filter_map(|key| self.table.get(key));
        let mut alerts: Vec<_> =
            rows.filter(|row| row.is_open(self.chat)).map(|row| OpenAlert::of(row, &names, self.chat)).collect();
        alerts.sort_by_key(|alert| Reverse(alert.since));
        alerts
    }

    /// Returns the untaken alerts that somebody means by acknowledging a message, but that this does not take: they have
    /// forgotten the message, or have ended and fired again.
    pub fn missed_with(self, message: &Message, annotation: &Annotation, taker: PeerId) -> Vec<OpenAlert> {
        let names = self.names_of(taker);
        let reported = self.chat.rooms().report(message, annotation).map(|report| report.alerts).unwrap_or_default();
        let firing = reported.iter().filter(|alert| alert.is_open());
        let (calling, others): (Vec<_>, Vec<_>) =
            firing.partition(|alert| !alert.description.calls.among(&names).is_empty());
        let meant = if calling.is_empty() { others } else { calling };
        let rows = meant.into_iter().filter_map(|alert| self.table.find(&alert.identities[0]));
        rows.filter(|row| row.is_listed(self.chat, self.now) && !row.is_taken(self.chat))
            .filter(|row| row.firings().iter().all(|post| post.stamp.id != message.id))
            .map(|row| OpenAlert::of(row, &names, self.chat))
            .collect()
    }

    /// Returns the newest untaken alerts of a message that has several.
    pub fn untaken_in(self, message: &Message, annotation: &Annotation) -> Vec<AlertId> {
        let may_have_several = Person::of(message.from_id) == Person::HOOK && message.text.contains('\n');
        let report = may_have_several.then(|| self.chat.rooms().report(message, annotation)).flatten();
        let alerts = report.map(|report| report.alerts).filter(|alerts| alerts.len() > 1).unwrap_or_default();
        let rows =
            alerts.iter().filter(|alert| alert.is_open()).filter_map(|alert| self.table.find(&alert.identities[0]));
        let mut untaken: Vec<_> = rows.filter(|row| row.latest().fires() && !row.is_taken(self.chat)).collect();
        untaken.sort_by_key(|row| Reverse(row.latest().episode));
        untaken.iter().take(MAX_NAMED).map(|row| row.identity.id).collect()
    }

    /// Returns the untaken alerts whose mentions all match nobody.
    pub fn misaddressed(self) -> Vec<OpenAlert> {
        let calling = self.listed().filter(|row| !row.description.calls.is_empty() && !row.is_taken(self.chat));
        let everybody = self.everybody();
        let lost = calling.filter(|row| self.reach_nobody(&row.description.calls, &everybody));
        lost.map(|row| OpenAlert::of(row, &everybody, self.chat)).collect()
    }

    /// Returns those of the names whose mention calls nobody.
    #[doc(hidden)]
    pub fn unknown_names(self, mut names: Vec<Name>) -> Vec<Name> {
        let everybody = self.everybody();
        names.retain(|name| self.reach_nobody(&Calls::of(&format!("@{name}")), &everybody));
        names
    }

    /// Returns the meanings of the listed alerts, each with all its labels.
    pub(crate) fn gists(self) -> impl Iterator<Item = &'a Gist> {
        self.listed().filter_map(|row| row.description.gist.as_ref())
    }

    /// Returns true if an alert has found no room in the list within the last day.
    pub fn has_overflowed(self) -> bool {
        self.table.losses.overflowed_at.is_some_and(|at| self.now.saturating_since(at) < FRESH_FOR)
    }

    /// Returns false for a day after the member has missed messages or alerts. Most senders repeat theirs in that time.
    pub fn is_complete(self) -> bool {
        !self.has_overflowed() && self.table.losses.gap.is_none_or(|(_, at)| self.now.saturating_since(at) >= FRESH_FOR)
    }

    /// Returns the names of all accounts and guests, and of those who are here.
    pub(crate) fn everybody(self) -> Audience {
        let guests = self.chat.guests();
        let accounts = guests.all_accounts().map(|account| account.name.clone());
        let present = self.group.members().into_iter().map(|member| member.name);
        Audience::default()
            .with_reserved(guests.iter().map(|guest| guest.name).chain(accounts).chain(present).collect())
    }

    /// Returns true for mentions that match neither one of those nor a member that is away.
    pub(crate) fn reach_nobody(self, calls: &Calls, everybody: &Audience) -> bool {
        let is_away =
            |name: &String| name.parse().is_ok_and(|name| absent_owner(&name, self.chat, self.group).is_some());
        !calls.is_empty() && calls.among(everybody).is_empty() && !calls.names(everybody).iter().any(is_away)
    }

    fn listed(self) -> impl Iterator<Item = &'a Row> {
        self.table.iter().filter(move |row| row.is_listed(self.chat, self.now))
    }

    pub(super) fn names_of(self, taker: PeerId) -> Audience {
        names_of(Person::of(taker), self.group.user_name(taker).unwrap_or(self.group.name()), self.chat)
    }
}
