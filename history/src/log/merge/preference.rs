//! The choice between histories that meet: which one the group prefers, and who should lead (rule 4).
//!
//! [`Statuses::best`](crate::log::peers::statuses::Statuses::best) ranks the histories. This module keeps the result up
//! to date, and acts on it. It changes no log: members switch only once a leader of the preferred history is sure.
//!
//! | other histories in reach | the own history | *stands* |
//! | --- | --- | --- |
//! | none | any, or none | yes |
//! | some | is preferred, or no history has a quorum | yes |
//! | some | loses to another, or there is none | no: an elected peer hands over |

use std::time::Instant;

use crate::HistoryId;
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
    announced: Announcement<P>,
    /// The preferred history, or `None` if no history has a quorum in reach.
    best: Option<HistoryId<P>>,
    /// True if this peer knows of no history that the group prefers to its own.
    stands: bool,
    last_handover: Option<Handover<P>>,
}

/// The parts of this peer's status whose change all reachable peers must hear of, since it can alter their preference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Announcement<P> {
    history: Option<HistoryId<P>>,
    /// True if this peer has abandoned a log, and has accepted none of `history`: its promise may not count (rule 3).
    may_not_count: bool,
}

/// A request that a member of another history should lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Handover<P> {
    history: HistoryId<P>,
    to: P,
    at: Instant,
}

impl<P: Peer> Preference<P> {
    pub(crate) fn new() -> Self {
        Self {
            review_at: None,
            announced: Announcement { history: None, may_not_count: false },
            best: None,
            stands: true,
            last_handover: None,
        }
    }

    /// Returns the preferred history, or `None` if no history has a quorum in reach.
    pub(crate) fn best(&self) -> Option<HistoryId<P>> {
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
        // A voter in another history counts as absent, so the same news can change the choice of voters.
        effects.review(Review::Voters);
        self.review_at = None;
        self.announce(replica, peers, effects);
        let mine = replica.history();
        let meets_others = peers.statuses().any_elsewhere(mine);
        self.best = if meets_others {
            let leader = if peers.is_elected() { mine } else { peers.leader_history() };
            let ranked = peers.statuses().best(peers.me(), &replica.status(), leader);
            peers.successor(ranked.or(mine), replica).or(ranked)
        } else {
            mine
        };
        let stands = !meets_others || (mine.is_some() && (self.best.is_none() || self.best == mine));
        if self.stands != stands {
            self.stands = stands;
            effects.review(Review::Quorum);
            effects.emit(LogEvent::Stands(stands));
        }
        if !stands && peers.is_elected() {
            self.hand_over(leads, replica, peers, clock, effects);
        }
    }

    /// Sends the status to all reachable peers, if the [`Announcement`] has changed.
    fn announce(&mut self, replica: &Replica<P>, peers: &Peers<P>, effects: &mut Effects<P>) {
        let may_not_count = replica.accepted_here().is_none() && replica.acceptor().abandoned().is_some();
        let current = Announcement { history: replica.history(), may_not_count };
        if self.announced != current {
            self.announced = current;
            peers.report_to_all(replica, effects);
        }
    }

    /// Hands the lead over to a member of the preferred history. This peer is elected, but its own history is not the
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
        // The election needs time to act on the last request.
        let pending = self.last_handover.filter(|last| last.history == best);
        let repeat_at = pending.map(|last| last.at + TAKEOVER_TIMEOUT);
        // A working leader does not yield to a partial view: the statuses still to come may favour its own history.
        let can_confirm = leads && statuses.has_quorum(me, &mine);
        let settled_at = can_confirm.then(|| policy::view_settles_at(peers, replica, clock));
        if let Some(earliest) = repeat_at.max(settled_at)
            && clock.now < earliest
        {
            self.review_at = Some(earliest);
            return;
        }
        if let Some(to) = heir(best, pending.map(|last| last.to), peers) {
            self.last_handover = Some(Handover { history: best, to, at: clock.now });
            self.review_at = Some(clock.now + TAKEOVER_TIMEOUT);
            effects.emit(LogEvent::HandOver { to });
        }
    }
}

/// Returns the member of a history that should lead, given the one that was `asked` last.
fn heir<P: Peer>(history: HistoryId<P>, asked: Option<P>, peers: &Peers<P>) -> Option<P> {
    let members: Vec<P> = peers.statuses().members(history).collect();
    let mut heirs = peers.members().in_rank(&members);
    if peers.founders.is_some() {
        // Observers and barred members refuse the lead. So those that could vote go first, and each gets its turn.
        heirs.sort_by_key(|peer| !peers.has_durable_state(*peer));
        let tried = heirs.iter().position(|peer| Some(*peer) == asked).map_or(0, |last| last + 1);
        heirs.rotate_left(tried);
    }
    heirs.first().copied()
}
