//! Runs the timers that end sessions, while this member leads.
//!
//! A session, which holds a lock or a key, ends unless it is renewed within its time to live (TTL). The replicated
//! keyspace reads no clock, so only the leader measures that time, and it logs only the timers that run out. Suppose
//! that host a leads, and that b holds a lock:
//!
//! 1. a logs `Watch` with its *fence*, the ballot under which it leads. That makes it the *watcher*: from this entry
//!    on, the keyspace ignores the timeouts of earlier leaders.
//! 2. b sends a renewal. a waits for a read barrier, which shows that no other leader had logged a `Watch` when the
//!    renewal arrived. Then it starts b's timer again, and answers.
//! 3. If b falls silent, its timer runs out and a logs `Timeout`, which ends the session.
//! 4. If a steps down in favour of c, it logs `Handover` with the time that is left on each timer. Without that, a lead
//!    that keeps moving would keep abandoned sessions alive. If a crashes instead, c starts all timers in full.
//!
//! The rule throughout is that **a session may end late, but never early.** b counts its TTL from the sending of its
//! renewal, so it stops working before any leader's timer runs out. See decision 28 in `docs/decisions`.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::MessageId;
use overlay::PeerId;

use super::absent;
use super::context::{Barrier, Context, REQUEST_TIMEOUT};
use super::renewals::{Message, Renewal, Renewals};
use crate::keyspace::{Command, Fence, Outcome, Query, SessionId, Timer};

/// A timer runs longer by one part in this many, which is 2 %, in case the holder's clock is slower than the leader's.
const DRIFT: u32 = 50;

/// The most renewals that wait for their barriers. Further ones are dropped, and their senders try again.
const MAX_RENEWALS: usize = 4_096;

/// The most timers in a `Handover`, so that at 40 bytes each they fit one entry. Those of live sessions sort first and
/// all fit. Any that are left out are the delays of ended sessions, which the successor runs in full. A *delay* is the
/// time for which an ended session still blocks its lock or keys, so that its holder's work can stop.
const MAX_HANDED_OVER: usize = 1_600;

/// A leader wakes every second, so one that has not looked at its timers for this long was suspended or out of office.
const OUTAGE: Duration = Duration::from_secs(2);

/// The timers of all sessions, and the renewals that wait for an answer.
#[derive(Clone, Debug, Default)]
pub(super) struct Timers {
    term: Option<Term>,
    /// The fence of this member's last `Watch` that took effect. The deadlines were kept under it.
    kept_under: Option<Fence>,
    deadlines: BTreeMap<Timer, Deadline>,
    /// The log index of the last change to the sessions that `deadlines` reflects, or `None` if they need a review.
    sessions_index: Option<u64>,
    /// No pending deadline is earlier than this, so most polls need not look at them.
    earliest: Option<Instant>,
    /// When this member was last able to renew sessions, unless it has lost its quorum since.
    served_at: Option<Instant>,
    /// The unanswered renewals by their sender and session.
    renewals: BTreeMap<(PeerId, SessionId), PendingRenewal>,
}

/// This member's time as the leader under one fence.
#[derive(Clone, Copy, Debug)]
struct Term {
    fence: Fence,
    phase: Phase,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// The `Watch` with this id is appended, but not yet applied.
    Starting(MessageId),
    /// The timers run. Only in this phase are renewals answered.
    Watching,
    /// The `Handover` with this id is appended, but not yet applied.
    Stopping(MessageId),
    /// The timers are handed over.
    Stopped,
}

#[derive(Clone, Copy, Debug)]
struct Deadline {
    at: Instant,
    /// True once its `Timeout` is appended. That entry cannot be taken back, so the session must not be renewed.
    has_fired: bool,
}

#[derive(Clone, Debug)]
struct PendingRenewal {
    renewal: Renewal,
    barrier: Barrier,
    /// When it is dropped if it is still unanswered.
    expires_at: Instant,
}

impl Timers {
    /// Takes a renewal from any member, which is answered once its barrier has passed.
    pub(super) fn handle_renewal(&mut self, from: PeerId, renewal: Renewal, cx: &mut Context) {
        if cx.group.believes_to_lead() && self.renewals.len() < MAX_RENEWALS {
            // A repetition must not replace the first, or a barrier that is slower than the repetitions would never
            // pass.
            self.renewals.entry((from, renewal.id)).or_insert_with(|| PendingRenewal {
                renewal,
                barrier: Barrier::Requested(cx.group.request_barrier(cx.now)),
                expires_at: cx.now.instant + REQUEST_TIMEOUT,
            });
            cx.note_work();
        }
    }

