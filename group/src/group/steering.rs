//! The methods of [`Group`] by which a higher layer steers who leads, and what it needs to know for that.
//!
//! The election goes by rank alone, which is a member's priority and then its order of joining. It knows nothing about
//! the *work*, such as a job that only the leader runs. Suppose that host a has the highest rank, but its job keeps
//! failing, while b could run it. The `member` crate knows that. It lowers a's [`Willingness`] to lead and withholds
//! its lease with [`Group::steer`]. Then it passes the lead to b with [`Group::hand_over`]. Such a handover first waits
//! for a's work to stop.
//!
//! The other methods answer questions: why a member does not lead ([`Group::delay_of`]), and whether an operator who
//! restarts the hosts one by one may go on to the next ([`Group::readiness`]).
//!
//! Only a group that was founded with `--voters` has an initial configuration, and a set number of seats for voters. A
//! spare member with a disk can take the seat of a lost voter, whereas an observer never does.

use std::time::{Duration, Instant};

use election::Willingness;
use overlay::PeerId;

use super::engine::Engine;
use super::layers::Cause;
use super::{Group, Now};
use crate::delay::Delay;
use crate::fitness::Fitness;
use crate::service::Unready;

impl Group {
    /// Says how far this member wants the lead, and whether it may hold the lease while it leads. A leader without the
    /// lease still confirms entries. Returns true if either has changed.
    pub fn steer(&mut self, willingness: Willingness, may_work: bool, now: Now) -> bool {
        let is_news = !self.is_steered(willingness, may_work);
        if is_news {
            self.step(now, |engine| {
                engine.layers.willingness = willingness;
                engine.layers.withholds_lease = !may_work;
            });
        }
        is_news
    }

    /// Returns true if [`steer`](Self::steer) with these arguments would change nothing.
    pub fn is_steered(&self, willingness: Willingness, may_work: bool) -> bool {
        self.engine.layers.willingness == willingness && self.engine.layers.withholds_lease != may_work
    }

    /// Begins to hand the lead over, if this member has it. Unlike after [`step_down`](Self::step_down), it may take
    /// the lead back by its rank.
    pub fn hand_over(&mut self, heir: PeerId, now: Now) {
        self.step(now, |engine| engine.layers.begin_handover(Cause::Deferred(heir), now.instant));
    }

    /// Steps down in favour of a successor that the caller has worked out. As with [`step_down`](Self::step_down)
    /// without a name, this member does not ask for the lead back, but others may take it from the heir by their rank.
    pub fn step_aside(&mut self, heir: PeerId, now: Now) {
        let cause = Cause::StepDown { heir, is_named: false };
        self.step(now, |engine| engine.layers.begin_handover(cause, now.instant));
    }

    /// If this member has just been handed the lead, asks `why` for its predecessor's trouble, as a clause such as "its
    /// host check fails". That becomes part of the [record of leaders](Self::leaders), so call this after every input.
    pub fn explain_handover(&mut self, why: impl FnOnce(PeerId) -> Option<String>) {
        if self.has_unexplained_handover() {
            self.engine.members.explain_handover(why);
        }
    }

    /// Returns true if this member has got the lead by a handover, and was not yet given the chance to
    /// [explain](Self::explain_handover) it.
    pub fn has_unexplained_handover(&self) -> bool {
        self.engine.members.has_unexplained_handover()
    }

    /// Lets a handover wait, for the [adaptive timeout](Self::adaptive_timeout) at most, until the caller has logged
    /// what the successor needs, such as the time that is left on each lock. Returns true if `delays` has changed.
    pub fn delay_handover(&mut self, delays: bool, now: Now) -> bool {
        let is_news = self.engine.layers.delays_handover != delays;
        if is_news {
            self.engine.layers.delays_handover = delays;
            self.step(now, |_| {});
        }
        is_news
    }

    /// Yields the lead at once to a member whose log is ahead. Unlike a handover, this waits for no work, so it is only
    /// for a leader without a quorum.
    pub fn yield_to(&mut self, peer: PeerId, now: Now) {
        self.step(now, |engine| engine.members.election_mut().hand_over(peer, now.instant));
    }

    /// Returns true if this member is leaving, or if a handover has begun and the leader's work has stopped.
    pub fn is_handing_over(&self) -> bool {
        // The application holds a guard of the lease for as long as it works.
        (self.is_releasing() && !self.engine.layers.leasing.is_guarded()) || self.is_leaving()
    }

