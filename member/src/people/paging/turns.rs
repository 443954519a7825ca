//! Decides which calls a pager runs next.
//!
//! Each person has two ordered queues: one for people's calls, and one for alerts. A failure pauses its whole queue. If the
//! oldest call then fails again, another is tried as a *probe*, which tells a broken service from a text that it refuses.
//! Such a text is set aside. If it is somewhere in a bundle, the alerts go out singly until it is found.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::Person;
use group::Timestamp;
use history::MessageId;
use overlay::PeerId;

use super::calls::{CALL_LIFETIME, Calls, Open, Subject};
use super::claims::Rivals;
use crate::call::{Call, CallId};

/// How long a run holds up all others of its kind. This bounds the runs at once.
const HEAD_START: Duration = Duration::from_secs(1);

/// The pause after an alert's first failure. Each further one is five times as long, up to the limit.
const FIRST_PAUSE: Duration = Duration::from_secs(2);
const MAX_PAUSE: Duration = Duration::from_secs(60);

/// A person's call is retried at this interval during its first minute. ntfy's default limit admits one page as often.
const URGENT_PAUSE: Duration = Duration::from_secs(5);
const URGENT_FOR: Duration = Duration::from_secs(60);

/// The longest that failed alerts wait for such calls. Those to somebody without an address would never stop failing.
const MAX_DEFERRAL: Duration = Duration::from_secs(120);

