//! The work behind one paging command, from finding its calls to running them.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::alerting::{Report, Reported};
use chat::mention::Audience;
use chat::retention::age;
use chat::{Chat, Person, Record};
use group::text::escape;
use group::{Message, Name, Timestamp};
use tracing::{info, warn};

use super::callees::Recipients;
use super::calls::{CALL_LIFETIME, Calls, LISTENING, Open, Subject};
use super::claims::{Claims, Rivals};
use super::lookups::Thread;
use super::news::Editor;
use super::rounds::Rounds;
use super::sent::Sent;
use super::turns::Turns;
use crate::board::View;
use crate::call::{Call, CallId, OwnCall};
use crate::holdback::has_facts;
use crate::output::{Outbox, Output};
use crate::people::context::Context;

/// The time between two announcements of a pager's claims, and between two looks at the open calls.
const TICK: Duration = Duration::from_secs(1);

/// If alerts repeat, a person gets at most one page about them in this time, or in each round if that is shorter.
const BUNDLE_INTERVAL: Duration = Duration::from_secs(60);

/// Whom a command pages.
#[derive(Clone, Debug)]
pub(super) enum Role {
    Accounts {
        fallback: Option<Name>,
    },
    /// The person who runs the member. Nobody else hears of their calls.
    Owner {
        original_names: Vec<Name>,
    },
}

#[derive(Clone, Debug)]
pub(super) struct Pager {
    pub(super) role: Role,
    /// Since when the member has had the command. Without one, it only keeps calls for other members.
    pub(super) since: Option<Timestamp>,
    pub(super) calls: Calls,
    pub(super) rivals: Rivals,
    turns: Turns,
    sent: Sent,
    rounds: Option<Rounds>,
    /// The time of the next look, unless there is nothing to look at.
    tick_at: Option<Instant>,
    /// True if the next look need not wait for that.
    may_proceed: bool,
}

impl Pager {
    pub(super) fn new(
        role: Role,
        since: Option<Timestamp>,
        repeat: Option<Duration>,
        rows: &[Record],
        chat: &Chat,
        now: Instant,
    ) -> Self {
        let repeat = repeat.filter(|_| since.is_some());
        // The rows of one message follow each other.
        let mut last = None;
        let subject_of = |call: &Call| {
            last.take_if(|(message, _)| *message != call.id.message);
            last.get_or_insert_with(|| (call.id.message, subject_of(call, chat))).1.clone()
        };
        Self {
            calls: Calls::restore(rows, matches!(role, Role::Owner { .. }), subject_of, now),
            role,
            since,
            rivals: Rivals::default(),
            turns: Turns::new(repeat.map(|interval| interval.min(BUNDLE_INTERVAL))),
            rounds: repeat.map(Rounds::new),
            sent: Sent::default(),
            tick_at: None,
            may_proceed: false,
        }
    }

    /// Opens the calls of a public message.
    pub(super) fn handle_thread(&mut self, thread: &Thread, cx: &mut Context<'_>) {
        let Thread { message, annotation, .. } = thread;
        let view = cx.view();
        let recipients = self.role.recipients(view);
        let author = |message: &Message| view.chat.guests().current(Person::of(message.from_id));
        let callees = |version: &Message| {
            // The text of a file's message is only its name.
            let mut called = if annotation.file.is_some() { BTreeSet::new() } else { recipients.mentioned_in(version) };
            // A hook replies only to put its post in order.
            called.extend(thread.replied_to().filter(|_| author(message) != Person::HOOK).map(author));
            called
        };
        let mut called = callees(message);
        // For recent versions, the closed calls say who was reached.
        for old in thread.earlier_versions().filter(|version| age(version.sent_at, view.now) > CALL_LIFETIME) {
            called = &called - &callees(old);
        }
        called.remove(&author(message));
        let report = view.chat.rooms().report(message, annotation);
        if let Some(report) = &report {
            called.extend(self.unmentioned_callees(message, report, &recipients, view));
        }
        let people = recipients.people.into_iter().filter(|(person, _)| called.contains(person));
        let subject = report.map_or(Subject::Chat, |report| Subject::Alerts(Arc::new(report)));
        for (person, recipient) in people.filter(|(_, it)| !message.earlier || it.created <= Some(message.sent_at)) {
            self.add(Call::public(message.clone(), annotation.clone(), person, recipient.name), subject.clone(), cx);
        }
        if !thread.is_complete() {
            self.report_loss(cx.outbox);
        }
    }

    /// Opens a private call, or one that another member has found.
    pub(super) fn handle_call(&mut self, call: Call, cx: &mut Context<'_>) {
        if !self.calls.open.contains_key(&call.id) {
            let subject = subject_of(&call, cx.chat);
            self.add(call, subject, cx);
        }
    }

