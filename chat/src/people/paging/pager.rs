//! Drives one paging command: it opens the calls for it, and starts a run of the command when one is due.
//!
//! For example, `@ana look` opens a call for Ana, which is due in ten seconds. While any call is open, the pager
//! *ticks* once a second. It drops the calls that have become needless, asks the [`Scheduler`] which go next, and
//! announces to the other pagers which calls it claims, so that only one of them pages her. If Ana has not read the
//! message in time, it emits [`ChatAction::Page`]. The driver runs the command, and reports to [`Pager::handle_paged`].
//! A success closes the call, and after a failure it is tried again.
//!
//! A member has one pager for the accounts, and may have another for its owner, who runs it. The owner's calls are due
//! at once, and concern no other member.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use group::text::escape;
use group::{Message, Record, Timestamp};
use history::MessageId;
use tracing::{info, warn};

use super::calls::{Calls, SETTLING_TIME};
use super::claims::{Claims, PeerClaims};
use super::lookups::Thread;
use super::news::NewsFilter;
use super::obsolete::{awaits_taker, drop_obsolete, drop_twins};
use super::open_call::Subject;
use super::page;
use super::recipients::{Recipients, Role};
use super::rounds::Rounds;
use super::scheduler::Scheduler;
use super::sent::SentUpdates;
use crate::alerting::{Report, Reported};
use crate::alerts::board::View;
use crate::call::{Call, CallId, OwnCall};
use crate::chat::Chat;
use crate::holdback::has_facts;
use crate::id::Person;
use crate::mention::Audience;
use crate::output::{ChatAction, Outbox, Output};
use crate::people::context::Context;

const LOG_TARGET: &str = "member::people::paging::pager";

/// The time between two announcements of a pager's claims, and between two looks at the open calls.
const TICK: Duration = Duration::from_secs(1);

/// If alerts repeat, a person gets at most one page about them in this time, or in each round if that is shorter.
const BUNDLE_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub(super) struct Pager {
    pub(super) role: Role,
    /// Since when the member has had the command. Without one, it pages nobody, and only keeps calls for other members.
    pub(super) since: Option<Timestamp>,
    pub(super) calls: Calls,
    pub(super) peer_claims: PeerClaims,
    scheduler: Scheduler,
    sent: SentUpdates,
    /// Present with `--notify-repeat`, which repeats untaken alerts and sends each person's alerts in bundles.
    rounds: Option<Rounds>,
    /// The time of the next tick, unless there is nothing to do.
    tick_at: Option<Instant>,
    /// True if a run may be able to start before the next tick.
    is_woken: bool,
}

/// The input for one run of the command.
struct Page {
    call: Call,
    /// The calls and receipts that its success closes.
    closes: Vec<CallId>,
}

impl Pager {
    /// Restores a pager from the stored `rows`. `repeat` is the interval of `--notify-repeat`.
    pub(super) fn new(
        role: Role,
        since: Option<Timestamp>,
        repeat: Option<Duration>,
        rows: &[Record],
        chat: &Chat,
        now: Instant,
    ) -> Self {
        // The option may be meant for the member's other command.
        let repeat = if since.is_some() { repeat } else { None };
        // The rows of one message follow each other, so remembering the last subject parses each message once.
        let mut last: Option<(MessageId, Subject)> = None;
        let cached_subject_of = |call: &Call| match &last {
            Some((message, subject)) if *message == call.id.message => subject.clone(),
            _ => {
                let subject = subject_of(call, chat);
                last = Some((call.id.message, subject.clone()));
                subject
            }
        };
        let is_owners = matches!(role, Role::Owner { .. });
        Self {
            role,
            since,
            calls: Calls::restore(rows, is_owners, cached_subject_of, now),
            peer_claims: PeerClaims::default(),
            scheduler: Scheduler::new(repeat.map(|interval| interval.min(BUNDLE_INTERVAL))),
            sent: SentUpdates::default(),
            rounds: repeat.map(Rounds::new),
            tick_at: None,
            is_woken: false,
        }
    }