#[derive(Clone, Debug, Default)]
pub(super) struct Turns {
    queues: BTreeMap<QueueId, Queue>,
    running: BTreeMap<CallId, Run>,
    /// The least time between a person's pages about alerts, if those are bundled.
    pace: Option<Duration>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct QueueId {
    person: Person,
    is_alert: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Queue {
    /// When its latest run began. Queues take turns, so that a storm for one person does not delay the others.
    served_at: Option<Instant>,
    failed_at: Option<Instant>,
    wants_probe: bool,
    /// True while a refused bundle is searched for the text that is to blame.
    is_splitting: bool,
    /// When its latest bundle went out, from any pager.
    bundled_at: Option<Instant>,
    /// The position of the latest call that was paged.
    latest: Option<(Timestamp, MessageId)>,
}

#[derive(Clone, Debug)]
struct Run {
    began: Instant,
    /// The first of its calls, which may be retracted meanwhile.
    first: Open,
    /// Its calls, and whatever else its success closes.
    closes: Vec<CallId>,
    is_probe: bool,
}

impl Turns {
    pub(super) fn new(pace: Option<Duration>) -> Self {
        Self { pace, ..Self::default() }
    }

    /// Returns the calls for the next run, in order, if it is time for one.
    pub(super) fn next(&self, calls: &Calls, rivals: &Rivals, me: PeerId, now: Instant) -> Option<Vec<CallId>> {
        let running = self.running();
        let mut due = BTreeMap::<_, Vec<_>>::new();
        // The repeats of a refused text would spoil each bundle, and its own retries say the same.
        let topic = |open: &Open| (open.call.id.person, open.topic());
        let refused: BTreeSet<_> = calls.open.values().filter(|open| open.is_aside).map(topic).collect();
        let spoils = |open: &Open| open.call.id.is_derived() && !open.is_aside && refused.contains(&topic(open));
        for open in calls.open.values().filter(|open| open.due <= now && !spoils(open)) {
            due.entry(QueueId::of(&open.call)).or_default().push(open);
        }
        for (id, queue) in &mut due {
            let pace = self.pace.filter(|_| id.is_alert);
            if pace.is_none() || !rivals.leave_bundle_to(me, queue) {
                queue.retain(|open| {
                    rivals.leave_to(me, open) && pace.is_none_or(|pace| is_passed_over(open, pace, now))
                });
            }
        }
        let defers_alerts = due.values().any(|queue| has_failed(queue) && is_urgent(queue, now));
        let mut queues = Vec::from_iter(due);
        queues.sort_by_key(|(id, _)| (id.is_alert, self.queue(*id).served_at));
        queues.into_iter().find_map(|(id, mut waiting)| {
            waiting.retain(|open| !running.contains(&open.call.id));
            waiting.sort_by_key(|open| open.order());
            let (aside, regular): (Vec<_>, Vec<_>) = waiting.into_iter().partition(|open| open.is_aside);
            let is_failing = has_failed(&regular);
            let mut chosen = self.choose(id, regular, defers_alerts, now);
            if chosen.is_empty() && !is_failing {
                chosen = self.choose(id, aside, defers_alerts, now);
            }
            let is_free = !self.is_held_up(chosen.first()?, calls.is_owners, now);
            is_free.then(|| chosen.iter().map(|open| open.call.id).collect())
        })
    }

    /// Notes the start of a run. Returns true if a later call has overtaken it.
    pub(super) fn begin(&mut self, first: &Open, closes: Vec<CallId>, now: Instant) -> bool {
        self.queues.retain(|_, queue| queue.served_at.max(queue.bundled_at).is_some_and(|at| now < at + CALL_LIFETIME));
        let queue = self.queues.entry(QueueId::of(&first.call)).or_default();
        queue.served_at = Some(now);
        if first.failures == 0 {
            first.log("a page begins", None);
        }
        let is_probe = std::mem::take(&mut queue.wants_probe);
        self.running.insert(first.call.id, Run { began: now, first: first.clone(), closes, is_probe });
        Some(first.order()) < queue.latest
    }

    /// Ends a run that has succeeded, and returns what it closes.
    pub(super) fn handle_success(&mut self, id: CallId, calls: &mut Calls) -> Vec<CallId> {
        let Some(run) = self.running.remove(&id) else { return vec![id] };
        run.first.log("a page is delivered", None);
        for bundled in run.closes.iter().filter(|other| **other != id).filter_map(|other| calls.open.get(other)) {
            bundled.log("a page is delivered in a bundle", None);
        }
        let queue_id = QueueId::of(&run.first.call);
        let queue = self.queues.entry(queue_id).or_default();
        queue.latest = queue.latest.max(Some(run.first.order()));
        queue.bundled_at = Some(run.began);
        queue.failed_at = None;
        let is_bundled = queue_id.is_alert && self.pace.is_some();
        let mut failed: Vec<_> = calls.open.values_mut().filter(|open| open.failures > 0 && !open.is_aside).collect();
        failed.retain(|open| QueueId::of(&open.call) == queue_id && !run.closes.contains(&open.call.id));
        for open in &mut failed {
            open.is_aside = open.own_failures > 0 && (is_bundled || open.order() < run.first.order());
        }
        let is_unexplained = !failed.is_empty() && failed.iter().all(|open| !open.is_aside);
        queue.is_splitting = is_bundled && (run.is_probe || queue.is_splitting) && is_unexplained;
        // A text that has got through was not to blame, so its alert must repeat again.
        let sent: BTreeSet<_> = run.closes.iter().filter_map(|id| calls.open.get(id)).map(Open::topic).collect();
        for open in calls.open.values_mut().filter(|open| is_bundled && QueueId::of(&open.call) == queue_id) {
            if sent.contains(&open.topic()) {
                open.is_aside = false;
                open.own_failures = 0;
            }
        }
        run.closes
    }

    pub(super) fn handle_failure(&mut self, id: CallId, calls: &mut Calls, now: Instant) {
        let Some(run) = self.running.remove(&id) else { return };
        // Whatever is wrong is likely to fail the other calls too, and perhaps slowly.
        calls.open.values_mut().for_each(|open| open.is_yielded = true);
        let queue_id = QueueId::of(&run.first.call);
        let queue = self.queues.entry(queue_id).or_default();
        let is_refused = std::mem::take(&mut queue.is_splitting) || run.first.is_aside;
        let is_alone =
            run.closes.iter().filter_map(|id| calls.open.get(id)).all(|open| open.topic() == run.first.topic());
        for id in &run.closes {
            let Some(open) = calls.open.get_mut(id) else { continue };
            if open.failures == 0 {
                open.log("a page has failed, and will be tried again", None);
            }
            open.failures += 1;
            open.own_failures += u32::from(is_alone);
            if is_refused && is_alone {
                open.is_aside = true;
                open.due = now + back_off(open.failures);
            }
        }
        if !(is_refused && is_alone) {
            let waiting = calls.select(|open| QueueId::of(&open.call) == queue_id && open.due <= now && !open.is_aside);
            queue.failed_at = Some(now);
            queue.wants_probe = !run.is_probe && run.first.failures > 0 && waiting.len() > 1;
        }
    }

    /// Notes that another pager has just sent somebody a bundle.
    pub(super) fn handle_bundled(&mut self, person: Person, now: Instant) {
        self.queues.entry(QueueId { person, is_alert: true }).or_default().bundled_at = Some(now);
    }

    /// Returns true if a run is under way whose success would close this call or receipt.
    pub(super) fn is_sending(&self, id: CallId) -> bool {
        self.running.values().any(|run| run.closes.contains(&id))
    }

    pub(super) fn running(&self) -> BTreeSet<CallId> {
        self.running.values().flat_map(|run| &run.closes).copied().filter(|id| !id.is_receipt()).collect()
    }

    /// Picks among the calls that wait in one queue.
    fn choose<'a>(&self, id: QueueId, mut waiting: Vec<&'a Open>, defers_alerts: bool, now: Instant) -> Vec<&'a Open> {
        let queue = self.queue(id);
        let pace = self.pace.filter(|_| id.is_alert);
        let mut is_single = queue.is_splitting && has_failed(&waiting) || waiting.iter().any(|open| open.is_aside);
        let is_early = |(at, pace)| now < at + pace && !waiting.iter().any(|open| is_passed_over(open, pace, now));
        if !is_single && queue.bundled_at.zip(pace).is_some_and(is_early) {
            return Vec::new();
        }
        if let Some(failed_at) = queue.failed_at.filter(|_| has_failed(&waiting)) {
            let is_deferred = id.is_alert && defers_alerts && now < failed_at + MAX_DEFERRAL;
            let has_news = waiting.iter().any(|open| open.due > failed_at);
            // A probe that comes later says nothing about the text: the service may have recovered.
            let is_probe = queue.wants_probe && now < failed_at + URGENT_PAUSE;
            if is_deferred || !is_probe && !has_news && now < failed_at + pause(&waiting, now) {
                return Vec::new();
            }
            if is_probe {
                waiting.sort_by_key(|open| open.own_failures);
                is_single = true;
            }
        }
        if pace.is_none() {
            waiting.truncate(1);
        } else if let Some(topic) = waiting.first().map(|open| open.topic()).filter(|_| is_single) {
            waiting.retain(|open| open.topic() == topic);
            waiting.sort_by_key(|open| open.order());
        }
        waiting
    }

