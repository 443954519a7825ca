//! What a promise is worth when the logs belong to different histories.
//!
//! With one history, the only candidate is the greatest log, it is eligible, and every promise counts.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::Regime;
use crate::log::peers::Peers;
use crate::log::replica::Replica;
use crate::log::{Fork, Peer, Prepare, Promise};

/// What a voter's log has in common with that of a leader. With one history, all three hold.
pub(crate) struct Kinship {
    /// The leader could learn this voter's decided entries.
    pub(crate) shares_prefix: bool,
    /// The accepted logs belong to one history, so their ballots order them.
    pub(crate) shares_log: bool,
    /// The leader knows this voter's history at all. Otherwise the voter withholds its entries.
    pub(crate) is_related: bool,
}

impl Kinship {
    pub(crate) fn with<P: Peer>(leader: &Prepare<P>, own: &Replica<P>) -> Self {
        let is_known =
            |history: Option<Regime<P>>| history.is_some() && [leader.chain, leader.regime].contains(&history);
        let shares_prefix = is_known(own.decided_history());
        let accepted = own.accepted_history();
        Self { shares_prefix, shares_log: leader.regime == accepted, is_related: shares_prefix || is_known(accepted) }
    }
}

/// Returns the greatest log of each history, with its peer. The latest takeover comes first, since it may have been
/// decided. For another takeover, the log that was accepted last comes first.
pub(crate) fn candidates<P: Peer>(
    promises: &BTreeMap<P, Promise<P>>,
    me: P,
    is_takeover: bool,
) -> Vec<(P, &Promise<P>)> {
    let rank = |(peer, promise): &(P, &Promise<P>)| (promise.rank(), *peer == me);
    let mut greatest = BTreeMap::new();
    for (peer, promise) in promises {
        let Some(history) = promise.regime.filter(|_| !promise.withheld) else { continue };
        let known = greatest.entry(history).or_insert((*peer, promise));
        if rank(known) < rank(&(*peer, promise)) {
            *known = (*peer, promise);
        }
    }
    let mut candidates: Vec<_> = greatest.into_values().rev().collect();
    if is_takeover {
        candidates.sort_by_key(|candidate| Reverse(rank(candidate)));
    }
    candidates
}

/// Returns the peers whose promises count towards a quorum for the `greatest` log of a history.
///
/// A peer that has abandoned entries counts like one with an empty log, if it acknowledged them under a lower ballot than
/// that of the greatest log, which then contains those that were chosen.
pub(crate) fn counted<P: Peer>(promises: &BTreeMap<P, Promise<P>>, greatest: &Promise<P>) -> BTreeSet<P> {
    let counts = |promise: &Promise<P>| {
        if promise.regime == greatest.regime && promise.accepted.is_some() {
            !promise.withheld
        } else {
            promise.left.is_none() || promise.left < greatest.accepted
        }
    };
    promises.iter().filter(|(_, promise)| counts(promise)).map(|(peer, _)| *peer).collect()
}

/// Returns the peers with newer logs. A leader asks them even if they have no vote, because their ballot can validate
/// the promise of a voter that has abandoned its log.
pub(crate) fn witnesses<P: Peer>(own: &Replica<P>, peers: &Peers<P>) -> impl Iterator<Item = P> {
    peers.statuses().accepted_beyond(own.history(), own.accepted_here())
}

/// Returns true if a promised log belongs to another history than the accepted log here.
pub(crate) fn is_foreign<P: Peer>(promise: &Promise<P>, own: &Replica<P>) -> bool {
    promise.accepted.is_some() && promise.regime != own.accepted_history()
}

/// Returns true if this peer may lead a promised log, or its own for `None`, without giving up a decided entry. That log
/// belongs to this history, or to a takeover that forked after the prefix.
pub(crate) fn is_eligible<P: Peer>(promise: Option<&Promise<P>>, own: &Replica<P>) -> bool {
    if promise.is_none_or(|promise| promise.regime == own.accepted_history()) && has_failed_takeover(own) {
        return false;
    }
    let Some(promise) = promise.filter(|promise| promise.accepted.is_some() && !own.is_of(promise.regime)) else {
        return true;
    };
    fork_of(promise).zip(own.prefix().hash_at(promise.from)).is_some_and(|(fork, hash)| {
        let before_fork = 0..fork.index.saturating_sub(promise.from);
        own.decided() <= fork.index && promise.entries.hash_after(hash, before_fork) == fork.hash
    })
}

/// Returns the last takeover among the promised entries.
pub(crate) fn fork_of<P: Peer>(promise: &Promise<P>) -> Option<Fork<P>> {
    promise.entries.configs(promise.from).rev().find_map(|(_, config)| config.fork)
}

/// Returns the history of a promiser's prefix, if this peer can learn further decided entries from it.
pub(crate) fn longer_prefix<P: Peer>(promise: &Promise<P>, own: &Replica<P>) -> Option<Regime<P>> {
    promise.chain.filter(|_| !promise.withheld && own.is_of(promise.chain) && own.decided() < promise.decided)
}

/// Returns true if the accepted log has a takeover at whose fork point something else was decided.
pub(crate) fn has_failed_takeover<P: Peer>(own: &Replica<P>) -> bool {
    let mut forks = own.acceptor().configs().values().filter_map(|config| config.fork);
    forks.any(|fork| fork.index < own.decided() && own.prefix().lineage().at(fork.index + 1) != Some(fork.regime))
}
