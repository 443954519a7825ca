//! The means by which a layer that knows the members' work steers the lead, and what it needs to know for that.

use std::time::{Duration, Instant};

use election::Willingness;
use overlay::PeerId;

use super::engine::Engine;
use super::layers::Cause;
use super::{Group, Now};
use crate::delay::Delay;
use crate::fitness::Fitness;
use crate::lease::{MAX_LEASE, Record};
use crate::service::Unready;

impl Group {
    /// Says how far this member wants the lead, and whether it may hold the lease if it has it. A leader without the
    /// lease still confirms entries. Returns true if that is news.
    pub fn steer(&mut self, willingness: Willingness, may_work: bool, now: Now) -> bool {
        let layers = &mut self.engine.layers;
        let is_news = (layers.willingness, layers.withholds_lease) != (willingness, !may_work);
        if is_news {
            (layers.willingness, layers.withholds_lease) = (willingness, !may_work);
            self.step(now, |_| {});
        }
        is_news
    }

    /// Begins to hand the lead over, if this member has it. Unlike after [`step_down`](Self::step_down), it may take the
    /// lead back by its rank.
    pub fn hand_over(&mut self, heir: PeerId, now: Now) {
        self.step(now, |engine| engine.layers.begin_handover(Cause::Deferred(heir), now.instant));
    }

    /// Like [`step_down`](Self::step_down) without a name, but to a successor that the caller has worked out.
    pub fn step_aside(&mut self, heir: PeerId, now: Now) {
        self.step(now, |engine| engine.layers.begin_handover(Cause::StepDown(heir, false), now.instant));
    }

    /// Lets a handover wait, for the [patience](Self::patience) at most, until the caller has logged what the successor
    /// needs. Returns true if that is news.
    pub fn delay_handover(&mut self, delays: bool, now: Now) -> bool {
        let is_news = std::mem::replace(&mut self.engine.layers.delays_handover, delays) != delays;
        if is_news {
            self.step(now, |_| {});
        }
        is_news
    }

    /// Returns true if a handover has begun, and no longer waits for the leader's work to stop.
    pub fn is_handing_over(&self) -> bool {
        self.is_releasing() && !self.engine.layers.leasing.is_guarded() || self.is_leaving()
    }

    /// Notes that another member has a state machine. Unless this one has one too, it takes no voter's seat from now on.
    /// Returns true if that is news.
    pub fn expect_state(&mut self, now: Now) -> bool {
        let is_news = self.engine.saved.handle_expected();
        if is_news {
            self.step(now, |_| {});
        }
        is_news
    }

    /// Returns true if a person has chosen this member to lead.
    pub fn is_appointed(&self) -> bool {
        self.engine.layers.handover.is_appointed()
    }

    /// Returns true if a peer has crashed several times lately, and has not been running for long.
    pub fn is_crash_looping(&self, peer: PeerId, now: Instant) -> bool {
        self.engine.layers.damping.delay(peer, now).is_some()
    }

    /// Returns what holds a member back here: its own waits if it is this one, or else this leader's refusal.
    #[doc(hidden)]
    pub fn delay_of(&self, peer: PeerId, now: Instant) -> Option<Delay> {
        if peer != self.me().id {
            return self.engine.layers.delay_of(peer, now).filter(|_| self.believes_to_lead());
        }
        let election = self.engine.members.election();
        let hold = election.hold_ends().unwrap_or(now);
        Delay::longest([
            Delay::as_long_as(self.disk_trouble().is_some(), "its disk hangs or has failed"),
            Delay::as_long_as(self.is_behind(now), "it is catching up"),
            Delay::as_long_as(self.fitness_of(peer) <= Fitness::Slow, "it is slow or faulty, as `doctor` explains"),
            Delay::as_long_as(election.abstains(), "it has stepped down, so it waits for a vacancy or for `step-down`"),
            Delay::until(hold, "it has only just arrived, recovered or lost the lead", now),
            self.probation(now),
        ])
    }

    /// Returns this member's wait after it was slow or broken.
    #[doc(hidden)]
    pub fn probation(&self, now: Instant) -> Option<Delay> {
        self.engine.layers.checkup.probation(now)
    }

    /// Returns true if the confirmed lease has a stopping time, as that of a job has by default. It is the only sign of
    /// work that a leader of version 0.1.1 gives.
    pub fn lease_has_stopping_time(&self) -> bool {
        let Record::Noted(note) = self.engine.voting.lease() else { return false };
        let timeout = self.leader().and_then(|leader| self.conditions().get(&leader.id)).map(|it| it.timeout);
        timeout.is_some_and(|timeout| timeout.min(MAX_LEASE) < note.length)
    }

    /// Returns the time that an answer may take: the timeout, or more over slow links.
    pub fn patience(&self) -> Duration {
        self.engine.layers.patience
    }

    /// Returns false while this member's disk hangs or fails, and once it has begun to leave.
    pub fn is_fit(&self) -> bool {
        self.engine.members.election().may_lead()
    }

    /// Returns true if this member lacks entries that its leader has confirmed, or the state that they lead to.
    pub fn is_behind(&self, now: Instant) -> bool {
        let Engine { members, layers, saved, .. } = &self.engine;
        let follows = members.election().leader().is_some() && !self.believes_to_lead();
        follows && layers.lag.is_behind(now) || saved.is_restoring()
    }

    /// Checks that a rollout may go on to the next host. Without fixed voters a leader and a quorum are enough.
    ///
    /// # Errors
    ///
    /// The first reason why it may not.
    pub fn readiness(&self, now: Instant) -> Result<(), Unready> {
        let (Engine { layers, saved, .. }, log) = (&self.engine, self.history().log());
        let is_seated = log.config().is_some_and(|(_, config)| config.voters.contains(&log.me()));
        // A member without the state machine withholds its disk from the log, but may well be meant for a seat.
        let is_stateless = saved.is_lacking() && self.engine.cx.timeline.has_disk() && !self.is_observer(log.me());
        let is_spare = !is_seated && (log.disk_state().has_history || is_stateless);
        let is_current = layers.lag.is_current(log, now) && log.config().is_some();
        let require = |holds: bool, otherwise| if holds { Ok(()) } else { Err(otherwise) };
        require(self.machine_fault().is_none(), Unready::Stopped)?;
        require(!self.is_machine_blocked(), Unready::Blocked)?;
        require(!self.has_diverged(), Unready::Diverged)?;
        require(!is_seated || log.doubt_of(log.me()).is_none(), Unready::InDoubt)?;
        require(self.leader().is_some(), Unready::NoLeader)?;
        require(self.has_quorum(), Unready::NoQuorum)?;
        if self.charter().is_some() {
            require(!self.is_leaving() && !layers.handover.is_leaving(), Unready::Leaving)?;
            require(!log.disk_state().has_failed, Unready::Disk)?;
            require(is_current && !layers.checkup.has_overwhelmed_disk(), Unready::Behind)?;
            require(!saved.is_restoring(), Unready::Restoring)?;
            let unseated = if is_stateless { Unready::Stateless } else { Unready::Unseated };
            require(!is_spare || layers.has_seen_all_voters || log.missing_voters().is_empty(), unseated)?;
        }
        Ok(())
    }
}
