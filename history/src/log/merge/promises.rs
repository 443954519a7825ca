//! What a promise is worth when the logs belong to different histories (rule 3).
//!
//! Plain Paxos continues the greatest log of a quorum. With several histories, phase 1 asks three questions instead:
//!
//! 1. Which logs are [`candidates`]? The greatest of each history.
//! 2. Which of them [is eligible](is_eligible)? One that costs the leader no decided entry.
//! 3. Which promises are [`counted`] towards its quorum? Those that cannot hide a chosen entry of its history.
//!
//! With one history, the only candidate is the greatest log, it is eligible, and every promise counts.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::HistoryId;
use crate::log::merge::takeover::Attempt;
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
        let is_known = |history: Option<HistoryId<P>>| {
            history.is_some() && [leader.decided_history, leader.history_id].contains(&history)
        };
        let shares_prefix = is_known(own.decided_history());
        let accepted = own.accepted_history();
        Self {
            shares_prefix,
            shares_log: leader.history_id == accepted,
            is_related: shares_prefix || is_known(accepted),
        }
    }
}

/// The greatest promised log of one history.
#[derive(Clone, Copy)]
pub(crate) struct Candidate<'a, P> {
    pub(crate) peer: P,
    pub(crate) promise: &'a Promise<P>,
}

/// The log that a leader would continue if it chose a candidate.
#[derive(Clone, Copy)]
pub(crate) enum LogToLead<'a, P> {
    /// Its own accepted log, to which the candidate adds nothing.
    Own,
    /// The log that another peer has promised.
    Promised(&'a Promise<P>),
}

/// Returns the greatest log of each history, in the order in which the leader tries them.
pub(crate) fn candidates<P: Peer>(
    promises: &BTreeMap<P, Promise<P>>,
    me: P,
    attempt: Attempt,
) -> Vec<Candidate<'_, P>> {
    // Among equal logs the own one wins, since all of its entries are here.
    let rank = |candidate: &Candidate<'_, P>| (candidate.promise.rank(), candidate.peer == me);
    let mut by_history = BTreeMap::new();
    for (peer, promise) in promises {
        if let Some(history) = promise.history_id
            && !promise.withheld
        {
            let candidate = Candidate { peer: *peer, promise };
            let greatest = by_history.entry(history).or_insert(candidate);
            if rank(greatest) < rank(&candidate) {
                *greatest = candidate;
            }
        }
    }
    // The latest takeover comes first, since it may have been decided.
    let mut candidates: Vec<_> = by_history.into_values().rev().collect();
    if attempt == Attempt::Takeover {
        // A takeover needs no quorum, so nothing else would keep it from choosing a stale log of a later history.
        candidates.sort_by_key(|candidate| Reverse(rank(candidate)));
    }
    candidates
}

/// Returns true if this peer may lead a log without giving up a decided entry (invariant 2).
///
/// The first row that applies decides. `choose_log` goes on to compare an eligible log with the prefix.
///
/// | the log | eligible |
/// | --- | --- |
/// | is the own one | unless it [has a failed takeover](has_failed_takeover) |
/// | belongs to the same failed takeover as the own one | no |
/// | has no ballot, and so no undecided entries | yes |
/// | belongs to the history of the own prefix or accepted log | yes |
/// | has a takeover that provably forks at or after the end of the own prefix | yes |
/// | is any other | no |
pub(crate) fn is_eligible<P: Peer>(log: LogToLead<'_, P>, own: &Replica<P>) -> bool {
    match log {
        LogToLead::Own => !has_failed_takeover(own),
        LogToLead::Promised(log) if log.history_id == own.accepted_history() && has_failed_takeover(own) => false,
        LogToLead::Promised(log) if log.accepted.is_none() => true,
        LogToLead::Promised(log) if own.is_of(log.history_id) => true,
        LogToLead::Promised(log) => forks_after_prefix(log, own),
    }
}

/// Returns true if a promised log has a takeover that forks off the own log, and not before the end of the prefix.
fn forks_after_prefix<P: Peer>(promise: &Promise<P>, own: &Replica<P>) -> bool {
    let Some(fork) = fork_of(promise) else { return false };
    let Some(own_hash) = own.prefix().hash_at(promise.from) else { return false };
    // The promised entries lead from the own hash to that of the fork only if both logs are the same before them.
    let before_fork = 0..fork.index.saturating_sub(promise.from);
    own.decided() <= fork.index && promise.entries.hash_after(own_hash, before_fork) == fork.hash
}

/// Returns the peers whose promises count towards a quorum for the `greatest` log of a history X.
///
/// This upholds invariant 4 across switches. The quorum shares a voter with each quorum that chose an entry of X, so a
/// voter may count only if `greatest` has every entry of X that the voter helped to choose.
///
/// | the voter | counts | because |
/// | --- | --- | --- |
/// | has accepted a log of X, and offers it | yes | `greatest` is at least as great |
/// | has accepted a log of X, and withholds it | no | that log may be greater |
/// | has none, and never abandoned a log | yes | it has acknowledged nothing in X |
/// | has none, and its abandoned ballot is below that of `greatest` | yes | `greatest` was established later |
/// | has none, and its abandoned ballot is not below | no | it may have dropped a chosen entry that `greatest` lacks |
pub(crate) fn counted<P: Peer>(promises: &BTreeMap<P, Promise<P>>, greatest: &Promise<P>) -> BTreeSet<P> {
    let counts = |promise: &Promise<P>| {
        let has_log_of_history = promise.history_id == greatest.history_id && promise.accepted.is_some();
        if has_log_of_history {
            !promise.withheld
        } else {
            promise.abandoned.is_none() || promise.abandoned < greatest.accepted
        }
    };
    promises.iter().filter(|(_, promise)| counts(promise)).map(|(peer, _)| *peer).collect()
}

/// Returns the peers with newer logs. A leader asks them even if they have no vote, because their ballot can validate
/// the promise of a voter that has abandoned its log.
pub(crate) fn holders_of_later_logs<P: Peer>(own: &Replica<P>, peers: &Peers<P>) -> impl Iterator<Item = P> {
    peers.statuses().accepted_beyond(own.history(), own.accepted_here())
}

/// Returns true if a promised log belongs to another history than the accepted log here.
pub(crate) fn is_foreign<P: Peer>(promise: &Promise<P>, own: &Replica<P>) -> bool {
    promise.accepted.is_some() && promise.history_id != own.accepted_history()
}

/// Returns the last takeover among the promised entries.
pub(crate) fn fork_of<P: Peer>(promise: &Promise<P>) -> Option<Fork<P>> {
    promise.entries.configs(promise.from).rev().find_map(|(_, config)| config.fork)
}

/// Returns the history of a promiser's prefix, if this peer can learn further decided entries from it.
pub(crate) fn longer_prefix<P: Peer>(promise: &Promise<P>, own: &Replica<P>) -> Option<HistoryId<P>> {
    let is_related = !promise.withheld && own.is_of(promise.decided_history);
    if is_related && own.decided() < promise.decided { promise.decided_history } else { None }
}

/// Returns true if the accepted log has a takeover at whose fork point something else was decided.
pub(crate) fn has_failed_takeover<P: Peer>(own: &Replica<P>) -> bool {
    let mut forks = own.acceptor().configs().values().filter_map(|config| config.fork);
    forks.any(|fork| fork.index < own.decided() && own.prefix().lineage().at(fork.index + 1) != Some(fork.history_id))
}
