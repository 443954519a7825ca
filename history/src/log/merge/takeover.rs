//! A forced takeover: the reachable members fork a new history, because a person has declared the other voters dead.
//!
//! A takeover runs phase 1 without a quorum, so its log may lack chosen entries. Invariants 1 and 4 survive because
//! they hold within a history, and that log begins another.

use std::collections::BTreeMap;
use std::time::Duration;

use tracing::info;

use crate::Ballot;
use crate::log::effects::Effects;
use crate::log::merge::policy;
use crate::log::peers::Peers;
use crate::log::replica::Replica;
use crate::log::{Config, MAX_VOTERS, Peer, Promise};

/// The kind of an attempt to lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Attempt {
    /// It needs a quorum, and continues a history.
    Ordinary,
    /// It makes do with the members that answer, and forks a history.
    Takeover,
}

/// Returns a ballot above all that were `seen` (rule 1), or `None` if the own log is blank.
pub(crate) fn next_ballot<P: Peer>(
    seen: Option<Ballot<P>>,
    attempt: Attempt,
    me: P,
    own: &Replica<P>,
    wall_clock: Option<Duration>,
) -> Option<Ballot<P>> {
    let history = own.history()?;
    let latest = seen.map_or(history, |seen| seen.history_id.join(history));
    let high_part = match attempt {
        Attempt::Ordinary => match wall_clock {
            Some(now) if seen.is_none() || latest.lacks_stamp_for(history) => latest.stamped(now),
            _ => latest,
        },
        // This is also the id of the history that the takeover would begin.
        Attempt::Takeover => latest.taken_over(me),
    };
    // Invariant 3: the ballot contains this peer's id, so no other peer can take it.
    Some(Ballot::above(seen, high_part, me))
}

/// Returns true while this peer is learning decided entries from a reachable one. A fork would give them up, and that
/// peer's promise cannot say so: it refuses a leader that has missed a configuration.
pub(crate) fn must_catch_up<P: Peer>(own: &Replica<P>, peers: &Peers<P>) -> bool {
    let history = own.decided_history();
    let agreeing = peers.members().reachable().filter(|peer| !peers.divergence.has(*peer));
    agreeing.filter_map(|peer| peers.statuses().get(peer)).any(|theirs| {
        let continues_own = own.decided() < theirs.decided && theirs.lineage.at(own.decided()) == history;
        continues_own && theirs.history_id().is_some_and(|it| Some(it) == history || policy::may_enter(peers, it, own))
    })
}

/// Forks the log (rule 2). The highest-ranked of those that have promised become its voters.
pub(crate) fn begin<P: Peer>(
    ballot: Ballot<P>,
    promises: &BTreeMap<P, Promise<P>>,
    replica: &mut Replica<P>,
    peers: &Peers<P>,
    effects: &mut Effects<P>,
) {
    if replica.is_blank() {
        return replica.begin(peers.foundation(), effects);
    }
    // A member of another history cannot vote before it has switched to this one.
    let related = promises.iter().filter(|(_, promise)| promise.history_id.is_some() && !promise.withheld);
    let related: Vec<P> = related.map(|(peer, _)| *peer).collect();
    let ranked = peers.members().in_rank(&related);
    let voters = match &peers.founders {
        Some(founders) => {
            let in_force = replica.prefix().config().unwrap_or(founders);
            fixed_voters(ranked, &in_force.voters, peers)
        }
        None => dynamic_voters(ranked, peers.me()),
    };
    if let Some(config) = Config::of(&voters) {
        info!(?ballot, ?voters, index = replica.decided(), "taking over");
        replica.take_over(config, ballot, effects);
    }
}

/// Fills as many seats as the `previous` voters had, first with those of `ranked` that have the state on disk.
fn fixed_voters<P: Peer>(ranked: Vec<P>, previous: &[P], peers: &Peers<P>) -> Vec<P> {
    let mut voters = ranked;
    // A voter without the state could acknowledge nothing (invariant 7).
    voters.retain(|peer| peers.has_durable_state(*peer));
    // Missing voters keep the remaining seats until spares replace them, so that a quorum never gets smaller.
    let missing: Vec<P> = previous.iter().copied().filter(|voter| !voters.contains(voter)).collect();
    voters.extend(missing);
    voters.truncate(previous.len());
    voters
}

/// Returns the first of `ranked`. If the leader is not among them, it replaces the last.
fn dynamic_voters<P: Peer>(ranked: Vec<P>, leader: P) -> Vec<P> {
    let mut voters = ranked;
    voters.truncate(MAX_VOTERS);
    if !voters.contains(&leader) {
        voters.pop();
        voters.push(leader);
    }
    voters
}