    /// Takes the calls that were paged or read elsewhere.
    pub(super) fn handle_closed(&mut self, ids: &[CallId], cx: &Context<'_>) {
        // Only the report of a page about alerts has both calls and receipts.
        if let Some(receipt) = ids.iter().find(|id| id.is_receipt()).filter(|_| !ids[0].is_receipt()) {
            self.turns.handle_bundled(receipt.person, cx.now.instant);
        }
        ids.iter().for_each(|id| self.calls.skip(*id, "it was paged or read at another member", cx.now.wall));
    }

    /// Ends a run, and returns the calls that it has closed.
    pub(super) fn handle_paged(&mut self, id: CallId, has_succeeded: bool, cx: &Context<'_>) -> Vec<CallId> {
        self.may_proceed = true;
        if !has_succeeded {
            self.turns.handle_failure(id, &mut self.calls, cx.now.instant);
            return Vec::new();
        }
        let closed = self.turns.handle_success(id, &mut self.calls);
        closed.iter().for_each(|id| self.calls.close(*id, cx.now.wall));
        closed
    }

    /// Does what is due. Returns the claims, if it is time to announce them.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Option<Claims> {
        let now = cx.now.instant;
        let is_idle = self.calls.open.is_empty() && self.rounds.as_ref().is_none_or(|rounds| rounds.is_idle(cx.view()));
        self.tick_at = (!is_idle).then(|| self.tick_at.unwrap_or(now));
        // After a suspension, the others may have paged meanwhile.
        if self.tick_at.is_some_and(|at| at + LISTENING < now) && !self.calls.is_owners {
            self.calls.open.values_mut().for_each(|open| open.due = open.due.max(now + LISTENING));
        }
        let is_tick = self.tick_at.is_some_and(|at| at <= now);
        if is_tick {
            self.tick_at = Some(now + TICK);
            self.open_rounds(cx);
        }
        let announces = is_tick && self.since.is_some() && !self.calls.open.is_empty();
        if std::mem::take(&mut self.may_proceed) || is_tick {
            self.drop_pointless(cx);
            self.begin_runs(cx);
        }
        self.calls.flush(cx.outbox);
        announces.then(|| Claims::new(&self.calls, self.turns.running()))
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.tick_at
    }

    /// Returns true if the page with this receipt has gone out. A phone may ring before the command has ended.
    pub(super) fn has_sent(&self, receipt: CallId) -> bool {
        self.calls.is_closed(receipt) || self.turns.is_sending(receipt)
    }

    pub(super) fn report_loss(&self, outbox: &mut Outbox) {
        if self.since.is_some() {
            outbox.push_back(if self.calls.is_owners { Output::OwnCall(OwnCall::Missed) } else { Output::CallsMissed });
        }
    }

    fn add(&mut self, call: Call, subject: Subject, cx: &mut Context<'_>) {
        let id = call.id.message;
        let to = call.to.clone();
        if !self.calls.add(call, subject, cx.now) {
            info!(to = to.as_str(), call = %id, reason = "too many calls are open", "a page is given up");
            self.report_loss(cx.outbox);
        }
        self.may_proceed |= self.calls.is_owners;
    }

    /// Returns the fallback if an alert reaches nobody, and those who were paged about an outage that has ended.
    fn unmentioned_callees(
        &self,
        message: &Message,
        report: &Report,
        recipients: &Recipients<'_>,
        view: View<'_>,
    ) -> Vec<Person> {
        let lost: Vec<_> =
            report.alerts.iter().filter(|alert| recipients.reach_nobody(&alert.description.calls)).collect();
        let is_taken =
            |alert: &Reported| view.table.find(&alert.identities[0]).is_some_and(|row| row.is_taken(view.chat));
        if let Some(alert) = lost.iter().find(|alert| alert.is_open() && !is_taken(alert) && !message.earlier) {
            let names = Vec::from_iter(alert.description.calls.names(&Audience::default())).join(", ");
            let headline = escape(&alert.description.headline);
            warn!("an alert calls only {}, and nobody has such a name: {headline}", escape(&names));
        }
        let awaits_end = |person: &Person| {
            let editor = self.editor(*person, recipients, view);
            report.alerts.iter().any(|alert| editor.awaits(alert, message.id))
        };
        let told = recipients.people.keys().copied().filter(|_| self.rounds.is_some()).filter(awaits_end);
        told.chain(recipients.fallback.filter(|_| !lost.is_empty())).collect()
    }

    fn open_rounds(&mut self, cx: &Context<'_>) {
        // A table that is being built lacks acknowledgements and resolutions.
        if let Some(rounds) = &mut self.rounds
            && cx.group.is_member()
            && cx.board.is_current(cx.group)
        {
            rounds.open(&mut self.calls, || self.role.recipients(cx.view()), cx.view(), cx.now);
        }
    }

    fn drop_pointless(&mut self, cx: &mut Context<'_>) {
        // Before a call is due, the facts about its account may still be on their way.
        let is_due = |open: &Open| open.due <= cx.now.instant;
        // A retracted call is not closed, because a correction may inherit it. One whose message has turned out to be a
        // copy stays, since this member may never have shown the original.
        for id in self
            .calls
            .select(|open| is_due(open) && cx.chat.is_retracted(open.call.id.message, &open.call.annotation()))
        {
            self.calls.open[&id].log("a page is skipped", Some("its message was retracted or edited"));
            self.calls.forget(id);
        }
        let is_void = |CallId { message, person }| {
            let identities = cx.chat.guests().identities(person);
            let mut versions = cx.chat.versions(message).into_iter().chain([message]);
            !self.calls.is_owners && cx.chat.guests().is_gone(person)
                || versions.any(|version| self.calls.is_closed_for(version, &identities))
        };
        for id in self.calls.select(|open| is_due(open) && is_void(open.call.id)) {
            // A restart finds a renewed account's calls again, and the log has already told their end.
            if self.calls.is_closed_for(id.message, &cx.chat.guests().identities(id.person)) {
                self.calls.close(id, cx.now.wall);
                continue;
            }
            let is_gone = !self.calls.is_owners && cx.chat.guests().is_gone(id.person);
            let reason = if is_gone { "the account is gone" } else { "another version of it was paged or read" };
            self.calls.skip(id, reason, cx.now.wall);
        }
        if self.calls.expire(cx.now.wall) > 0 {
            self.report_loss(cx.outbox);
        }
    }

    fn begin_runs(&mut self, cx: &mut Context<'_>) {
        // The owner's stored calls are due at once, and may have been retracted while the member was away.
        if self.since.is_none() || self.calls.is_owners && !(cx.group.is_member() && has_facts(cx.chat, cx.group)) {
            return;
        }
        let now = cx.now.instant;
        self.rivals.forget_silent(now);
        let role = self.role.clone();
        let view = cx.view();
        let recipients = LazyCell::new(|| role.recipients(view));
        let mut pages = Vec::new();
        while let Some(ids) = self.turns.next(&self.calls, &self.rivals, cx.me(), now) {
            let first = &self.calls.open[&ids[0]].call;
            let page =
                if first.is_alert() { self.compose(&ids, &recipients, view) } else { Some((first.clone(), ids)) };
            let Some((mut call, closes)) = page else { continue };
            call.details.is_late = self.turns.begin(&self.calls.open[&call.id], closes, now) && !call.id.is_derived();
            call.details.is_for_owner = self.calls.is_owners;
            let guests = view.chat.guests();
            if !self.calls.is_owners && guests.get(guests.current(call.id.person)).is_none() {
                call.redact();
            }
            pages.push(Output::Page(call.into()));
        }
        drop(recipients);
        self.calls.flush(cx.outbox);
        cx.outbox.extend(pages);
    }

    /// Returns the page for some calls about alerts, and what it closes. Those with nothing left to say end here.
    fn compose(&mut self, ids: &[CallId], recipients: &Recipients<'_>, view: View<'_>) -> Option<(Call, Vec<CallId>)> {
        let editor = self.editor(view.chat.guests().current(ids[0].person), recipients, view);
        let mut items = Vec::new();
        let (mut told, void): (Vec<CallId>, Vec<_>) = ids.iter().partition(|id| {
            let before = items.len();
            items.extend(editor.items(&self.calls.open[id]));
            items.len() > before
        });
        let is_bundle = told.len() > 1;
        let first = told.first().map(|id| &self.calls.open[id]);
        let further: BTreeSet<_> = items.iter().flat_map(|item| &item.closes).filter(|id| !told.contains(id)).collect();
        told.extend(further);
        let states: Vec<_> = items.iter().map(|item| ((editor.person, item.id), item.source)).collect();
        let page = first.map(|first| (editor.page(first, is_bundle, items), told));
        self.sent.note(states);
        void.into_iter().for_each(|id| self.calls.skip(id, "its alerts are taken, over or already paged", view.now));
        page
    }

    fn editor<'a>(&'a self, person: Person, recipients: &'a Recipients<'a>, view: View<'a>) -> Editor<'a> {
        Editor { person, recipients, calls: &self.calls, sent: &self.sent, rounds: self.rounds.as_ref(), view }
    }
}

impl Role {
    fn recipients<'a>(&self, view: View<'a>) -> Recipients<'a> {
        match self {
            Self::Accounts { fallback } => Recipients::accounts(fallback.as_ref(), view),
            Self::Owner { original_names } => Recipients::owner(original_names, view),
        }
    }
}

fn subject_of(call: &Call, chat: &Chat) -> Subject {
    let report = call.message().and_then(|(message, annotation)| chat.rooms().report(&message, &annotation));
    report.map_or(Subject::Chat, |report| Subject::Alerts(Arc::new(report)))
}