    /// Notes that another member has a state machine. Unless this one has one too, it then takes no voter's seat,
    /// because a majority of the voters must be able to rebuild the state. Returns true if that is news.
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

    /// Returns why a member does not take the lead from one of lower rank. For this member, that is the longest of its
    /// own waits. For another, it is the reason why this member, as the leader, would not yield to it.
    pub fn delay_of(&self, peer: PeerId, now: Instant) -> Option<Delay> {
        if peer != self.me().id {
            return if self.believes_to_lead() { self.engine.layers.delay_of(peer, now) } else { None };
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

    /// Returns how long this member still displaces no leader, because it was slow or broken.
    pub fn probation(&self, now: Instant) -> Option<Delay> {
        self.engine.layers.checkup.probation(now)
    }

    /// Returns the time that an answer may take: the timeout, or more over slow links.
    pub fn adaptive_timeout(&self) -> Duration {
        self.engine.layers.adaptive_timeout
    }

    /// Returns false while this member's disk hangs or fails, and once it has begun to leave.
    pub fn is_fit(&self) -> bool {
        self.engine.members.election().may_lead() && !self.engine.layers.checkup.is_last_resort()
    }

    /// Returns true if this member lacks entries that its leader has confirmed, or the state that they lead to.
    pub fn is_behind(&self, now: Instant) -> bool {
        let Engine { members, layers, saved, .. } = &*self.engine;
        let follows = members.election().leader().is_some() && !self.believes_to_lead();
        // The lag is measured against a leader, so it counts only for a follower. A member that is *restoring* fetches
        // the state from a peer, because its disk lacks entries that it needs.
        (follows && layers.lag.is_behind(now)) || saved.is_restoring()
    }

    /// Checks that a rollout may go on to the next host. Without fixed voters, a leader, a quorum and a disk that
    /// has not failed are enough.
    ///
    /// # Errors
    ///
    /// The first reason why it may not.
    pub fn readiness(&self, now: Instant) -> Result<(), Unready> {
        let log = self.history().log();
        let is_seated = log.config().is_some_and(|(_, config)| config.voters.contains(&log.me()));
        // The member is of no use to its application if the state machine has crashed or is stuck in one task, or if
        // the log has confirmed other entries than the leader's.
        require(self.machine_fault().is_none(), Unready::Stopped)?;
        require(!self.is_machine_blocked(), Unready::Blocked)?;
        require(!self.has_diverged(), Unready::Diverged)?;
        // A voter whose disk may have lost writes does not count towards a quorum, so no other voter can be spared.
        require(!is_seated || log.doubt_of(log.me()).is_none(), Unready::InDoubt)?;
        // The disk comes before the leader and the quorum, because its failure may be what has cost them.
        require(!log.disk_state().has_failed, Unready::Disk)?;
        require(self.leader().is_some(), Unready::NoLeader)?;
        require(self.has_quorum(), Unready::NoQuorum)?;
        if self.initial_config().is_none() {
            return Ok(());
        }

        // Fixed voters do not shrink when a host stops. The quorum will then depend on this member, which must
        // therefore be staying and up to date.
        let Engine { layers, saved, .. } = &*self.engine;
        require(!self.is_leaving() && !layers.handover.is_leaving(), Unready::Leaving)?;
        // A log without a configuration has not even learnt who the voters are. An *overwhelmed* disk is given more to
        // write than it can take.
        let is_current = layers.lag.is_current(log, now) && log.config().is_some();
        require(is_current && !layers.checkup.has_overwhelmed_disk(), Unready::Behind)?;
        require(!saved.is_restoring(), Unready::Restoring)?;

        // A member without the state machine withholds its disk from the log, but may well be meant for a seat. An
        // observer is not, and neither is a member that has no disk at all.
        let is_stateless = saved.is_lacking() && self.engine.cx.timeline.has_disk() && !self.is_observer(log.me());
        let is_spare = !is_seated && (log.disk_state().has_history || is_stateless);
        // If a voter has been missing ever since this spare came, the spare is probably its replacement. Until it has
        // the seat, stopping the next host could cost the quorum.
        let unseated = if is_stateless { Unready::Stateless } else { Unready::Unseated };
        require(!is_spare || layers.has_seen_all_voters || log.missing_voters().is_empty(), unseated)
    }
}

fn require(holds: bool, otherwise: Unready) -> Result<(), Unready> {
    if holds { Ok(()) } else { Err(otherwise) }
}
