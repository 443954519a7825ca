//! Chooses the voters of a group whose number of voters is fixed.
//!
//! Suppose that a, b and c have the three seats among the voters, and that c is lost. c is never just dropped, because
//! a quorum must not get smaller. Instead the leader gives c's seat to a *spare*, a member with a working disk that
//! does not vote. The leader first *nominates* the spare, which means that it starts to send it the log. It proposes
//! the next configuration once the spare has caught up. Without a spare, c keeps its seat.
//!
//! The caller may also ask for a [`Swap`], which moves the seat of a voter that is not lost in the same way.
//!
//! A voter can vote only if it is in reach, has a working disk, and agrees with this log. The number of seats changes
//! only on request. See decisions 10 and 27 in `docs/decisions`.

use std::time::Instant;

use crate::log::MAX_VOTERS;
use crate::log::entry::{Config, Peer};
use crate::log::paxos::leader::Leading;
use crate::log::peers::Peers;
use crate::log::peers::members::Swap;
use crate::log::quorum::QuorumRule;
use crate::log::replica::Replica;

/// Whether the leader itself means to remain in the group.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Intent {
    Stay,
    Leave,
}

/// Nominates spares for the seats of lost voters, or else the spare of a [`Swap`]. Returns the configuration that seats
/// those that have caught up.
///
/// Several seats can change hands in one step, which matters when all voters leave together and have only seconds for
/// it. The caller makes sure that `config` is in force, and that no other configuration is undecided.
pub(crate) fn replacement<P: Peer>(
    config: &Config<P>,
    intent: Intent,
    leading: &mut Leading<P>,
    replica: &Replica<P>,
    peers: &Peers<P>,
    now: Instant,
) -> Option<Config<P>> {
    let me = peers.me();
    let members = peers.members();
    // `remove_at` says when an unreachable voter is overdue, and `add_at` when a member has been reachable for long
    // enough to count as steady. They choose these waits by the number of voters. Here both get a number that means the
    // shorter wait, because a replacement loses no copy of the log, and an empty seat is urgent.
    let is_lost = |&voter: &P| {
        if voter == me {
            return intent == Intent::Leave || peers.has_failed_disk(me);
        }
        let is_overdue = members.remove_at(voter, usize::MAX, leading.since()).is_some_and(|at| at <= now);
        is_overdue || members.is_leaving(voter) || peers.has_failed_disk(voter)
    };
    let is_steady = |&peer: &P| {
        if peer == me { intent == Intent::Stay } else { members.add_at(peer, 0).is_some_and(|at| at <= now) }
    };
    let mut leavers: Vec<P> = config.voters.iter().copied().filter(is_lost).collect();
    let mut candidates = Vec::new();
    if !leavers.is_empty() {
        candidates.extend(spares(config, peers).filter(is_steady));
        // Spares that lag go last. Otherwise one on a thin link would keep the seat from one that is current.
        candidates.sort_by_key(|spare| leading.is_behind(*spare));
        candidates.truncate(leavers.len());
    } else if let Some(Swap { voter, spare }) = peers.swap
        && config.has(voter)
        && spares(config, peers).any(|other| other == spare)
    {
        // A swap adds no vote, so it waits while a spare could fill the seat of a lost voter.
        leavers.push(voter);
        candidates.push(spare);
    }
    leading.nominate(candidates.clone());
    // A voter that lags cannot acknowledge new entries, so a quorum that needs it would stall until it has caught up.
    candidates.retain(|spare| leading.keeps_up(*spare));
    if candidates.is_empty() {
        return None;
    }
    let replaced = &leavers[..candidates.len()];
    let mut voters = candidates;
    voters.extend(config.voters.iter().filter(|voter| !replaced.contains(voter)));
    let next = Config::of(&members.in_rank(&voters))?;
    // The present voters have to decide the change, and the next ones everything after it.
    let has_quorum = |config: &Config<P>| config.is_quorum(QuorumRule::Strict, |voter| peers.can_vote(voter, replica));
    if has_quorum(config) && has_quorum(&next) { Some(next) } else { None }
}

/// Returns the configuration with `count` voters that should follow, once enough spares have caught up. The caller
/// makes sure that `count` is odd and at most `MAX_VOTERS`.
///
/// The number changes in one step, rather than seat by seat as in Raft, where a crash could leave it even. The old and
/// the new majorities need not overlap, because a leader needs a quorum of each configuration that may be in force.
pub(crate) fn resized<P: Peer>(
    count: usize,
    leading: &mut Leading<P>,
    replica: &Replica<P>,
    peers: &Peers<P>,
) -> Option<Config<P>> {
    let config = replica.prefix().config()?;
    // The leader sends its log to the spares that it recruits, so that they catch up before they get a seat.
    let grows = count > config.voters.len();
    leading.recruit(if grows { spares(config, peers).take(MAX_VOTERS).collect() } else { Vec::new() });
    // No configuration is proposed while another is undecided (invariant 6 in `log/mod.rs`).
    if count == config.voters.len() || !replica.acceptor().configs().is_empty() {
        return None;
    }
    let is_healthy = |peer: P| {
        let stays = peers.can_vote(peer, replica) && !peers.members().is_leaving(peer);
        stays && peers.has_durable_state(peer) && leading.keeps_up(peer)
    };
    // The first `count` of this list get the seats. Voters that can vote come first, among them those whose disk has
    // all that a voter must hold, and among those the leader. The sort is stable, so rank decides the rest. Spares
    // follow all voters.
    let mut voters = peers.members().in_rank(&config.voters);
    voters.sort_by_key(|voter| {
        (!peers.can_vote(*voter, replica), !peers.has_durable_state(*voter), *voter != peers.me())
    });
    voters.extend(spares(config, peers).filter(|spare| is_healthy(*spare)));
    let next = Config::of(&peers.members().in_rank(voters.get(..count)?))?;
    // The present voters have to decide the change, and the group must not stop as soon as they have.
    let has_quorum = config.is_quorum(QuorumRule::Strict, |voter| peers.can_vote(voter, replica));
    if has_quorum && next.is_quorum(QuorumRule::Strict, is_healthy) { Some(next) } else { None }
}

/// Returns the members that could take a voter's place, the highest-ranked first. A spare needs the log on a working
/// disk, and must not be leaving itself.
pub(crate) fn spares<P: Peer>(config: &Config<P>, peers: &Peers<P>) -> impl Iterator<Item = P> {
    let is_spare =
        |peer: &P| !config.has(*peer) && peers.has_durable_state(*peer) && !peers.members().is_leaving(*peer);
    peers.members().ranked().iter().copied().filter(is_spare)
}