    /// Opens the calls of a public message.
    pub(super) fn handle_thread(&mut self, thread: &Thread, cx: &mut Context<'_>) {
        let Thread { message, annotation, .. } = thread;
        let view = cx.view();
        let recipients = Recipients::new(&self.role, view);
        let mut called = recipients.called_by_thread(thread);
        let mut subject = Subject::Chat;
        if let Some(report) = view.chat.rooms().report(message, annotation) {
            called.extend(fallback_for(message, &report, &recipients, view));
            called.extend(self.awaiting_resolution(message, &report, &recipients, view));
            subject = Subject::Alerts(Arc::new(report));
        }
        let people = recipients.people;
        for (person, recipient) in people {
            // A message from the history does not call an account that was added after it.
            let predates_account = message.earlier && recipient.created.is_some_and(|at| message.sent_at < at);
            if called.contains(&person) && !predates_account {
                let call = Call::public(message.clone(), annotation.clone(), person, recipient.name);
                self.add(call, subject.clone(), cx);
            }
        }
        // The message may be a reply to somebody who should have been paged.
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

    /// Closes the calls that were paged or read at another member.
    pub(super) fn handle_closed(&mut self, ids: &[CallId], cx: &Context<'_>) {
        // A receipt says that somebody was paged about an outage. A list that has calls and then receipts reports a
        // page that has just gone out. The old receipts that a peer sends on contact come in a list of their own.
        if let Some(receipt) = ids.iter().find(|id| id.is_receipt())
            && !ids[0].is_receipt()
        {
            self.scheduler.handle_bundled(receipt.person, cx.now.instant);
        }
        for &id in ids {
            self.calls.skip(id, "it was paged or read at another member", cx.now.wall);
        }
    }

    /// Takes the outcome of a run, and returns the calls that it has closed.
    pub(super) fn handle_paged(&mut self, id: CallId, has_succeeded: bool, cx: &Context<'_>) -> Vec<CallId> {
        self.is_woken = true;
        if !has_succeeded {
            self.scheduler.handle_failure(id, &mut self.calls, cx.now.instant);
            return Vec::new();
        }
        let closed = self.scheduler.handle_success(id, &mut self.calls);
        for &id in &closed {
            self.calls.close(id, cx.now.wall);
        }
        closed
    }

    /// Does what is due. Returns this pager's claims, if it is time to announce them.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Option<Claims> {
        let is_tick = self.advance_timer(cx);
        if is_tick {
            self.open_rounds(cx);
        }
        let announces = is_tick && self.since.is_some() && !self.calls.open.is_empty();
        if is_tick || self.is_woken {
            self.is_woken = false;
            drop_obsolete(&mut self.calls, cx.chat, cx.now);
            drop_twins(&mut self.calls, &self.scheduler, cx.chat, cx.now);
            let given_up = self.calls.expire(|open, calls| awaits_taker(open, calls, cx.view()), cx.now.wall);
            if given_up > 0 {
                self.report_loss(cx.outbox);
            }
            if self.may_run(cx) {
                let pages = self.begin_runs(cx.view(), cx.now.instant);
                // The driver gets a call's row before its page.
                self.calls.flush(cx.outbox);
                cx.outbox.extend(pages);
            }
        }
        self.calls.flush(cx.outbox);
        if announces { Some(Claims::new(&self.calls, self.scheduler.running())) } else { None }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.tick_at
    }

    /// Returns true if the page with this receipt has gone out. A phone may ring before the command has ended.
    pub(super) fn has_sent(&self, receipt: CallId) -> bool {
        self.calls.is_closed(receipt) || self.scheduler.is_sending(receipt)
    }

