//! Decides what a page about alerts says. That happens just before it goes out, since an alert may have changed meanwhile.

use std::collections::BTreeSet;

use chat::alerting::{AlertId, Description, Reported};
use chat::{AlertState, Person};
use group::Message;
use history::MessageId;

use super::callees::Recipients;
use super::calls::{Calls, Open, Subject};
use super::rounds::Rounds;
use super::sent::{Sent, Source};
use super::text::{PageText, rank};
use crate::board::{Row, View};
use crate::call::{Call, CallId};

/// Writes the pages of one person.
pub(super) struct Editor<'a> {
    pub(super) person: Person,
    pub(super) recipients: &'a Recipients<'a>,
    pub(super) calls: &'a Calls,
    pub(super) sent: &'a Sent,
    /// Present if alerts repeat.
    pub(super) rounds: Option<&'a Rounds>,
    pub(super) view: View<'a>,
}

/// What a person should hear about one alert.
pub(super) struct Item<'a> {
    pub(super) id: AlertId,
    pub(super) source: Source,
    state: Option<AlertState>,
    description: &'a Description,
    /// The round, if it is a repeat.
    round: Option<u64>,
    /// What its page closes, beside its call.
    pub(super) closes: Vec<CallId>,
}

impl<'a> Editor<'a> {
    /// Returns what is still worth saying about a call for alerts.
    pub(super) fn items(&self, open: &'a Open) -> Vec<Item<'a>> {
        match &open.subject {
            Subject::Chat => Vec::new(),
            Subject::Alerts(report) => {
                let message = open.call.id.message;
                let mut meant: Vec<_> = report.alerts.iter().filter(|alert| self.concerns(alert, message)).collect();
                // The person may have changed their name since they were called.
                if meant.is_empty() {
                    meant.extend(&report.alerts);
                }
                meant
                    .into_iter()
                    .filter(|alert| self.is_news(alert, message))
                    .filter_map(|alert| self.item(alert, &open.call))
                    .collect()
            }
            Subject::Repeat(key, episode) => {
                let row = self.view.table.get(*key).filter(|row| row.latest().episode == *episode);
                Vec::from_iter(row.and_then(|row| self.repeat(row)))
            }
        }
    }

    /// Returns the page for some calls, of which `first` is the oldest.
    pub(super) fn page(&self, first: &Open, is_bundle: bool, mut items: Vec<Item<'_>>) -> Call {
        // A phone shows only the beginning, so new outages come first. Of two items about an alert, the later one stays.
        items.reverse();
        let mut seen = BTreeSet::new();
        items.sort_by_key(|item| item.round.is_some());
        items.retain(|item| seen.insert(item.id));
        items.reverse();
        items.sort_by_key(|item| (item.state == Some(AlertState::Resolved), item.round.is_some()));
        let alerts = items.iter().map(|item| (item.state, item.description)).collect();
        let text = PageText::new(alerts, self.view.gists());
        let summary = text.summary();
        let mut call = first.call.clone();
        if let Some((message, mut annotation)) = call.message().filter(|_| is_bundle || call.id.is_derived()) {
            let row = if let Subject::Repeat(key, _) = first.subject { self.view.table.get(key) } else { None };
            let repeated = row.map(|row| row.latest().stamp);
            annotation.key = repeated.map_or(annotation.key, |stamp| stamp.key);
            let room = row.filter(|_| !is_bundle).and_then(|row| row.room.as_ref());
            let text = room.map_or_else(|| summary.clone(), |room| room.label(&summary));
            let sent_at = repeated.map_or(message.sent_at, |stamp| stamp.sent_at);
            call = Call::public(Message { text, sent_at, ..message }, annotation, call.id.person, call.to);
            call.details.message = repeated.map(|stamp| stamp.id);
        }
        call.details.repeat = items.iter().map(|item| item.round).min().flatten();
        call.details.summary = Some(summary);
        call.details.brief = text.brief();
        let most_urgent = items.iter().min_by_key(|item| rank((item.state, item.description)));
        call.details.opens = most_urgent.map(|item| item.source.message);
        call.details.is_resolved = items.iter().all(|item| item.state == Some(AlertState::Resolved));
        call
    }

    /// Returns true if a resolution ends an outage about which the person was paged.
    pub(super) fn awaits(&self, alert: &Reported, message: MessageId) -> bool {
        !alert.is_open() && rows_of(alert, message, self.view).any(|(row, at)| self.was_told(row, at))
    }

    fn concerns(&self, alert: &Reported, message: MessageId) -> bool {
        let calls = &alert.description.calls;
        calls.is_full() || self.recipients.called_by(calls).contains(&self.person) || self.awaits(alert, message)
    }

    fn is_news(&self, alert: &Reported, message: MessageId) -> bool {
        let chat = self.view.chat;
        let mut rows = rows_of(alert, message, self.view).peekable();
        // When in doubt, as with a full table, the person is paged.
        if rows.peek().is_none() {
            return true;
        }
        if self.rounds.is_none() {
            // The table ignores a firing that is only a late retry.
            let is_ignored = |row: &Row, at: usize| alert.is_open() && !row.posts[at].fires();
            return !rows.any(|(row, at)| is_ignored(row, at) || self.has_heard_otherwise(row, at));
        }
        if !alert.is_open() {
            return rows.any(|(row, at)| !row.latest().fires() && self.was_told(row, at));
        }
        rows.any(|(row, at)| {
            let post = &row.posts[at];
            let is_current = row.is_open(chat) && post.fires() && post.episode == row.latest().episode;
            let is_among = |calls| self.recipients.called_by(calls).contains(&self.person);
            let is_new_callee = || is_among(&row.description.calls) && !is_among(&row.calls_when_taken);
            let is_relieved = row.is_taken(chat) && !is_new_callee();
            let is_known = self.was_told(row, at) && !row.is_first_since_recovery(at, chat);
            is_current && !is_relieved && !is_known
        })
    }

    /// Returns true if the person has had a later message, in which the alert has the other state.
    fn has_heard_otherwise(&self, row: &Row, at: usize) -> bool {
        let mut others = row.posts[at..].iter().filter(|later| later.fires() != row.posts[at].fires());
        others.any(|later| self.is_closed(later.stamp.id))
    }

    fn was_told(&self, row: &Row, at: usize) -> bool {
        self.is_closed(CallId::receipt(row.identity.id, row.posts[at].episode, self.person).message)
    }

    fn is_closed(&self, message: MessageId) -> bool {
        self.calls.is_closed_for(message, &self.view.chat.guests().identities(self.person))
    }

    fn repeat(&self, row: &'a Row) -> Option<Item<'a>> {
        let id = row.identity.id;
        let stamp = row.latest().stamp;
        let source = Source { message: stamp.id, key: stamp.key, sent_at: stamp.sent_at, fires: true };
        let is_wanted = row.is_open(self.view.chat) && !row.is_taken(self.view.chat);
        let is_done = self.due_round(row).is_some_and(|round| self.is_closed(round.message));
        (is_wanted && !is_done && !self.sent.outdates(self.person, id, source, Some(row))).then(|| Item {
            id,
            source,
            state: row.has_state.then_some(AlertState::Firing),
            description: &row.description,
            round: self.rounds.map(|rounds| rounds.round(row, self.view.now).max(1)),
            closes: self.closed_with(row, source),
        })
    }

    fn item(&self, alert: &'a Reported, call: &Call) -> Option<Item<'a>> {
        let id = alert.identities[0].id;
        let source = Source {
            message: call.id.message,
            key: call.annotation().key,
            sent_at: call.sent_at()?,
            fires: alert.is_open(),
        };
        let row = self.view.table.find(&alert.identities[0]);
        // A script's resolution may consist of its key, which means little to a person.
        let is_bare = !alert.is_open() && alert.description.detail.is_empty() && alert.description.calls.is_empty();
        let ended = row.map(|row| &row.description).filter(|ended| is_bare && !ended.headline.is_empty());
        (!self.sent.outdates(self.person, id, source, row)).then(|| Item {
            id,
            source,
            state: alert.state,
            description: ended.unwrap_or(&alert.description),
            round: None,
            closes: row.map(|row| self.closed_with(row, source)).unwrap_or_default(),
        })
    }

    /// Any page about an alert also serves as that of the round which is due.
    fn closed_with(&self, row: &Row, source: Source) -> Vec<CallId> {
        let post = if self.rounds.is_some() {
            Some(row.latest())
        } else {
            // Another pager may repeat, and then needs the receipt to page the resolution. This one also pages outages
            // that are over, which must not count for a later one.
            let position = row.position_of(source.message).filter(|at| source.fires && !self.was_told(row, *at));
            position.map(|at| &row.posts[at])
        };
        let receipt = post.map(|post| CallId::receipt(row.identity.id, post.episode, self.person));
        self.due_round(row).into_iter().chain(receipt).collect()
    }

    fn due_round(&self, row: &Row) -> Option<CallId> {
        let round = self.rounds?.round(row, self.view.now);
        (round > 0).then(|| CallId::of_round(row.identity.id, row.latest().episode, round, self.person))
    }
}

/// Returns the rows that a message has opened or ended with one of its alerts, each with the position of that message.
fn rows_of<'a>(alert: &'a Reported, message: MessageId, view: View<'a>) -> impl Iterator<Item = (&'a Row, usize)> {
    let opened = view.table.find(&alert.identities[0]).filter(|_| alert.is_open());
    let ended =
        alert.identities.iter().filter(|_| !alert.is_open()).flat_map(|identity| view.table.overlapping(identity));
    opened.into_iter().chain(ended).filter_map(move |row| Some((row, row.position_of(message)?)))
}
