//! When a peer may enter another history, or give up its own.

use std::time::Instant;

use crate::Regime;
use crate::log::Peer;
use crate::log::clock::Clock;
use crate::log::limits::TAKEOVER_TIMEOUT;
use crate::log::peers::Peers;
use crate::log::quorum::QuorumRule;
use crate::log::replica::Replica;

/// Returns true if this peer has founded a log that nobody has used, and a peer in reach has a used one on its disk.
/// It then leads nothing until it has adopted that history, which would otherwise lose for want of a quorum.
pub(crate) fn must_adopt<P: Peer>(peers: &Peers<P>, replica: &Replica<P>) -> bool {
    peers.founders.is_none()
        && replica.is_unused_foundation_of(peers.me())
        && peers.disks().values().any(|disk| disk.is_used)
}

/// Returns the history that this peer [must adopt](must_adopt) and a member to get it from, once one is known.
pub(crate) fn to_adopt<P: Peer>(peers: &Peers<P>, replica: &Replica<P>) -> Option<(P, Regime<P>)> {
    if !must_adopt(peers, replica) {
        return None;
    }
    let used = peers
        .disks()
        .iter()
        .filter(|(peer, disk)| disk.is_used && peers.statuses().is_elsewhere(**peer, replica.decided_history()));
    let histories = used.filter_map(|(peer, _)| Some((*peer, peers.statuses().get(*peer)?.regime()?)));
    histories.max_by_key(|(peer, regime)| (peers.leader() == Some(*peer), peers.statuses().members(*regime).count()))
}

/// Returns the peer whose history may replace this one: the elected leader, unless there is one to adopt.
pub(crate) fn guide<P: Peer>(peers: &Peers<P>, replica: &Replica<P>) -> Option<(P, Regime<P>)> {
    to_adopt(peers, replica).or(peers.leader().zip(peers.leader_history()))
}

/// Returns true if this log may learn entries of another history without giving up any decided entry.
///
/// It may if it has accepted the beginning of that history. Otherwise the elected leader must be of that history,
/// and be sure of it unless this log has no vote on record. If no leader has shown a history, this log must have no
/// decided entry, or neither a vote nor a promise.
pub(crate) fn may_enter<P: Peer>(peers: &Peers<P>, regime: Regime<P>, replica: &Replica<P>) -> bool {
    let acceptor = replica.acceptor();
    let votes = acceptor.accepted().is_some() || acceptor.abandoned().is_some();
    match peers.view() {
        _ if replica.accepted_history() == Some(regime) => true,
        Some(view) if view.regime.is_some() => view.regime == Some(regime) && (view.sure || !votes),
        _ => replica.decided_history().is_none() || !votes && acceptor.promised().is_none(),
    }
}

/// Returns true if this peer may give up its history for `regime`. The elected leader must have shown that it is
/// sure of that one, unless this peer has only an unused log to lose.
pub(crate) fn may_switch<P: Peer>(peers: &Peers<P>, regime: Regime<P>, replica: &Replica<P>, now: Instant) -> bool {
    peers.view().is_some_and(|view| view.sure && view.regime == Some(regime)) && may_leave(peers, replica, now)
        || to_adopt(peers, replica).is_some_and(|(_, stored)| stored == regime)
}

/// Returns true if this peer may give up its history at all, for one of three reasons. The history confirms no
/// line. Its quorum is reachable, and the group prefers another all the same. Too many of its voters have been away
/// for too long.
fn may_leave<P: Peer>(peers: &Peers<P>, replica: &Replica<P>, now: Instant) -> bool {
    let Some((_, config)) = replica.prefix().config() else {
        return true;
    };
    let may_return = |voter: P| {
        let back_by = peers.members().remove_at(voter, config.voters.len(), peers.started());
        peers.is_present(voter, replica) || back_by.is_some_and(|at| now < at)
    };
    replica.prefix().applied().is_empty()
        || peers.statuses().has_quorum(peers.me(), &replica.status())
        || !config.is_quorum(QuorumRule::TieBroken, may_return)
}

/// Returns the time from which this peer prefers one history to another without waiting for more statuses.
pub(crate) fn view_settles_at<P: Peer>(peers: &Peers<P>, replica: &Replica<P>, clock: Clock) -> Instant {
    let all_known = peers.statuses().len() >= peers.members().reachable().count() && !awaits_voters(peers, replica);
    peers.members().changed_at() + if all_known { clock.heartbeat } else { TAKEOVER_TIMEOUT }
}

/// Returns true if several histories have met, and a voter of one may still come: networks meet link by link.
fn awaits_voters<P: Peer>(peers: &Peers<P>, replica: &Replica<P>) -> bool {
    let own = replica.prefix().config().map(|(_, config)| config);
    let mut voters = peers.statuses().configs().chain(own).flat_map(|config| &config.voters);
    peers.statuses().any_elsewhere(replica.history())
        && voters.any(|voter| *voter != peers.me() && peers.members().may_come(*voter))
}

/// Returns true if a leader knows of no reachable history that the group prefers to its own. `best` is the preferred one.
pub(crate) fn is_unrivalled<P: Peer>(
    peers: &Peers<P>,
    best: Option<Regime<P>>,
    replica: &Replica<P>,
    clock: Clock,
) -> bool {
    let own = replica.decided_history();
    view_settles_at(peers, replica, clock) <= clock.now && best == own && replica.accepted_history() == own
}
