//! What one peer knows of the others: who is a member, with which rank, and who can be reached.
//!
//! The application reports the two apart, and they can differ. Carol's laptop is closed, so she is a member but not
//! reachable. Dan has just connected and is not admitted yet, so he is reachable but not a member. Only a peer that is
//! both is a *candidate*: it can be elected, and its answers count. The list of members, or roster, comes from the
//! leader.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::time::Instant;

use crate::config::{MAJORITY_WEIGHT, WEIGHT_WINDOW};
use crate::{Rank, Willingness};

/// The members with their ranks, and the reachable peers. A reachable member is a candidate.
///
/// The reports of the application bound the size: the roster, and the peers that are reachable at one time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct View<P> {
    me: P,
    /// This peer's own rank; `None` before admission.
    rank: Option<Rank<P>>,
    fit: bool,
    caught_up: bool,
    leaving: bool,
    willingness: Willingness,
    members: BTreeMap<P, Member<P>>,
    contacts: BTreeMap<P, Contact>,
    /// The fixed voters, if the group has any.
    voters: Vec<P>,
}

/// A peer that may be elected.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Member<P> {
    rank: Rank<P>,
    /// The rank on the roster. A member without one leads a group that this peer has just met, and is forgotten with
    /// its contact.
    listed: Option<Rank<P>>,
}

/// A reachable peer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Contact {
    since: Instant,
    route: Route,
    /// True if it cannot lead.
    is_observer: bool,
}

/// How messages get to a reachable peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Route {
    /// This peer has a link to it.
    Direct,
    /// Other peers pass the messages on.
    Relayed,
}

impl<P: Copy + Ord + Debug> View<P> {
    pub(crate) fn new(me: P) -> Self {
        Self {
            me,
            rank: None,
            fit: true,
            caught_up: false,
            leaving: false,
            willingness: Willingness::default(),
            members: BTreeMap::new(),
            contacts: BTreeMap::new(),
            voters: Vec::new(),
        }
    }

    pub(crate) fn me(&self) -> P {
        self.me
    }

    pub(crate) fn own_rank(&self) -> Option<Rank<P>> {
        self.rank
    }

    /// Notes this peer's own rank. Returns true if it had none.
    pub(crate) fn admit(&mut self, rank: Rank<P>) -> bool {
        self.rank.replace(rank).is_none()
    }

    /// Notes whether the disk of this peer keeps up.
    pub(crate) fn set_fit(&mut self, fit: bool) {
        self.fit = fit;
    }

    /// Notes whether this peer has caught up with the history.
    pub(crate) fn set_caught_up(&mut self, caught_up: bool) {
        self.caught_up = caught_up;
    }

    pub(crate) fn set_willingness(&mut self, willingness: Willingness) {
        self.willingness = willingness;
    }

    /// Notes that this peer leaves.
    pub(crate) fn leave(&mut self) {
        self.leaving = true;
    }

    /// Returns true if this peer may lead at all.
    pub(crate) fn may_lead(&self) -> bool {
        self.fit && !self.leaving
    }

    /// Returns true if this peer may lead, has caught up with the history, and takes its turn.
    pub(crate) fn is_ready(&self) -> bool {
        self.may_lead() && self.caught_up && !self.passes()
    }

    /// Returns true if this peer would rather have another lead.
    pub(crate) fn passes(&self) -> bool {
        self.willingness == Willingness::Passes
    }

    /// Returns true if this peer may ask a leader of lower rank to yield.
    pub(crate) fn may_preempt(&self) -> bool {
        self.is_ready() && self.willingness == Willingness::Preempts
    }

    /// Replaces the roster, which may name this peer too. Returns the candidates that this adds.
    pub(crate) fn list(&mut self, ranks: &[Rank<P>]) -> BTreeSet<P> {
        // A roster updates this peer's rank, but does not admit it.
        if self.rank.is_some()
            && let Some(own) = ranks.iter().find(|rank| rank.peer == self.me)
        {
            self.rank = Some(*own);
        }
        let before: BTreeSet<P> = self.candidates().map(|rank| rank.peer).collect();
        self.members = ranks.iter().map(|&rank| (rank.peer, Member { rank, listed: Some(rank) })).collect();
        self.candidates().map(|rank| rank.peer).filter(|peer| !before.contains(peer)).collect()
    }

    /// Notes the rank that a member declares.
    pub(crate) fn declare(&mut self, rank: Rank<P>) {
        let Some(member) = self.members.get_mut(&rank.peer) else { return };
        // A rank above that of the roster is ignored, or a member could invent its way to the lead.
        if member.listed.is_none_or(|listed| rank <= listed) {
            member.rank = rank;
        }
    }

    /// Adds a reachable leader that is not on the roster.
    pub(crate) fn take_in(&mut self, rank: Rank<P>) {
        if self.reaches(rank.peer) {
            self.members.entry(rank.peer).or_insert(Member { rank, listed: None });
        }
    }

    /// Notes a peer as reachable. Returns false if it already was.
    pub(crate) fn reach(&mut self, peer: P, now: Instant) -> bool {
        if self.reaches(peer) {
            return false;
        }
        self.contacts.insert(peer, Contact { since: now, route: Route::Direct, is_observer: false });
        true
    }

    /// Notes a peer as unreachable.
    pub(crate) fn lose(&mut self, peer: P) {
        self.contacts.remove(&peer);
        if self.members.get(&peer).is_some_and(|member| member.listed.is_none()) {
            self.members.remove(&peer);
        }
    }

    /// Notes how messages get to a reachable peer.
    pub(crate) fn set_route(&mut self, peer: P, route: Route) {
        if let Some(contact) = self.contacts.get_mut(&peer) {
            contact.route = route;
        }
    }

