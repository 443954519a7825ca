//! The read access to a peer, and what follows from its state without changing it.

use std::fmt::Debug;
use std::time::{Duration, Instant};

use super::Bully;
use crate::state::{Deferring, Leading, Probing, State};
use crate::{Epoch, Rank, Reason};

impl<P: Copy + Ord + Debug> Bully<P> {
    /// Returns the time to call [`Bully::handle_timeout`]. Another input may change it.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.deadline
    }

    /// Returns the leader, as far as this peer knows.
    pub fn leader(&self) -> Option<P> {
        self.leadership.leader()
    }

    /// Returns true if this peer leads.
    pub fn is_leader(&self) -> bool {
        matches!(self.leadership.state(), State::Leading(_))
    }

    /// Returns false while this peer's disk does not keep up, and once it has begun to leave.
    pub fn may_lead(&self) -> bool {
        self.view.may_lead()
    }

    /// Returns the newest epoch that this peer has followed or led. It never goes back.
    pub fn epoch(&self) -> Option<Epoch<P>> {
        self.leadership.epoch()
    }

    /// Returns the epoch to give to [`handle_restored`](Self::handle_restored) in the next run. This peer has led no
    /// newer one. `None` if it has heard of none.
    pub fn last_epoch(&self) -> Option<Epoch<P>> {
        let heard = self.leadership.seen();
        self.epoch().max((heard.counter > 0).then_some(heard))
    }

    /// Returns this peer's own rank, once it is in a group.
    pub fn rank(&self) -> Option<Rank<P>> {
        self.view.own_rank()
    }

    /// Returns the time at which this peer will first ask a leader of lower rank to yield.
    #[doc(hidden)]
    pub fn hold_ends(&self) -> Option<Instant> {
        self.take_over_at().filter(|_| !self.hold.has_asked())
    }

    /// Returns true from a [step down](Self::step_down) until this peer leads again.
    #[doc(hidden)]
    pub fn abstains(&self) -> bool {
        self.hold.abstains
    }

    /// Returns true if this peer may follow the leader of `epoch`, which is alive but does not claim at this moment.
    pub(super) fn may_follow(&self, epoch: Epoch<P>, now: Instant) -> bool {
        match self.leadership.state() {
            State::NotMember | State::Leading(_) => false,
            State::Following(following) => {
                let is_other = following.leader != epoch.leader;
                self.leadership.lags(epoch) && !(is_other && self.hears_leader(now))
            }
            State::Deferring(_) | State::Probing(_) => self.epoch().is_none_or(|known| known <= epoch),
        }
    }

    /// Returns true if this peer follows a leader that has not missed two beats.
    pub(super) fn hears_leader(&self, now: Instant) -> bool {
        let State::Following(following) = self.leadership.state() else {
            return false;
        };
        let age = now.saturating_duration_since(following.heard);
        self.view.reaches(following.leader) && age <= self.two_heartbeats()
    }

    /// Returns the time of two heartbeats, and what slow links add to it.
    fn two_heartbeats(&self) -> Duration {
        let config = self.leadership.config();
        config.two_heartbeats() + (config.timeout - self.timeout)
    }

    /// Returns the reason why `leader` leads from now on.
    pub(super) fn reason_for(&self, leader: P, now: Instant) -> Reason<P> {
        let me = self.view.me();
        let before = match self.leadership.state() {
            State::NotMember => return Reason::Leaderless,
            State::Deferring(Deferring { round, .. }) | State::Probing(Probing { round, .. }) => {
                return round.reason.to_follow(leader);
            }
            State::Following(following) if following.leader == leader => return Reason::Renewed,
            State::Following(following) => following.leader,
            State::Leading(_) if self.was_apart(leader, now) => return Reason::Merged(me),
            State::Leading(_) => me,
        };
        let rank_before = if before == me { self.rank() } else { self.view.rank(before) };
        if self.view.rank(leader) > rank_before { Reason::Outranked(before) } else { Reason::Superseded(before) }
    }

    /// Returns true if `rival` became reachable after this leader's claim, and at most a timeout ago.
    pub(super) fn was_apart(&self, rival: P, now: Instant) -> bool {
        let State::Leading(Leading { claimed, .. }) = self.leadership.state() else {
            return false;
        };
        self.view.since(rival).is_some_and(|since| {
            let contact = now.saturating_duration_since(since);
            since > *claimed && contact <= self.leadership.config().timeout
        })
    }

    /// Returns the longest silence before this peer doubts a leader. Over a direct link it is a heartbeat longer than
    /// the link's own timeout. So a failed link shows before its silence counts against the leader. Without a direct
    /// link it is two heartbeats.
    pub(super) fn silence_borne(&self, leader: P) -> Duration {
        let config = self.leadership.config();
        if self.view.is_unlinked(leader) { self.two_heartbeats() } else { config.timeout + config.heartbeat }
    }

    /// Returns the time to ask the leader to yield.
    ///
    /// If several higher-ranked peers arrived together, each leaves those above it an answer timeout to go first.
    pub(super) fn take_over_at(&self) -> Option<Instant> {
        let State::Following(following) = self.leadership.state() else {
            return None;
        };
        let ends = self.hold.ends(self.view.since(following.leader)?)?;
        let is_first = self.view.candidates().all(|rank| Some(rank) <= self.rank());
        Some(if is_first { ends } else { ends + self.leadership.config().answer_timeout() })
    }
}