    /// Takes the outcome of an applied command, which matters only if it is this member's `Watch` or `Handover`.
    pub(super) fn handle_applied(&mut self, id: MessageId, outcome: Outcome, now: Instant) {
        let Some(term) = &mut self.term else { return };
        if term.phase == Phase::Stopping(id) {
            term.phase = Phase::Stopped;
        } else if term.phase == Phase::Starting(id)
            && let Outcome::Watching { previous, remainders } = outcome
        {
            term.phase = Phase::Watching;
            // Another watcher may have renewed sessions, so the deadlines here could be too early. If there was none in
            // between, they still hold.
            if self.kept_under != previous {
                let deadline = |left: Duration| Some(Deadline { at: now.checked_add(left)?, has_fired: false });
                self.deadlines =
                    remainders.into_iter().filter_map(|(timer, left)| Some((timer, deadline(left)?))).collect();
                // Otherwise `restart_after_outage` would discard what was handed over.
                self.served_at = Some(now);
            }
            self.kept_under = Some(term.fence);
            // An earlier `Timeout` has either taken effect or is ignored, so a timer that remains must fire again.
            self.deadlines.values_mut().for_each(|deadline| deadline.has_fired = false);
            self.sessions_index = None;
        }
    }

    /// Starts, runs or stops the timers as the lead comes and goes, and answers the renewals.
    pub(super) fn poll(&mut self, renewals: &mut Renewals, cx: &mut Context) {
        let fence = own_fence(cx);
        if self.served_at.is_some() && !cx.group.has_quorum() {
            self.served_at = None;
        }
        self.term = fence.and_then(|fence| self.advance(fence, cx));
        // A renewal after the `Handover` would outlast the remainder that the successor starts from.
        if self.term.is_some_and(|term| term.phase == Phase::Watching) {
            self.answer(renewals, cx);
        }
        self.renewals.retain(|_, pending| cx.now.instant < pending.expires_at);

        // The group holds a change of leader back for a moment, so that the `Handover` gets into the log first. There
        // is nothing to wait for if no timer runs, or once that entry is applied.
        let has_timers = cx.keyspace.timers().next().is_some();
        let must_hand_over = has_timers && self.term.is_some_and(|term| term.phase != Phase::Stopped);
        let has_changed = cx.group.delay_handover(must_hand_over, cx.now);
        if has_changed {
            cx.note_work();
        }
    }

    /// Logs what is due under this fence. Returns the term after that, or `None` until its `Watch` is appended.
    fn advance(&mut self, fence: Fence, cx: &mut Context) -> Option<Term> {
        // What was logged under another fence does not count for this one.
        let phase = self.term.filter(|term| term.fence == fence).map(|term| term.phase);
        let next = match phase {
            // If a handover is called off, another `Watch` clears the remainders, which renewals will make too short.
            None | Some(Phase::Stopped) if !cx.group.is_handing_over() => {
                cx.submit(|| Command::Watch(fence)).map(Phase::Starting)
            }
            Some(Phase::Watching) => {
                self.restart_after_outage(cx);
                self.follow_sessions(cx);
                self.fire(fence, cx);
                self.hand_over(fence, cx).map(Phase::Stopping)
            }
            _ => None,
        };
        next.or(phase).map(|phase| Term { fence, phase })
    }

    /// Gives every session its whole time again if nobody could renew it for a while, as a new leader would. Otherwise
    /// an outage would end sessions whose clients are alive. A later deadline is safe, because holders go by their own.
    fn restart_after_outage(&mut self, cx: &Context) {
        if !cx.group.has_quorum() {
            return;
        }
        let had_outage = self.served_at.is_none_or(|at| at + OUTAGE < cx.now.instant);
        self.served_at = Some(cx.now.instant);
        if had_outage {
            // `follow_sessions` starts the dropped timers anew.
            self.deadlines.retain(|_, deadline| deadline.has_fired);
            self.sessions_index = None;
        }
    }