    /// Tells the driver that calls were given up or may have gone unseen, if this pager has a command.
    pub(super) fn report_loss(&self, outbox: &mut Outbox) {
        if self.since.is_some() {
            let action =
                if self.calls.is_owners { ChatAction::OwnCall(OwnCall::Missed) } else { ChatAction::CallsMissed };
            outbox.push_back(Output::App(action));
        }
    }

    fn add(&mut self, mut call: Call, subject: Subject, cx: &mut Context<'_>) {
        // The call may come from a pager that has not heard of the retraction yet.
        call.erase(cx.chat);
        let id = call.id.message;
        let to = call.to.clone();
        let has_room = self.calls.add(call, subject, cx.now);
        if !has_room {
            info!(target: LOG_TARGET, to = to.as_str(), call = %id, reason = "too many calls are open", "a page is given up");
            self.report_loss(cx.outbox);
        }
        // The owner's calls are due at once.
        if self.calls.is_owners {
            self.is_woken = true;
        }
    }

    /// Returns those who may have been paged about an outage that a message ends. They hear of that unmentioned.
    fn awaiting_resolution(
        &self,
        message: &Message,
        report: &Report,
        recipients: &Recipients<'_>,
        view: View<'_>,
    ) -> Vec<Person> {
        let mut people = Vec::new();
        for &person in recipients.people.keys() {
            let filter = self.news_filter(person, recipients, view);
            if report.alerts.iter().any(|alert| filter.may_await_resolution(alert, message)) {
                people.push(person);
            }
        }
        people
    }

    /// Starts, stops or advances the timer. Returns true if it is time for a tick.
    fn advance_timer(&mut self, cx: &Context<'_>) -> bool {
        let now = cx.now.instant;
        let is_idle = self.calls.open.is_empty() && self.rounds.as_ref().is_none_or(|rounds| rounds.is_idle(cx.view()));
        if is_idle {
            self.tick_at = None;
            return false;
        }
        // A pager that was idle ticks at once.
        let tick_at = self.tick_at.unwrap_or(now);
        if now < tick_at {
            return false;
        }
        // A very late tick means that the process was suspended. It must first hear what the others have
        // paged meanwhile.
        let was_suspended = tick_at + SETTLING_TIME < now;
        if was_suspended && !self.calls.is_owners {
            for open in self.calls.open.values_mut() {
                open.due = open.due.max(now + SETTLING_TIME);
            }
        }
        self.tick_at = Some(now + TICK);
        true
    }

    fn open_rounds(&mut self, cx: &Context<'_>) {
        // A table of alerts that is still being built lacks acknowledgements and resolutions.
        if let Some(rounds) = &mut self.rounds
            && cx.group.is_member()
            && cx.board.is_current(cx.group)
        {
            rounds.open(&mut self.calls, &self.role, cx.view(), cx.now);
        }
    }

    fn may_run(&self, cx: &Context<'_>) -> bool {
        if self.since.is_none() {
            return false;
        }
        // The owner's stored calls are due at once, and may have been retracted while the member was away. So they wait
        // until it has rejoined, and has the gossiped facts, among which are the retractions.
        !self.calls.is_owners || (cx.group.is_member() && has_facts(cx.chat, cx.group))
    }

    /// Starts every run that the scheduler allows, and returns the outputs for them.
    fn begin_runs(&mut self, view: View<'_>, now: Instant) -> Vec<Output> {
        self.peer_claims.forget_silent(now);
        let me = view.group.me().id;
        let guests = view.chat.guests();
        let role = self.role.clone();
        // Only pages about alerts need the index of names.
        let recipients = LazyCell::new(|| Recipients::new(&role, view));
        let mut outputs = Vec::new();
        while let Some(ids) = self.scheduler.next(&self.calls, &self.peer_claims, me, now) {
            let first = &self.calls.open[&ids[0]].call;
            let page = if first.is_alert() {
                self.compose_alerts(&ids, &recipients, view)
            } else {
                Some(Page { call: first.clone(), closes: ids })
            };
            // Calls with nothing left to say have been closed, so the scheduler does not return them again.
            let Some(Page { mut call, closes }) = page else { continue };
            let is_overtaken = self.scheduler.begin(&self.calls.open[&call.id], closes, now);
            call.details.is_late = is_overtaken && !call.id.is_derived();
            call.details.is_for_owner = self.calls.is_owners;
            // An account that cannot sign in gets no text. After a restore, it may be one that had been removed.
            if !self.calls.is_owners && guests.get(guests.current(call.id.person)).is_none() {
                call.redact();
            }
            outputs.push(Output::App(ChatAction::Page(call.into())));
        }
        outputs
    }

