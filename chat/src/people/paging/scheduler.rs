//! Decides for which calls a pager runs its command next, and draws the conclusions from each success or failure.
//!
//! The calls whose pages are due are sorted into [queues](super::queue): two for each person, one for alerts and one
//! for people's calls. People's queues go first, and otherwise the queue that was served longest ago. So if 100 alerts
//! wait for Ana and one for Ben, his goes out after her first at the latest, and a colleague's `@ana look` waits for
//! none of them.
//!
//! A failure pauses its queue. The cause is either the push service, or one text that it refuses. If one call fails
//! while another of the same queue gets through, the text is to blame, and its call is *quarantined*: it is retried on
//! its own, and the queue moves on. With `--notify-repeat`, a person's alerts go out together as a bundle. A failed
//! bundle does not show which text is to blame, so the queue then splits, and sends one topic (roughly, one alert) at a
//! time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use overlay::PeerId;

use super::calls::{CALL_LIFETIME, Calls};
use super::claims::PeerClaims;
use super::open_call::{OpenCall, Subject};
use super::queue::{Policy, Queue, QueueId, back_off, has_failing_call, has_urgent_call, is_starved};
use crate::call::CallId;
use crate::id::Person;

/// How long an unfinished run holds up all others of its kind: alerts, or people's calls. This bounds the runs at once.
const HEAD_START: Duration = Duration::from_secs(1);

/// The queues and the unfinished runs of one paging command.
#[derive(Clone, Debug)]
pub(super) struct Scheduler {
    queues: BTreeMap<QueueId, Queue>,
    /// The unfinished runs, each by the id of its first call.
    running: BTreeMap<CallId, Run>,
    /// The least time between a person's pages about alerts, if those are bundled.
    bundle_interval: Option<Duration>,
}

#[derive(Clone, Debug)]
struct Run {
    began: Instant,
    /// A copy of its first call as it was at the start. The call itself may be closed or retracted meanwhile.
    first: OpenCall,
    /// Its calls, and the repeats and receipts that its success closes too.
    closes: Vec<CallId>,
    /// True if it was started to find out whether the service or a text is to blame for its queue's failures.
    is_probe: bool,
}

impl Scheduler {
    pub(super) fn new(bundle_interval: Option<Duration>) -> Self {
        Self { queues: BTreeMap::new(), running: BTreeMap::new(), bundle_interval }
    }

    /// Returns the calls for the next run, the oldest first, if it is time for one. The list is never empty.
    pub(super) fn next(&self, calls: &Calls, claims: &PeerClaims, me: PeerId, now: Instant) -> Option<Vec<CallId>> {
        let mut due = due_calls(calls, now);
        for (id, waiting) in &mut due {
            self.keep_own_share(*id, waiting, claims, me, now);
        }
        // The service may be limiting the rate. The few pages that it admits should then be people's calls.
        let is_urgent_call_failing =
            due.values().any(|waiting| has_failing_call(waiting) && has_urgent_call(waiting, now));

        let running = self.running();
        let mut queues = Vec::from_iter(due);
        // Queues take turns, so that a storm for one person does not delay the others.
        queues.sort_by_key(|(id, _)| (id.is_alert, self.queue(*id).served_at));
        for (id, mut waiting) in queues {
            waiting.retain(|open| !running.contains(&open.call.id));
            let defers_retries = id.is_alert && is_urgent_call_failing;
            let policy = Policy { bundle_interval: self.bundle_interval_of(id), defers_retries };
            let chosen = choose_in_queue(self.queue(id), waiting, policy, now);
            if let Some(first) = chosen.first()
                && !self.is_held_up(first, calls.is_owners, now)
            {
                return Some(chosen.iter().map(|open| open.call.id).collect());
            }
        }
        None
    }

    /// Notes the start of a run. Returns true if it is late, because a newer call of its queue was paged before it.
    pub(super) fn begin(&mut self, first: &OpenCall, closes: Vec<CallId>, now: Instant) -> bool {
        // Forgetting the queues that have long been idle bounds their number.
        self.queues.retain(|_, queue| {
            let last_used = queue.served_at.max(queue.bundled_at);
            last_used.is_some_and(|at| now < at + CALL_LIFETIME)
        });
        let queue = self.queues.entry(QueueId::of(&first.call)).or_default();
        queue.served_at = Some(now);
        // Retries are not logged, since there can be hundreds.
        if first.failures == 0 {
            first.log("a page begins", None);
        }
        let is_probe = queue.wants_probe;
        queue.wants_probe = false;
        self.running.insert(first.call.id, Run { began: now, first: first.clone(), closes, is_probe });
        queue.newest_paged.is_some_and(|newest| first.position() < newest)
    }

