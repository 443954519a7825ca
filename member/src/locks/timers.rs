//! The leader's timers: it answers renewals, logs each timer that runs out, and hands the rest to its successor.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::MessageId;
use keyspace::{Command, Fence, Outcome, Query, SessionId, Timer};
use overlay::PeerId;

use super::context::{Barrier, Context, REQUEST_TIMEOUT};
use super::renewals::{Message, Renewal, Renewals};

/// A timer runs longer by this fraction, 2 %, in case the holder's clock is slower.
const DRIFT: u32 = 50;

/// The most renewals that wait for their barriers. The senders of further ones try again.
const MAX_RENEWALS: usize = 4_096;

/// The most timers in a `Handover`, at 40 bytes each. Those of live sessions sort first and all fit. The successor runs
/// the remaining delays in full.
const MAX_HANDED_OVER: usize = 1_600;

/// A leader that has not looked at its timers for this long was suspended or out of office. It wakes every second.
const OUTAGE: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Default)]
pub(super) struct Timers {
    /// This member's fence and what it has logged under that, while it leads.
    term: Option<(Fence, Phase)>,
    /// The fence under which the deadlines were last kept.
    kept_under: Option<Fence>,
    deadlines: BTreeMap<Timer, Deadline>,
    /// The index of the sessions that the deadlines match.
    matched: Option<u64>,
    /// No deadline is earlier than this.
    earliest: Option<Instant>,
    /// When this member was last able to renew sessions, unless it has lost its quorum since.
    served_at: Option<Instant>,
    renewals: BTreeMap<(PeerId, SessionId), (Renewal, Barrier, Instant)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// Its `Watch` is on its way.
    Starting(MessageId),
    Watching,
    /// Its `Handover` is on its way.
    Stopping(MessageId),
    Stopped,
}

#[derive(Clone, Copy, Debug)]
struct Deadline {
    at: Instant,
    /// True once its `Timeout` is on its way. It can no longer be renewed then.
    has_fired: bool,
}

impl Timers {
    pub(super) fn handle_renewal(&mut self, from: PeerId, renewal: Renewal, cx: &mut Context<'_>) {
        // A repetition must not replace the first, or a slow barrier would never pass.
        if cx.group.believes_to_lead() && self.renewals.len() < MAX_RENEWALS {
            self.renewals.entry((from, renewal.id)).or_insert_with(|| {
                (renewal, Barrier::Requested(cx.group.request_barrier(cx.now)), cx.now.instant + REQUEST_TIMEOUT)
            });
            cx.note_work();
        }
    }

    pub(super) fn handle_applied(&mut self, id: MessageId, outcome: Outcome, now: Instant) {
        match (self.term, outcome) {
            (Some((fence, Phase::Starting(own))), Outcome::Watching { previous, remainders }) if own == id => {
                // If nobody else has watched in between, nobody else has renewed anything.
                if self.kept_under.replace(fence) != previous {
                    let deadline = |left: Duration| Some(Deadline { at: now.checked_add(left)?, has_fired: false });
                    self.deadlines =
                        remainders.into_iter().filter_map(|(it, left)| Some((it, deadline(left)?))).collect();
                    self.served_at = Some(now);
                }
                self.deadlines.values_mut().for_each(|deadline| deadline.has_fired = false);
                (self.term, self.matched) = (Some((fence, Phase::Watching)), None);
            }
            (Some((fence, Phase::Stopping(own))), _) if own == id => self.term = Some((fence, Phase::Stopped)),
            _ => {}
        }
    }

