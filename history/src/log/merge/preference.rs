//! The choice between histories that meet: which one the group prefers, and who should lead.

use std::time::Instant;

use crate::Regime;
use crate::log::clock::Clock;
use crate::log::effects::{Effects, Review};
use crate::log::entry::Peer;
use crate::log::limits::TAKEOVER_TIMEOUT;
use crate::log::merge::policy;
use crate::log::output::LogEvent;
use crate::log::peers::Peers;
use crate::log::replica::Replica;

/// The history that the group prefers, as far as this peer knows.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Preference<P> {
    /// The time of the next choice, if nothing changes before.
    review_at: Option<Instant>,
    /// The last announcement to the reachable peers: this log's history, and true if its promise may not count there.
    told: (Option<Regime<P>>, bool),
    /// The preferred history, or `None` if no history has a quorum in reach.
    best: Option<Regime<P>>,
    /// True if this peer knows of no history that the group prefers to its own.
    stands: bool,
    /// The history to which this peer last handed over the lead, and the time.
    handed_over: Option<(Regime<P>, Instant)>,
}

impl<P: Peer> Preference<P> {
    pub(crate) fn new() -> Self {
        Self { review_at: None, told: (None, false), best: None, stands: true, handed_over: None }
    }

    /// Returns the preferred history, or `None` if no history has a quorum in reach.
    pub(crate) fn best(&self) -> Option<Regime<P>> {
        self.best
    }

    pub(crate) fn stands(&self) -> bool {
        self.stands
    }

    pub(crate) fn review_at(&self) -> Option<Instant> {
        self.review_at
    }

    /// Chooses the preferred history anew, if anything that decides it may have changed. A leader of another history
    /// then hands the lead over to a member of the preferred one. `leads` is true if this peer's log is established.
    pub(crate) fn review(
        &mut self,
        leads: bool,
        replica: &Replica<P>,
        peers: &Peers<P>,
        clock: Clock,
        effects: &mut Effects<P>,
    ) {
        let is_due = self.review_at.is_some_and(|at| at <= clock.now);
        if !effects.take_review(Review::Preference) && !is_due {
            return;
        }
        effects.review(Review::Voters);
        self.review_at = None;
        let mine = replica.history();
        // Without a ballot here, the promise of this peer may not count for entries that it gave up.
        let told = (mine, replica.accepted_here().is_none() && replica.acceptor().abandoned().is_some());
        if self.told != told {
            self.told = told;
            peers.report_to_all(replica, effects);
        }
        let meets_others = peers.statuses().any_elsewhere(mine);
        self.best = if meets_others {
            let leader = if peers.is_elected() { mine } else { peers.leader_history() };
            peers.statuses().best(peers.me(), &replica.status(), leader)
        } else {
            mine
        };
        let stands = !meets_others || mine.is_some() && (self.best.is_none() || self.best == mine);
        if self.stands != stands {
            self.stands = stands;
            effects.emit(LogEvent::Stands(stands));
        }
        if !stands && peers.is_elected() {
            self.hand_over(leads, replica, peers, clock, effects);
        }
    }

    /// Hands the lead over to a member of the preferred history. This peer leads, but its own history is not the
    /// preferred one, or it has none.
    fn hand_over(
        &mut self,
        leads: bool,
        replica: &Replica<P>,
        peers: &Peers<P>,
        clock: Clock,
        effects: &mut Effects<P>,
    ) {
        let me = peers.me();
        let mine = replica.status();
        let statuses = peers.statuses();
        let Some(best) = self.best.or_else(|| statuses.largest(me, &mine)) else {
            return;
        };
        let again_at = self.handed_over.filter(|(regime, _)| *regime == best).map(|(_, at)| at + TAKEOVER_TIMEOUT);
        let can_confirm = leads && statuses.has_quorum(me, &mine);
        let settled_at = can_confirm.then(|| policy::view_settles_at(peers, replica, clock));
        let at = again_at.max(settled_at).filter(|at| clock.now < *at);
        if at.is_some() {
            self.review_at = at;
            return;
        }
        let members: Vec<P> = statuses.members(best).collect();
        if let Some(to) = peers.members().in_rank(&members).first().copied() {
            self.handed_over = Some((best, clock.now));
            self.review_at = Some(clock.now + TAKEOVER_TIMEOUT);
            effects.emit(LogEvent::HandOver { to });
        }
    }
}
