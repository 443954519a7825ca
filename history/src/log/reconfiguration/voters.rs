//! The choice of voters: the leader and the members next in rank, without the lost ones.

use std::time::Instant;

use crate::Regime;
use crate::log::effects::{Effects, Review};
use crate::log::entry::{Config, Peer};
use crate::log::limits::{MAX_VOTERS, TAKEOVER_TIMEOUT};
use crate::log::output::LogEvent;
use crate::log::paxos::leader::Leading;
use crate::log::peers::Peers;
use crate::log::quorum::QuorumRule;
use crate::log::reconfiguration::departure::{Departure, Situation};
use crate::log::reconfiguration::{fixed, pending};
use crate::log::replica::Replica;

/// The voters, as this peer reviews them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Voters<P> {
    /// The time of the next review, if nothing changes before.
    review_at: Option<Instant>,
    /// True if the voters have a quorum, and the missing ones if not, as the application knows it.
    quorum: Option<(bool, Vec<P>)>,
    departure: Option<Departure<P>>,
    /// The last decided configuration of which a leader that leaves has heard from this peer: its history and its
    /// index.
    confirmed: (Option<Regime<P>>, u64),
}

impl<P: Peer> Voters<P> {
    pub(crate) fn new() -> Self {
        Self { review_at: None, quorum: None, departure: None, confirmed: (None, 0) }
    }

    /// Returns the time of the next review by a leader.
    pub(crate) fn review_at(&self) -> Option<Instant> {
        self.review_at
    }

    /// Returns the departure of this peer, once it has begun.
    pub(crate) fn departure(&self) -> Option<&Departure<P>> {
        self.departure.as_ref()
    }

    /// Begins the departure of this peer unless it is under way, and returns it.
    pub(crate) fn depart(&mut self, replica: &Replica<P>, now: Instant) -> &mut Departure<P> {
        self.departure.get_or_insert_with(|| Departure::announce(replica, now))
    }

    /// Reviews the set of voters for the leader, if anything that decides it may have changed. Returns the next
    /// configuration if the voters should change.
    pub(crate) fn review(
        &mut self,
        leading: &mut Leading<P>,
        replica: &Replica<P>,
        peers: &Peers<P>,
        now: Instant,
        effects: &mut Effects<P>,
    ) -> Option<Config<P>> {
        let is_due = self.review_at.is_some_and(|at| at <= now);
        if !effects.take_review(Review::Voters) && !is_due && !leading.has_candidates() {
            return None;
        }
        self.review_at = None;
        let (_, config) = replica.prefix().config()?;
        let members = peers.members();
        // With a fixed number, no removal is more drastic than another, and every addition is urgent.
        let is_fixed = peers.founders.is_some();
        let voters = if is_fixed { usize::MAX } else { config.voters.len() };
        let voters_for_adding = if is_fixed { 0 } else { config.voters.len() };
        let removals = config.voters.iter().filter_map(|voter| members.remove_at(*voter, voters, leading.since()));
        let additions = members.ranked().iter().filter_map(|peer| members.add_at(*peer, voters_for_adding));
        let awaited = config.voters.iter().any(|voter| peers.statuses().is_elsewhere(*voter, replica.history()));
        self.review_at =
            removals.chain(additions).chain(awaited.then_some(now + TAKEOVER_TIMEOUT)).filter(|at| *at > now).min();
        self.choose(config, leading, replica, peers, now)
    }

