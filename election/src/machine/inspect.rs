//! What can be read from a peer without changing it: who leads, and the conditions on which its decisions rest.
//!
//! The timeout of a leader's heartbeats is worked out here, in `max_silence`, from the settings in `config.rs`.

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
        let seen = self.leadership.seen();
        if seen.counter == 0 { self.epoch() } else { self.epoch().max(Some(seen)) }
    }

    /// Returns this peer's own rank, once it is in a group.
    pub fn rank(&self) -> Option<Rank<P>> {
        self.view.own_rank()
    }

    /// Returns the time at which this peer will first ask a leader of lower rank to yield.
    #[doc(hidden)]
    pub fn hold_ends(&self) -> Option<Instant> {
        if self.hold.has_asked() { None } else { self.take_over_at() }
    }

    /// Returns true from a [step down](Self::step_down) until this peer leads again.
    #[doc(hidden)]
    pub fn abstains(&self) -> bool {
        self.hold.abstains
    }

    /// Returns true if this peer has followed or led a newer epoch than this one.
    pub(super) fn is_outdated(&self, epoch: Epoch<P>) -> bool {
        self.epoch().is_some_and(|known| epoch < known)
    }

    /// If this peer has just resumed from a pause, returns the time until which it distrusts the loss of other peers.
    pub(super) fn waking_until(&self, now: Instant) -> Option<Instant> {
        self.slept_until.filter(|until| now < *until)
    }

    /// Returns true if this peer may follow the leader of `epoch`, which is alive but does not claim at this moment.
    pub(super) fn may_follow(&self, epoch: Epoch<P>, now: Instant) -> bool {
        match self.leadership.state() {
            State::NotMember | State::Leading(_) => false,
            State::Following(following) => {
                // A follower whose own leader is well does not change sides. The two leaders hear each other too, and
                // one of them will claim. Otherwise a group that meets a lone peer of a newer epoch would follow it for
                // an instant.
                let stays_loyal = following.leader != epoch.leader && self.hears_leader(now);
                self.leadership.lags(epoch) && !stays_loyal
            }
            State::Deferring(_) | State::Probing(_) => !self.is_outdated(epoch),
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
        let previous = match self.leadership.state() {
            State::NotMember => return Reason::Leaderless,
            State::Deferring(Deferring { round, .. }) | State::Probing(Probing { round, .. }) => {
                return round.reason.to_follow(leader);
            }
            State::Following(following) if following.leader == leader => return Reason::Renewed,
            State::Following(following) => following.leader,
            State::Leading(_) if self.was_apart(leader, now) => return Reason::Merged(me),
            State::Leading(_) => me,
        };
        let previous_rank = if previous == me { self.rank() } else { self.view.rank(previous) };
        if self.view.rank(leader) > previous_rank { Reason::Outranked(previous) } else { Reason::Superseded(previous) }
    }

    /// Returns true if `rival` became reachable after this leader's claim, and at most a timeout ago.
    pub(super) fn was_apart(&self, rival: P, now: Instant) -> bool {
        let State::Leading(Leading { claimed, .. }) = self.leadership.state() else {
            return false;
        };
        let Some(met_at) = self.view.since(rival) else { return false };
        met_at > *claimed && now.saturating_duration_since(met_at) <= self.leadership.config().timeout
    }

    /// Returns how long a leader may send no heartbeat before this peer doubts it.
    ///
    /// Over a direct link that is a heartbeat longer than the link's own timeout. If both ran out together, this peer
    /// would blame the leader for a failed link before hearing it over another route. Without a direct link it is two
    /// heartbeats.
    pub(super) fn max_silence(&self, leader: P) -> Duration {
        let config = self.leadership.config();
        if self.view.is_relayed(leader) { self.two_heartbeats() } else { config.timeout + config.heartbeat }
    }

    /// Returns the time to ask the leader to yield.
    ///
    /// If several higher-ranked peers arrived together, each leaves those above it an answer timeout to go first.
    pub(super) fn take_over_at(&self) -> Option<Instant> {
        let State::Following(following) = self.leadership.state() else {
            return None;
        };
        let met_at = self.view.since(following.leader)?;
        let ends = self.hold.ends(met_at)?;
        let is_highest = self.view.candidates().all(|rank| Some(rank) <= self.rank());
        Some(if is_highest { ends } else { ends + self.leadership.config().answer_timeout() })
    }
}