    /// Notes that a reachable peer is an observer.
    pub(crate) fn set_observer(&mut self, peer: P) {
        if let Some(contact) = self.contacts.get_mut(&peer) {
            contact.is_observer = true;
        }
    }

    pub(crate) fn set_voters(&mut self, voters: &[P]) {
        if self.voters != voters {
            self.voters = voters.to_vec();
        }
    }

    /// Returns true if any other member is known.
    pub(crate) fn has_others(&self) -> bool {
        self.members.keys().any(|peer| *peer != self.me)
    }

    pub(crate) fn reaches(&self, peer: P) -> bool {
        self.contacts.contains_key(&peer)
    }

    /// Returns the time since which `peer` has been reachable without a break.
    pub(crate) fn since(&self, peer: P) -> Option<Instant> {
        self.contacts.get(&peer).map(|contact| contact.since)
    }

    /// Returns true if the peer is reachable only through others.
    pub(crate) fn is_relayed(&self, peer: P) -> bool {
        self.contacts.get(&peer).is_some_and(|contact| contact.route == Route::Relayed)
    }

    pub(crate) fn rank(&self, peer: P) -> Option<Rank<P>> {
        self.members.get(&peer).map(|member| member.rank)
    }

    /// Returns all reachable peers, members or not.
    pub(crate) fn reachable(&self) -> impl Iterator<Item = P> {
        self.contacts.keys().copied()
    }

    /// Returns the ranks of the reachable members.
    pub(crate) fn candidates(&self) -> impl Iterator<Item = Rank<P>> {
        self.contacts.keys().filter_map(|peer| Some(self.members.get(peer)?.rank))
    }

    /// Returns this peer and the reachable members that are not excluded: at most `count`, the highest-ranked first.
    pub(crate) fn highest(&self, count: usize, excluded: &BTreeSet<P>) -> Vec<P> {
        let others = self.candidates().filter(|rank| !excluded.contains(&rank.peer));
        let mut ranks: Vec<Rank<P>> = others.chain(self.rank).collect();
        ranks.sort_unstable_by(|one, other| other.cmp(one));
        ranks.truncate(count);
        ranks.iter().map(|rank| rank.peer).collect()
    }

    /// Returns the weight of this peer's side: the number of other members that could lead and have been reachable
    /// without a break for [`WEIGHT_WINDOW`], plus [`MAJORITY_WEIGHT`] if the side has most of the fixed voters.
    ///
    /// Each leader weighs only its own side, and takes the other's weight from its heartbeat. So both reach the same
    /// verdict, even if they know different things about the members.
    pub(crate) fn weight(&self, now: Instant) -> u32 {
        let mut weight: u32 = 0;
        let mut votes = usize::from(self.voters.contains(&self.me));
        for (peer, contact) in &self.contacts {
            let is_settled = now.saturating_duration_since(contact.since) >= WEIGHT_WINDOW;
            if !is_settled || !self.members.contains_key(peer) {
                continue;
            }
            if self.voters.contains(peer) {
                votes += 1;
            }
            if !contact.is_observer {
                weight += 1;
            }
        }
        // Without this, a sole voter would weigh no more than the observers that return to it, and any voters less than
        // a rack of spares. The meeting would then stop the work of a leader to which nothing has happened.
        let has_majority = 2 * votes > self.voters.len();
        if has_majority { weight + MAJORITY_WEIGHT } else { weight }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn rank(peer: u8) -> Rank<u8> {
        Rank { priority: 0, seniority: u64::from(peer), peer }
    }

    #[test]
    fn a_member_weighs_after_two_seconds_without_a_break() {
        let start = testkit::start();
        let mut view = View::new(0);
        view.list(&[rank(1), rank(2), rank(3)]);
        view.reach(1, start);
        view.reach(2, start);
        view.reach(9, start);
        let later = start + Duration::from_secs(1);
        view.lose(2);
        view.reach(2, later);

        assert_eq!(view.weight(start), 0);
        assert_eq!(view.weight(start + WEIGHT_WINDOW), 1);
        assert_eq!(view.weight(later + WEIGHT_WINDOW), 2);
    }

    /// Returns the weight of peer 0, which has reached these members for long enough.
    fn weight_of(side: &[u8], voters: &[u8], observers: &[u8]) -> u32 {
        let start = testkit::start();
        let mut view = View::new(0);
        view.list(&Vec::from_iter((0..10).map(rank)));
        view.set_voters(voters);
        for peer in side {
            view.reach(*peer, start);
        }
        for peer in observers {
            view.set_observer(*peer);
        }
        view.weight(start + WEIGHT_WINDOW)
    }

    #[test]
    fn an_observer_weighs_nothing() {
        assert_eq!(weight_of(&[1, 2, 3], &[7, 8, 9], &[1, 2]), 1);
    }

    #[test]
    fn a_majority_of_the_fixed_voters_outweighs_any_other_side() {
        let crowd = weight_of(&[1, 2, 3, 4, 5, 6, 7], &[0, 8, 9], &[]);
        assert_eq!(crowd, 7);
        assert!(weight_of(&[1], &[0, 1, 2], &[]) > crowd);
        assert!(weight_of(&[1, 2], &[1, 2, 3], &[]) > crowd, "the leader need not be a voter");
        assert!(weight_of(&[], &[0], &[]) > crowd, "a sole voter is a majority");
    }

    #[test]
    fn a_leader_taken_in_is_forgotten_with_its_contact() {
        let start = testkit::start();
        let mut view = View::new(0);
        view.take_in(rank(9));
        assert_eq!(view.rank(9), None, "not reachable");
        view.reach(9, start);
        view.take_in(rank(9));
        assert_eq!(view.rank(9), Some(rank(9)));
        view.lose(9);
        assert_eq!(view.rank(9), None);
    }
}