    fn is_held_up(&self, open: &Open, is_owners: bool, now: Instant) -> bool {
        let id = QueueId::of(&open.call);
        self.running.values().filter(|run| run.first.call.is_alert() == id.is_alert).any(|run| {
            // The owner's command may keep a dialogue open, so only pages that depend on each other wait for its end.
            let keeps_order = !is_owners || id.is_alert && self.pace.is_some() || follows(open, &run.first);
            now < run.began + HEAD_START || run.first.call.id.person == id.person && keeps_order
        })
    }

    fn queue(&self, id: QueueId) -> Queue {
        self.queues.get(&id).copied().unwrap_or_default()
    }
}

impl QueueId {
    fn of(call: &Call) -> Self {
        Self { person: call.id.person, is_alert: call.is_alert() }
    }
}

fn has_failed(queue: &[&Open]) -> bool {
    queue.iter().any(|open| open.failures > 0 && !open.is_aside)
}

/// Returns true for a call that several bundles have left out, because the pager that sends them does not have it.
fn is_passed_over(open: &Open, pace: Duration, now: Instant) -> bool {
    open.failures == 0 && open.due + MAX_PAUSE + 2 * pace < now
}

fn is_urgent(queue: &[&Open], now: Instant) -> bool {
    queue.iter().any(|open| !open.call.is_alert() && !open.is_aside && now < open.due + URGENT_FOR)
}

/// Returns how long a queue pauses after a failure.
fn pause(queue: &[&Open], now: Instant) -> Duration {
    let usual = back_off(queue.iter().map(|open| open.failures).max().unwrap_or_default());
    let has_untried = queue.iter().any(|open| open.own_failures == 0);
    if has_untried || is_urgent(queue, now) { usual.min(URGENT_PAUSE) } else { usual }
}

fn back_off(failures: u32) -> Duration {
    election::Backoff { first: FIRST_PAUSE, factor: 5, most: MAX_PAUSE }.after(failures.max(1))
}

/// Returns true if a call corrects another, or may give a later state of one of its alerts.
fn follows(later: &Open, earlier: &Open) -> bool {
    let scopes = |open: &Open| match &open.subject {
        Subject::Alerts(report) => {
            report.alerts.iter().flat_map(|alert| &alert.identities).map(|it| it.scope).collect()
        }
        _ => BTreeSet::new(),
    };
    later.call.annotation().replaces.contains(&earlier.call.id.message) || !scopes(later).is_disjoint(&scopes(earlier))
}