    pub(super) fn poll(&mut self, renewals: &mut Renewals, cx: &mut Context<'_>) {
        let leads = cx.group.believes_to_lead() && cx.applied.is_some() && !cx.group.history().log().is_provisional();
        // A clock that is behind that of the backup gives a ballot that the keyspace would refuse.
        if let Some(watcher) = cx.keyspace.watcher()
            && cx.group.history().log().established().is_some_and(|own| leads && own < watcher)
        {
            cx.group.outbid(watcher, cx.now);
            cx.note_work();
        }
        let fence = cx.group.history().log().established().filter(|it| leads && cx.keyspace.watcher() <= Some(*it));
        self.served_at.take_if(|_| !cx.group.has_quorum());
        self.term = fence.and_then(|fence| Some((fence, self.advance(fence, cx)?)));
        if matches!(self.term, Some((_, Phase::Watching))) {
            self.answer(renewals, cx);
        }
        self.renewals.retain(|_, (.., until)| cx.now.instant < *until);
        let has_timers = cx.keyspace.timers().next().is_some();
        if cx.group.delay_handover(has_timers && self.term.is_some_and(|(_, phase)| phase != Phase::Stopped), cx.now) {
            cx.note_work();
        }
    }

    /// Logs what is due under this fence, and returns the phase after that.
    fn advance(&mut self, fence: Fence, cx: &mut Context<'_>) -> Option<Phase> {
        let phase = self.term.filter(|(of, _)| *of == fence).map(|(_, phase)| phase);
        let next = match phase {
            // The second is a handover that was called off.
            None | Some(Phase::Stopped) if !cx.group.is_handing_over() => {
                cx.submit(|| Command::Watch(fence)).map(Phase::Starting)
            }
            Some(Phase::Watching) => {
                self.restart_after_outage(cx);
                self.follow_sessions(cx);
                self.fire(fence, cx);
                let now = cx.now.instant;
                let left = self.deadlines.iter().map(|(timer, it)| (*timer, it.at.saturating_duration_since(now)));
                let hands_over = cx.group.is_handing_over() && !self.deadlines.is_empty();
                hands_over
                    .then(|| cx.submit(|| Command::Handover(fence, left.take(MAX_HANDED_OVER).collect())))
                    .flatten()
                    .map(Phase::Stopping)
            }
            _ => None,
        };
        next.or(phase)
    }

    /// Gives every session its whole time again if nobody could renew it, as a new leader would. A later deadline here is
    /// always safe, because holders go by their own.
    fn restart_after_outage(&mut self, cx: &Context<'_>) {
        let now = cx.now.instant;
        if cx.group.has_quorum() && self.served_at.replace(now).is_none_or(|at| at + OUTAGE < now) {
            self.deadlines.retain(|_, deadline| deadline.has_fired);
            self.matched = None;
        }
    }

    fn follow_sessions(&mut self, cx: &Context<'_>) {
        let index = cx.keyspace.index_of(&Query::Sessions);
        if self.matched.replace(index) != Some(index) {
            let known = std::mem::take(&mut self.deadlines);
            let deadline =
                |timer, length| known.get(&timer).copied().unwrap_or(Deadline::after(length, cx.now.instant));
            self.deadlines = cx.keyspace.timers().map(|(timer, length)| (timer, deadline(timer, length))).collect();
            self.earliest = Some(cx.now.instant);
        }
    }

    fn fire(&mut self, fence: Fence, cx: &mut Context<'_>) {
        if !self.earliest.is_some_and(|at| cx.is_due(at)) {
            return;
        }
        for (timer, deadline) in self.deadlines.iter_mut().filter(|(_, deadline)| !deadline.has_fired) {
            if cx.is_due(deadline.at) && cx.submit(|| Command::Timeout(fence, *timer)).is_some() {
                deadline.has_fired = true;
            }
        }
        self.earliest = self.deadlines.values().filter(|it| !it.has_fired).map(|deadline| deadline.at).min();
    }

    fn answer(&mut self, renewals: &mut Renewals, cx: &mut Context<'_>) {
        self.renewals.retain(|(from, id), (renewal, barrier, _)| {
            if !cx.has_passed(barrier) {
                return true;
            }
            let session = cx.keyspace.session(*id).filter(|session| session.is_client() == renewal.is_of_client);
            if let Some((timer, length)) = session.map(keyspace::Session::timer) {
                // After a timeout, the log tells whether the session has ended.
                let Some(deadline) = self.deadlines.get_mut(&timer).filter(|it| !it.has_fired) else { return true };
                *deadline = Deadline::after(length, cx.now.instant);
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

pub(super) fn with_drift(length: Duration) -> Duration {
    length + length / DRIFT
}
