//! The choice of voters in a group whose number of voters is fixed: a lost voter is replaced and never dropped,
//! and the number changes only on request.

use std::time::Instant;

use crate::log::MAX_VOTERS;
use crate::log::entry::{Config, Peer};
use crate::log::paxos::leader::Leading;
use crate::log::peers::Peers;
use crate::log::quorum::QuorumRule;
use crate::log::replica::Replica;

/// Returns the configuration in which spares that have caught up take the places of lost voters. `leaves` is true if
/// this leader is leaving.
///
/// Several seats can change hands in one step, which matters when all voters leave together and have only seconds for it.
pub(crate) fn replacement<P: Peer>(
    config: &Config<P>,
    leaves: bool,
    leading: &mut Leading<P>,
    replica: &Replica<P>,
    peers: &Peers<P>,
    now: Instant,
) -> Option<Config<P>> {
    let me = peers.me();
    let members = peers.members();
    let is_lost = |voter: &P| match *voter {
        voter if voter == me => leaves || peers.has_failed_disk(me),
        voter => {
            let is_overdue = members.remove_at(voter, usize::MAX, leading.since()).is_some_and(|at| at <= now);
            is_overdue || members.is_leaving(voter) || peers.has_failed_disk(voter)
        }
    };
    let lost: Vec<P> = config.voters.iter().copied().filter(is_lost).collect();
    let is_steady = |peer: &P| if *peer == me { !leaves } else { members.add_at(*peer, 0).is_some_and(|at| at <= now) };
    let mut candidates = Vec::new();
    if !lost.is_empty() {
        candidates.extend(spares(config, peers).filter(is_steady));
        // Otherwise a spare on a thin link would keep the seat from one that is current.
        candidates.sort_by_key(|spare| leading.is_behind(*spare));
        candidates.truncate(lost.len());
    }
    leading.nominate(candidates.clone());
    candidates.retain(|spare| leading.keeps_up(*spare));
    if candidates.is_empty() {
        return None;
    }
    let replaced = &lost[..candidates.len()];
    let mut voters = candidates;
    voters.extend(config.voters.iter().filter(|voter| !replaced.contains(voter)));
    let next = Config::of(&members.in_rank(&voters))?;
    [config, &next]
        .iter()
        .all(|of| of.is_quorum(QuorumRule::Strict, |voter| peers.can_vote(voter, replica)))
        .then_some(next)
}

/// Returns the configuration with `count` voters that should follow, once its new voters have caught up. Those that stay
/// are the leader, and then the healthy voters by rank.
///
/// The number changes in one step. The old and the new majorities need not overlap, because a leader needs a quorum of
/// each live configuration.
pub(crate) fn resized<P: Peer>(
    count: usize,
    leading: &mut Leading<P>,
    replica: &Replica<P>,
    peers: &Peers<P>,
) -> Option<Config<P>> {
    let (_, config) = replica.prefix().config()?;
    let missing = count.saturating_sub(config.voters.len());
    leading.recruit(if missing > 0 { spares(config, peers).take(MAX_VOTERS).collect() } else { Vec::new() });
    // Invariant 6: one change at a time.
    if count == config.voters.len() || !replica.acceptor().configs().is_empty() {
        return None;
    }
    let is_healthy = |peer: P| {
        let stays = peers.can_vote(peer, replica) && !peers.members().is_leaving(peer);
        stays && peers.has_durable_state(peer) && leading.keeps_up(peer)
    };
    let mut voters = peers.members().in_rank(&config.voters);
    voters.sort_by_key(|voter| {
        (!peers.can_vote(*voter, replica), !peers.has_durable_state(*voter), *voter != peers.me())
    });
    voters.extend(spares(config, peers).filter(|spare| is_healthy(*spare)));
    let next = Config::of(&peers.members().in_rank(voters.get(..count)?))?;
    let has_quorum = config.is_quorum(QuorumRule::Strict, |voter| peers.can_vote(voter, replica));
    (has_quorum && next.is_quorum(QuorumRule::Strict, is_healthy)).then_some(next)
}

/// Returns the members that could take a voter's place, the highest-ranked first.
pub(crate) fn spares<P: Peer>(config: &Config<P>, peers: &Peers<P>) -> impl Iterator<Item = P> {
    let is_spare =
        |peer: &P| !config.has(*peer) && peers.has_durable_state(*peer) && !peers.members().is_leaving(*peer);
    peers.members().ranked().iter().copied().filter(is_spare)
}