    /// Returns the configuration that should follow `config`. No other may be undecided, and a quorum of the current
    /// voters must be reachable.
    fn choose(
        &self,
        config: &Config<P>,
        leading: &mut Leading<P>,
        replica: &Replica<P>,
        peers: &Peers<P>,
        now: Instant,
    ) -> Option<Config<P>> {
        let acceptor = replica.acceptor();
        // Invariant 6: one change at a time. This guards the replacement of a fixed voter too.
        if !acceptor.configs().is_empty() || acceptor.promised() != Some(leading.ballot()) {
            return None;
        }
        if peers.founders.is_some() {
            return fixed::replacement(config, self.departure.is_some(), leading, replica, peers, now);
        }
        let me = peers.me();
        let members = peers.members();
        let wants_out = |voter: P| members.is_leaving(voter) || voter == me && self.departure.is_some();
        let is_overdue = |voter: P| {
            let at = members.remove_at(voter, config.voters.len(), leading.since());
            at.is_some_and(|at| at <= now)
        };
        let stays = |voter: &P| !wants_out(*voter) && (*voter == me || !is_overdue(*voter));
        let mut wanted: Vec<P> = config.voters.iter().copied().filter(stays).collect();
        let candidate = self.next_voter(&wanted, peers, now);
        if let Some(candidate) = candidate.filter(|candidate| leading.keeps_up(*candidate)) {
            wanted.push(candidate);
            if wanted.len() > MAX_VOTERS {
                let ranked = members.in_rank(&wanted);
                let lowest = ranked.into_iter().rev().find(|voter| *voter != me && *voter != candidate);
                wanted.retain(|voter| Some(*voter) != lowest);
            }
        }
        leading.nominate(Vec::from_iter(candidate));
        // A voter of a takeover may not have entered its history yet, and enters only once that has a quorum without it.
        let is_elsewhere = |voter: P| peers.statuses().is_elsewhere(voter, replica.history());
        let is_reachable = |voter: P| voter == me || members.is_reachable(voter) && !is_elsewhere(voter);
        let next = Config::of(&members.in_rank(&wanted))?;
        (next.voters != config.voters && config.is_quorum(QuorumRule::TieBroken, is_reachable)).then_some(next)
    }

    /// Returns the highest-ranked member that should vote and does not. This peer comes first, since it leads. Any
    /// other must have been reachable for long enough, unless no voter is left. Without room, it must outrank a voter.
    fn next_voter(&self, voters: &[P], peers: &Peers<P>, now: Instant) -> Option<P> {
        let me = peers.me();
        let members = peers.members();
        if !voters.contains(&me) && self.departure.is_none() {
            return Some(me);
        }
        let is_steady = |peer: &P| {
            let at = members.add_at(*peer, voters.len());
            at.is_some_and(|at| at <= now || voters.is_empty())
        };
        let is_other = |peer: &P| *peer != me && !voters.contains(peer) && !members.is_leaving(*peer);
        let first = members.ranked().iter().copied().filter(is_other).find(is_steady)?;
        if voters.len() < MAX_VOTERS {
            return Some(first);
        }
        let lowest = members.in_rank(&[voters, &[first]].concat()).into_iter().rev().find(|peer| *peer != me);
        (lowest != Some(first)).then_some(first)
    }

    /// Continues the departure of this peer, if it has begun.
    pub(crate) fn advance_departure(&mut self, situation: &Situation<'_, P>, effects: &mut Effects<P>) {
        if let Some(departure) = &mut self.departure {
            departure.advance(situation, effects);
        }
    }

    /// Sends the status of this log to a leader that leaves, once for each decided configuration. The leader waits
    /// for that.
    pub(crate) fn confirm_to_leaving(&mut self, replica: &Replica<P>, peers: &Peers<P>, effects: &mut Effects<P>) {
        let prefix = replica.prefix();
        let config = (prefix.regime(), prefix.config_index());
        let leaving = peers.leader().filter(|leader| *leader != peers.me() && peers.members().is_leaving(*leader));
        if let Some(leader) = leaving.filter(|_| self.confirmed != config) {
            self.confirmed = config;
            peers.report(leader, replica, effects);
        }
    }

    /// Emits [`LogEvent::Quorum`] if the group lost or regained its quorum, or if other voters are missing now.
    pub(crate) fn review_quorum(&mut self, replica: &Replica<P>, peers: &Peers<P>, effects: &mut Effects<P>) {
        if !effects.take_review(Review::Quorum) {
            return;
        }
        let proposed = || replica.acceptor().configs().first_key_value().map(|(_, config)| config);
        let Some(config) = replica.prefix().config().map(|(_, config)| config).or_else(proposed) else {
            return;
        };
        let is_missing = |voter: &P| !peers.can_vote(*voter, replica);
        let is_trusted = |voter| peers.doubts.of(voter).is_none() || !config.voters.iter().any(is_missing);
        let mut awaited = pending::awaited(replica, peers);
        let held = awaited.is_empty()
            && !peers.is_suspended
            && peers.successor(replica.history(), replica).is_none()
            && config.is_quorum(QuorumRule::Strict, |voter| !is_missing(&voter) && is_trusted(voter));
        awaited.extend(config.voters.iter().filter(|voter| !held && is_missing(voter)));
        let missing: Vec<P> = awaited.into_iter().collect();
        if self.quorum.as_ref() != Some(&(held, missing.clone())) {
            self.quorum = Some((held, missing.clone()));
            effects.emit(LogEvent::Quorum { held, missing });
        }
    }
}