    /// Ends a run that has succeeded, and returns the ids that the caller must close.
    pub(super) fn handle_success(&mut self, id: CallId, calls: &mut Calls) -> Vec<CallId> {
        let Some(run) = self.running.remove(&id) else { return vec![id] };
        run.first.log("a page is delivered", None);
        for bundled in run.open_calls(calls) {
            if bundled.call.id != id {
                bundled.log("a page is delivered in a bundle", None);
            }
        }
        let queue_id = QueueId::of(&run.first.call);
        let sends_bundles = self.bundle_interval_of(queue_id).is_some();
        let queue = self.queues.entry(queue_id).or_default();
        queue.newest_paged = queue.newest_paged.max(Some(run.first.position()));
        queue.bundled_at = Some(run.began);
        queue.failed_at = None;

        // The service works, so the calls that have failed on their own were refused for their texts.
        let mut has_failing_calls = false;
        let mut has_found_culprit = false;
        for open in calls.open.values_mut() {
            if !open.is_failing() || QueueId::of(&open.call) != queue_id || run.closes.contains(&open.call.id) {
                continue;
            }
            has_failing_calls = true;
            // Without bundles, calls go out in order. A newer call has not been overtaken, and simply comes next.
            let is_overtaken = sends_bundles || open.position() < run.first.position();
            if open.solo_failures > 0 && is_overtaken {
                open.is_quarantined = true;
                has_found_culprit = true;
            }
        }
        // If calls have failed only together, the search for the refused text goes on with the next topic.
        let was_searching = run.is_probe || queue.is_splitting;
        queue.is_splitting = sends_bundles && was_searching && has_failing_calls && !has_found_culprit;

        if sends_bundles {
            release_delivered_topics(&run, calls);
        }
        run.closes
    }

    /// Ends a run that has failed. Its calls stay open.
    pub(super) fn handle_failure(&mut self, id: CallId, calls: &mut Calls, now: Instant) {
        let Some(run) = self.running.remove(&id) else { return };
        // Whatever is wrong is likely to fail the other calls too, and perhaps slowly. So the other pagers go first.
        for open in calls.open.values_mut() {
            open.is_yielded = true;
        }
        let queue_id = QueueId::of(&run.first.call);
        let queue = self.queues.entry(queue_id).or_default();
        let has_one_topic = run.open_calls(calls).all(|open| open.topic() == run.first.topic());
        // A queue splits only after a success, so the service works, and a topic that fails alone is to blame.
        let is_text_refused = has_one_topic && (queue.is_splitting || run.first.is_quarantined);
        queue.is_splitting = false;

        for id in &run.closes {
            let Some(open) = calls.open.get_mut(id) else { continue };
            if open.failures == 0 {
                open.log("a page has failed, and will be tried again", None);
            }
            open.failures += 1;
            if has_one_topic {
                open.solo_failures += 1;
            }
            if is_text_refused {
                open.is_quarantined = true;
                open.due = now + back_off(open.failures);
            }
        }

        // A refused text backs off alone. Any other failure pauses the whole queue.
        if !is_text_refused {
            queue.failed_at = Some(now);
            // A probe is worth trying after a repeated failure, if there is another call to try.
            let waiting =
                calls.select(|open| QueueId::of(&open.call) == queue_id && open.due <= now && !open.is_quarantined);
            let has_failed_before = run.first.failures > 0;
            queue.wants_probe = !run.is_probe && has_failed_before && waiting.len() > 1;
        }
    }

    /// Notes that another pager has just sent somebody a page about alerts, so that their next bundle waits.
    pub(super) fn handle_bundled(&mut self, person: Person, now: Instant) {
        let queue = self.queues.entry(QueueId { person, is_alert: true }).or_default();
        queue.bundled_at = Some(now);
    }

    /// Returns true if a run is under way whose success would close this call or receipt.
    pub(super) fn is_sending(&self, id: CallId) -> bool {
        self.running.values().any(|run| run.closes.contains(&id))
    }

    /// Returns the calls of all unfinished runs, without the receipts.
    pub(super) fn running(&self) -> BTreeSet<CallId> {
        let ids = self.running.values().flat_map(|run| &run.closes);
        ids.copied().filter(|id| !id.is_receipt()).collect()
    }