    /// Returns one page for a person's calls about alerts, unless none has anything left to say. Such calls are closed.
    fn compose_alerts(&mut self, ids: &[CallId], recipients: &Recipients<'_>, view: View<'_>) -> Option<Page> {
        let person = view.chat.guests().current(ids[0].person);
        let filter = self.news_filter(person, recipients, view);
        let mut items = Vec::new();
        let mut included = Vec::new();
        let mut needless = Vec::new();
        for id in ids {
            let open = &self.calls.open[id];
            let news = filter.items(open);
            if news.is_empty() {
                needless.push(*id);
            } else {
                included.push(open);
                items.extend(news);
            }
        }

        let mut page = None;
        if !included.is_empty() {
            // The page's own calls come first, which is how other pagers recognise the report of a page.
            let mut closes: Vec<_> = included.iter().map(|open| open.call.id).collect();
            let also_closed = items.iter().flat_map(|item| &item.closes);
            let further: BTreeSet<_> = also_closed.filter(|id| !closes.contains(id)).collect();
            closes.extend(further);
            // A missed outage has its end from the board. If the board takes that back, the reminders must go on.
            let updates = items.iter().filter(|item| !item.alert.was_missed).map(|item| item.update).collect();
            page = Some(Page { call: page::assemble(&included, items, view), closes });
            self.sent.record(person, updates);
        }
        for id in needless {
            self.calls.skip(id, "its alerts are taken, over or already paged", view.now);
        }
        page
    }

    fn news_filter<'a>(&'a self, person: Person, recipients: &'a Recipients<'a>, view: View<'a>) -> NewsFilter<'a> {
        NewsFilter { person, recipients, calls: &self.calls, sent: &self.sent, rounds: self.rounds.as_ref(), view }
    }
}

/// Returns the fallback account, if a message has an alert whose mentions match nobody. It also warns of such an alert.
fn fallback_for(message: &Message, report: &Report, recipients: &Recipients<'_>, view: View<'_>) -> Option<Person> {
    let misaddressed: Vec<_> =
        report.alerts.iter().filter(|alert| recipients.is_misaddressed(&alert.description.calls)).collect();
    if misaddressed.is_empty() {
        return None;
    }
    let is_taken = |alert: &Reported| view.table.find(&alert.identities[0]).is_some_and(|row| row.is_taken(view.chat));
    // Only a live message warns, and only about an alert that still needs somebody.
    if !message.earlier
        && let Some(alert) = misaddressed.iter().find(|alert| alert.is_open() && !is_taken(alert))
    {
        let names = Vec::from_iter(alert.description.calls.names(&Audience::default())).join(", ");
        let headline = escape(&alert.description.headline);
        warn!(target: LOG_TARGET, "an alert calls only {}, and nobody has such a name: {headline}", escape(&names));
    }
    recipients.fallback
}

/// Parses a call's message to see whether it reports alerts. A private call has no message.
fn subject_of(call: &Call, chat: &Chat) -> Subject {
    let Some((message, annotation)) = call.message() else { return Subject::Chat };
    match chat.rooms().report(&message, &annotation) {
        Some(report) => Subject::Alerts(Arc::new(report)),
        None => Subject::Chat,
    }
}
