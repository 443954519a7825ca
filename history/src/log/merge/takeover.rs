//! A forced takeover: the reachable members fork a new history, because a person has declared the other voters dead.

use std::collections::BTreeMap;

use tracing::info;

use crate::Ballot;
use crate::log::effects::Effects;
use crate::log::peers::Peers;
use crate::log::replica::Replica;
use crate::log::{Config, MAX_VOTERS, Peer, Promise};

/// Returns a ballot above all that were `seen`. That of a takeover also names the history that it would begin. A blank
/// log has none.
pub(crate) fn next_ballot<P: Peer>(
    seen: Option<Ballot<P>>,
    is_takeover: bool,
    me: P,
    own: &Replica<P>,
) -> Option<Ballot<P>> {
    let history = own.history()?;
    let latest = seen.map_or(history, |seen| seen.regime.max(history));
    Some(Ballot::above(seen, if is_takeover { latest.taken_over(me) } else { latest }, me))
}

/// Forks the log. The highest-ranked of those that have promised become its voters, this peer among them.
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
    let related = promises.iter().filter(|(_, promise)| promise.regime.is_some() && !promise.withheld);
    let mut voters = peers.members().in_rank(&related.map(|(peer, _)| *peer).collect::<Vec<_>>());
    if let Some(founders) = &peers.founders {
        // Missing voters keep the remaining seats until spares replace them, so that a quorum never gets smaller.
        let seated = &replica.prefix().config().map_or(founders, |(_, config)| config).voters;
        voters.retain(|peer| peers.has_durable_state(*peer));
        let missing: Vec<P> = seated.iter().copied().filter(|voter| !voters.contains(voter)).collect();
        voters.extend(missing);
        voters.truncate(seated.len());
    } else {
        voters.truncate(MAX_VOTERS);
        if !voters.contains(&peers.me()) {
            voters.pop();
            voters.push(peers.me());
        }
    }
    if let Some(config) = Config::of(&voters) {
        info!(?ballot, ?voters, index = replica.decided(), "taking over");
        replica.take_over(config, ballot, effects);
    }
}