    /// Removes from a queue's due calls those that another pager will send.
    fn keep_own_share(&self, id: QueueId, waiting: &mut Vec<&OpenCall>, claims: &PeerClaims, me: PeerId, now: Instant) {
        let Some(interval) = self.bundle_interval_of(id) else {
            waiting.retain(|open| claims.may_send(me, open));
            return;
        };
        if !claims.may_send_bundle(me, waiting) {
            // Another pager sends this person's bundles. This one steps in only for calls that those keep leaving out.
            waiting.retain(|open| claims.may_send(me, open) && is_starved(open, interval, now));
        }
    }

    /// Returns true if a call must wait for a run that is under way.
    fn is_held_up(&self, open: &OpenCall, is_owners: bool, now: Instant) -> bool {
        let id = QueueId::of(&open.call);
        let sends_bundles = self.bundle_interval_of(id).is_some();
        for run in self.running.values() {
            let run_queue = QueueId::of(&run.first.call);
            if run_queue.is_alert == id.is_alert && now < run.began + HEAD_START {
                return true;
            }
            // A queue has one run at a time, which keeps its pages in order. But the command of the person who runs the
            // member may keep a dialogue open, so there only bundles and pages that depend on each other wait
            // for its end.
            if run_queue == id && (!is_owners || sends_bundles || depends_on(open, &run.first)) {
                return true;
            }
        }
        false
    }

    /// Returns the least time between a queue's bundles, or `None` if it sends each call as a page of its own.
    fn bundle_interval_of(&self, id: QueueId) -> Option<Duration> {
        if id.is_alert { self.bundle_interval } else { None }
    }

    fn queue(&self, id: QueueId) -> Queue {
        self.queues.get(&id).copied().unwrap_or_default()
    }
}

impl Run {
    /// Returns those of its calls that are still open.
    fn open_calls<'a>(&'a self, calls: &'a Calls) -> impl Iterator<Item = &'a OpenCall> {
        self.closes.iter().filter_map(|id| calls.open.get(id))
    }
}

/// Sorts the calls that are due into their queues.
fn due_calls(calls: &Calls, now: Instant) -> BTreeMap<QueueId, Vec<&OpenCall>> {
    let mut refused_topics = BTreeSet::new();
    for open in calls.open.values() {
        if open.is_quarantined {
            refused_topics.insert((open.call.id.person, open.topic()));
        }
    }
    let mut due = BTreeMap::<_, Vec<_>>::new();
    for open in calls.open.values() {
        if now < open.due {
            continue;
        }
        // The repeats of a refused alert would make each bundle fail, and its quarantined call says the same anyway.
        let is_regular_repeat = open.call.id.is_derived() && !open.is_quarantined;
        if is_regular_repeat && refused_topics.contains(&(open.call.id.person, open.topic())) {
            continue;
        }
        due.entry(QueueId::of(&open.call)).or_default().push(open);
    }
    due
}

/// Picks among the calls that wait in one queue. The quarantined ones get a turn only if the others leave it free.
fn choose_in_queue(queue: Queue, mut waiting: Vec<&OpenCall>, policy: Policy, now: Instant) -> Vec<&OpenCall> {
    waiting.sort_by_key(|open| open.position());
    let (quarantined, regular): (Vec<_>, Vec<_>) = waiting.into_iter().partition(|open| open.is_quarantined);
    let is_failing = has_failing_call(&regular);
    let chosen = queue.choose(regular, policy, now);
    // While even the regular calls fail, there is no point in trying a text that is refused.
    if !chosen.is_empty() || is_failing {
        return chosen;
    }
    queue.choose(quarantined, policy, now)
}

/// Ends the quarantine of the topics in a successful run. Their texts were not to blame, so their alerts must
/// repeat again.
fn release_delivered_topics(run: &Run, calls: &mut Calls) {
    let queue_id = QueueId::of(&run.first.call);
    let delivered: BTreeSet<_> = run.open_calls(calls).map(OpenCall::topic).collect();
    for open in calls.open.values_mut() {
        if QueueId::of(&open.call) == queue_id && delivered.contains(&open.topic()) {
            open.is_quarantined = false;
            open.solo_failures = 0;
        }
    }
}

/// Returns true if a call corrects another, or may give a later state of one of its alerts.
fn depends_on(later: &OpenCall, earlier: &OpenCall) -> bool {
    let is_correction = later.call.annotation().replaces.contains(&earlier.call.id.message);
    is_correction || !alert_scopes(later).is_disjoint(&alert_scopes(earlier))
}

/// Returns the scopes of the alerts in a call's message. Only messages that share a scope can be about the same alert.
fn alert_scopes(open: &OpenCall) -> BTreeSet<u64> {
    let Subject::Alerts(report) = &open.subject else { return BTreeSet::new() };
    let identities = report.alerts.iter().flat_map(|alert| &alert.identities);
    identities.map(|identity| identity.scope).collect()
}
