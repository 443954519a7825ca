//! Whether this member is behind its leader.
//!
//! A busy follower always lacks some entries, so lag is measured in time: how long ago the leader reported the first
//! length that this log has not reached.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use tracing::debug;

use crate::{HistoryId, Log, Peer};

/// The lag at which a member is behind, in heartbeats.
const LAG_HEARTBEATS: u32 = 4;

/// A member that lacks this many entries at the first report after its start is behind at once. Measuring that would
/// take a second, in which a thin link fills up with entries that it cannot use.
const BACKLOG_AT_START: u64 = 128;

/// The most reports on record. Only the latest few matter, once the log has almost caught up.
const MAX_MARKS: usize = 32;

/// A member that falls behind again within this time has a link that cannot carry what is pushed to it.
const RELAPSE: Duration = Duration::from_secs(10);

/// How long such a member goes on fetching, which takes fewer bytes, before it tries the stream again.
const RESPITE: Duration = Duration::from_secs(60);

/// How long a member that has almost caught up goes on fetching. On a thin link, the stream would crowd out the rest.
const FINAL_STRETCH: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Position {
    InStep,
    Behind,
    /// Behind, because this member gives up its history for the leader's.
    Merging,
}

#[derive(Clone, Debug)]
pub(super) struct Lag<P> {
    position: Position,
    /// The leader and the history that the marks are about.
    leader: Option<P>,
    history: Option<HistoryId<P>>,
    /// The reported lengths that the log has not reached, oldest first.
    marks: VecDeque<Mark>,
    /// The greatest reported length, and when it was first reported.
    latest: Option<Mark>,
    /// When this member first knew a leader.
    joined_at: Option<Instant>,
    /// True until this member first knows whether it is behind.
    is_starting: bool,
    /// When this member first came close to the leader after it had fallen behind.
    close_at: Option<Instant>,
    caught_up_at: Option<Instant>,
    relapsed_at: Option<Instant>,
}

#[derive(Clone, Copy, Debug)]
struct Mark {
    decided: u64,
    at: Instant,
}

impl<P: Peer> Lag<P> {
    pub(super) fn new() -> Self {
        Self {
            position: Position::InStep,
            leader: None,
            history: None,
            marks: VecDeque::new(),
            latest: None,
            joined_at: None,
            is_starting: true,
            close_at: None,
            caught_up_at: None,
            relapsed_at: None,
        }
    }

    /// Notes how much a peer has decided, if it is the elected leader.
    pub(super) fn note(&mut self, from: P, history: HistoryId<P>, decided: u64, log: &Log<P>, now: Instant) {
        if self.leader != Some(from) {
            return;
        }
        if self.history.replace(history) != Some(history) {
            self.marks.clear();
            self.latest = None;
        }
        if self.latest.is_some_and(|latest| decided <= latest.decided) {
            return;
        }
        let limit = log.heartbeat() * LAG_HEARTBEATS;
        let is_first = self.latest.is_none() && self.joined_at.is_some_and(|at| now < at + limit);
        let has_backlog = is_first && log.decided() + BACKLOG_AT_START <= decided;
        self.latest = Some(Mark { decided, at: now });
        if has_backlog {
            return self.marks.push_back(Mark { decided, at: now.checked_sub(limit).unwrap_or(now) });
        }
        match self.marks.back_mut() {
            Some(last) if now < last.at + log.heartbeat() / 2 => last.decided = decided,
            _ => self.marks.push_back(Mark { decided, at: now }),
        }
        if self.marks.len() > MAX_MARKS {
            self.marks.pop_front();
        }
    }

    /// `is_crowded` says that live messages take more of the link than a member that is behind would allow.
    pub(super) fn review(&mut self, log: &Log<P>, is_crowded: bool, now: Instant) {
        if self.leader != log.leader() {
            *self = Self {
                leader: log.leader(),
                joined_at: self.joined_at.or(Some(now)),
                is_starting: self.is_starting,
                ..Self::new()
            };
        }
        if self.is_starting
            && is_crowded
            && let Some(first) = self.marks.front_mut()
        {
            // Every live message that arrives while the lag is being measured will have to be fetched again.
            first.at = first.at.min(now.checked_sub(log.heartbeat() * LAG_HEARTBEATS).unwrap_or(now));
        }
        let lag = self.measure(log, now);
        let is_level = self.latest.is_some() && self.marks.is_empty();
        if is_level || self.position != Position::InStep || log.established().is_some() {
            self.is_starting = false;
        }
        // The timeout of slow links would not do as a limit, because it grows with the very queue that must be avoided.
        let limit = log.heartbeat() * LAG_HEARTBEATS;
        let is_close = lag < limit / 2;
        if self.position != Position::Behind {
            self.close_at = None;
        } else if is_close && self.close_at.is_none() {
            self.close_at = Some(now);
        }
        let is_finishing = !lag.is_zero() && self.close_at.is_some_and(|at| now < at + FINAL_STRETCH);
        let position = match self.position {
            _ if log.is_switching() => Position::Merging,
            Position::InStep if lag >= limit => Position::Behind,
            Position::Behind if is_finishing || self.has_respite(limit, now) => Position::Behind,
            // The gap between the two thresholds leaves time for the leader's sync to arrive.
            _ if is_close => Position::InStep,
            unchanged => unchanged,
        };
        let former = std::mem::replace(&mut self.position, position);
        if former != position {
            debug!(?position, ?lag, "the position behind the leader changed");
            let is_relapse = self.caught_up_at.is_some_and(|at| now < at + RELAPSE);
            self.relapsed_at = is_relapse.then_some(now);
            // A quick switch of histories ends before the lag shows, with most entries still to be fetched. That is no
            // catch-up, so falling behind next is no relapse.
            let has_caught_up = former == Position::Behind && position == Position::InStep;
            self.caught_up_at = has_caught_up.then_some(now);
        }
    }

    /// Returns true if this member has fallen behind again soon after it had caught up.
    pub(super) fn has_relapsed(&self) -> bool {
        self.relapsed_at.is_some()
    }

    pub(super) fn is_starting(&self) -> bool {
        self.is_starting
    }

    pub(super) fn position(&self) -> Position {
        self.position
    }

    /// Returns true if this member should go on fetching. Once the leader decides nothing more, either the load has
    /// ended or the group needs this member's vote.
    fn has_respite(&self, limit: Duration, now: Instant) -> bool {
        let is_growing = self.latest.is_some_and(|latest| now < latest.at + limit);
        // Right after a relapse the link is so full that even the reports are late.
        self.relapsed_at.is_some_and(|at| now < at + if is_growing { RESPITE } else { 2 * limit })
    }

    fn measure(&mut self, log: &Log<P>, now: Instant) -> Duration {
        // Lengths of different histories cannot be compared. Such a log may also need a sync to enter the leader's.
        if self.marks.is_empty() || self.history != log.history_id() {
            return Duration::ZERO;
        }
        // A voter that has accepted the entries lacks only the news of their decision, and the quorum may depend on it.
        let follows = log.accepted().is_some_and(|ballot| Some(ballot.peer) == self.leader && log.follows(ballot));
        let held = log.decided().max(if follows { log.accepted_len() } else { 0 });
        self.marks.retain(|mark| held < mark.decided);
        self.marks.front().map_or(Duration::ZERO, |mark| now.saturating_duration_since(mark.at))
    }
}