    /// Starts each timer of the keyspace that has no deadline yet, and drops the deadlines of those that are gone.
    fn follow_sessions(&mut self, cx: &Context) {
        let index = Some(cx.keyspace.index_of(&Query::Sessions));
        if self.sessions_index != index {
            self.sessions_index = index;
            let known = std::mem::take(&mut self.deadlines);
            let deadline =
                |timer, length| known.get(&timer).copied().unwrap_or(Deadline::after(length, cx.now.instant));
            self.deadlines = cx.keyspace.timers().map(|(timer, length)| (timer, deadline(timer, length))).collect();
            // This makes `fire` look at all deadlines, and work out the earliest.
            self.earliest = Some(cx.now.instant);
        }
    }

    /// Appends a `Timeout` for each timer that has run out. One that cannot be appended stays due for the next poll.
    fn fire(&mut self, fence: Fence, cx: &mut Context) {
        if !self.earliest.is_some_and(|at| cx.is_due_or_wake(at)) {
            return;
        }
        for (timer, deadline) in &mut self.deadlines {
            if !deadline.has_fired && cx.is_due_or_wake(deadline.at) {
                let (Timer::Expire(id) | Timer::Lift(id)) = *timer;
                deadline.has_fired = absent::submit_end(id, Command::Timeout(fence, *timer), cx);
            }
        }
        let pending = self.deadlines.values().filter(|deadline| !deadline.has_fired);
        self.earliest = pending.map(|deadline| deadline.at).min();
    }

    /// Appends the time that is left on each timer, if this member is giving up the lead. Returns the entry's id.
    fn hand_over(&self, fence: Fence, cx: &mut Context) -> Option<MessageId> {
        if !cx.group.is_handing_over() || self.deadlines.is_empty() {
            return None;
        }
        let now = cx.now.instant;
        let left = self.deadlines.iter().map(|(timer, deadline)| (*timer, deadline.at.saturating_duration_since(now)));
        cx.submit(|| Command::Handover(fence, left.take(MAX_HANDED_OVER).collect()))
    }

    /// Answers the renewals whose barriers have passed, and starts their timers again.
    fn answer(&mut self, renewals: &mut Renewals, cx: &mut Context) {
        self.renewals.retain(|(from, id), PendingRenewal { renewal, barrier, .. }| {
            // Without the barrier, a deposed leader could renew a session whose timer its successor is running down.
            if !cx.has_passed(barrier) {
                return true;
            }
            // A session counts as ended if it is revoked, or if a client of the Consul API names that of a lock.
            let session = cx.keyspace.session(*id).filter(|session| session.is_client() == renewal.is_of_client);
            if let Some((timer, length)) = session.map(crate::keyspace::Session::timer) {
                match self.deadlines.get_mut(&timer) {
                    Some(deadline) if !deadline.has_fired => *deadline = Deadline::after(length, cx.now.instant),
                    // Its `Timeout` is on its way, so the answer waits until the log tells whether the session ends.
                    _ => return true,
                }
            }
            renewals.send(*from, Message::Renewed(*renewal, session.cloned()), cx);
            false
        });
    }
}

impl Deadline {
    fn after(length: Duration, now: Instant) -> Self {
        Self { at: now + with_drift(length), has_fired: false }
    }
}

/// Returns how long the leader runs a timer of this nominal length.
pub(super) fn with_drift(length: Duration) -> Duration {
    length + length / DRIFT
}

/// Returns the fence under which this member may run the timers. If its ballot is too low, it asks for a higher one.
fn own_fence(cx: &mut Context) -> Option<Fence> {
    // The timers need a copy of the keyspace that has begun and agrees with the log, which `applied` tells. A
    // provisional ballot only serves to decide a takeover, and fencing tokens must not be derived from it.
    if !cx.group.believes_to_lead() || cx.applied.is_none() || cx.group.history().log().is_provisional() {
        return None;
    }
    // Ballots carry the time. After a backup is restored on a host whose clock is behind, the watcher in that backup
    // can outrank this leader, and the keyspace would ignore its `Watch`.
    if let Some(watcher) = cx.keyspace.watcher()
        && cx.group.history().log().established().is_some_and(|own| own < watcher)
    {
        cx.group.outbid(watcher, cx.now);
        cx.note_work();
    }
    cx.group.history().log().established().filter(|own| cx.keyspace.watcher() <= Some(*own))
}
