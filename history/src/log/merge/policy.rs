//! When a peer may enter another history, or give up its own (rule 5).
//!
//! | move | what the peer loses | allowed by |
//! | --- | --- | --- |
//! | *enter* a history that continues its prefix | at most its undecided entries | [`may_enter`] |
//! | *switch* to the history of a sure leader | its entries after the last common index | [`may_switch`] |
//! | *adopt* a stored history | a log that it founded and nobody used | [`must_adopt`] |
//!
//! A leader is *sure* if it [is unrivalled](is_unrivalled), and a quorum has answered it since reachability last
//! changed.

use std::time::Instant;

use crate::HistoryId;
use crate::log::Peer;
use crate::log::clock::Clock;
use crate::log::limits::TAKEOVER_TIMEOUT;
use crate::log::peers::{HistorySource, Peers};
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
fn to_adopt<P: Peer>(peers: &Peers<P>, replica: &Replica<P>) -> Option<HistorySource<P>> {
    if !must_adopt(peers, replica) {
        return None;
    }
    let statuses = peers.statuses();
    let with_used_disk = peers.disks().iter().filter(|(_, disk)| disk.is_used).map(|(peer, _)| *peer);
    let sources = with_used_disk
        .filter(|peer| statuses.is_elsewhere(*peer, replica.decided_history()))
        .filter_map(|peer| Some(HistorySource { history: statuses.get(peer)?.history_id()?, peer }));
    // The leader's history is the likeliest to last, and after it the one with the most members.
    sources.max_by_key(|source| (peers.leader() == Some(source.peer), statuses.members(source.history).count()))
}

/// Returns the history to which this peer [may switch](may_switch): one to adopt, or else that of the elected leader.
pub(crate) fn switch_target<P: Peer>(peers: &Peers<P>, replica: &Replica<P>, now: Instant) -> Option<HistorySource<P>> {
    let target = match to_adopt(peers, replica) {
        Some(stored) => stored,
        None => HistorySource { history: peers.leader_history()?, peer: peers.leader()? },
    };
    may_switch(peers, target.history, replica, now).then_some(target)
}

/// Returns true if this log may learn entries of another history without giving up any decided entry.
///
/// Entering abandons the accepted log, which may cost the old history a vote. The first row that applies decides:
///
/// | situation | may enter |
/// | --- | --- |
/// | this log has accepted the beginning of that history | yes |
/// | the elected leader has shown that history | if it is sure, or this peer has never voted |
/// | the elected leader has shown another history | no |
/// | no leader has shown a history | if nothing is decided here, or this peer has neither voted nor promised |
/// | the same, with fixed voters | also if this peer has neither a seat nor an accepted log |
pub(crate) fn may_enter<P: Peer>(peers: &Peers<P>, history: HistoryId<P>, replica: &Replica<P>) -> bool {
    if replica.accepted_history() == Some(history) {
        return true;
    }
    let acceptor = replica.acceptor();
    let has_voted = acceptor.accepted().is_some() || acceptor.abandoned().is_some();
    // An empty host that is elected while it catches up promises its own ballot, although it has no seat to lose.
    let is_newcomer =
        || peers.founders.is_some() && acceptor.accepted().is_none() && !replica.live_voters().contains(&peers.me());
    match peers.view() {
        Some(view) if view.history_id == Some(history) => view.sure || !has_voted,
        Some(view) if view.history_id.is_some() => false,
        _ => replica.decided_history().is_none() || (!has_voted && acceptor.promised().is_none()) || is_newcomer(),
    }
}

/// Returns true if this peer may give up its own history for `history`. The elected leader must have shown that it is
/// sure of that one, unless this peer has only an unused log to lose, or [`rejoins`] it.
pub(crate) fn may_switch<P: Peer>(peers: &Peers<P>, history: HistoryId<P>, replica: &Replica<P>, now: Instant) -> bool {
    let has_sure_leader = peers.view().is_some_and(|view| view.sure && view.history_id == Some(history));
    let is_adoption = to_adopt(peers, replica).is_some_and(|stored| stored.history == history);
    // A leader that has not met the successor yet can be sure of a history that was given up.
    let is_current = || peers.successor(Some(history), replica).is_none();
    is_adoption
        || (has_sure_leader && is_current() && may_leave(peers, replica, now))
        || rejoins(peers, history, replica)
}

/// Returns true if this peer voted for the leader's takeover, and then followed the history before it. The leader may
/// need that vote to become sure.
fn rejoins<P: Peer>(peers: &Peers<P>, history: HistoryId<P>, replica: &Replica<P>) -> bool {
    let acceptor = replica.acceptor();
    let has_set_aside = !acceptor.is_aligned() && replica.accepted_history() == Some(history);
    let config = peers.leader().and_then(|leader| peers.statuses().get(leader)?.config.as_ref());
    let has_abandoned = acceptor.abandoned().is_some_and(|ballot| history.unstamped() <= ballot.history_id.unstamped())
        && config.is_some_and(|config| config.voters.contains(&peers.me()));
    (has_set_aside || has_abandoned)
        && peers.leader_history() == Some(history)
        && peers.successor(replica.decided_history(), replica) == Some(history)
}

/// Returns true if this peer may give up its history at all. It waits while that history has confirmed messages, and
/// may have lost only because its quorum is briefly out of reach.
fn may_leave<P: Peer>(peers: &Peers<P>, replica: &Replica<P>, now: Instant) -> bool {
    let Some(config) = replica.prefix().config() else {
        return true;
    };
    let may_return = |voter: P| {
        let back_by = peers.members().remove_at(voter, config.voters.len(), peers.started());
        peers.is_present(voter, replica) || back_by.is_some_and(|at| now < at)
    };
    let has_no_messages = replica.prefix().applied().is_empty();
    let has_lost_despite_quorum = peers.statuses().has_quorum(peers.me(), &replica.status());
    let is_quorum_overdue = !config.is_quorum(QuorumRule::TieBroken, may_return);
    has_no_messages || has_lost_despite_quorum || is_quorum_overdue
}

/// Returns the time from which this peer prefers one history to another without waiting for more statuses.
pub(crate) fn view_settles_at<P: Peer>(peers: &Peers<P>, replica: &Replica<P>, clock: Clock) -> Instant {
    let has_all_statuses = peers.statuses().len() >= peers.members().reachable().count();
    let is_complete = has_all_statuses && !awaits_voters(peers, replica);
    // Even a view that looks complete gets a heartbeat, in which further links may come up.
    let wait = if is_complete { clock.heartbeat } else { TAKEOVER_TIMEOUT };
    peers.members().changed_at() + wait
}

/// Returns true if several histories have met, and a voter of one may still come: networks meet link by link.
fn awaits_voters<P: Peer>(peers: &Peers<P>, replica: &Replica<P>) -> bool {
    let own = replica.prefix().config();
    let mut voters = peers.statuses().configs().chain(own).flat_map(|config| &config.voters);
    peers.statuses().any_elsewhere(replica.history())
        && voters.any(|voter| *voter != peers.me() && peers.members().may_come(*voter))
}

/// Returns true if a leader knows of no reachable history that the group prefers to its own. `best` is the preferred one.
pub(crate) fn is_unrivalled<P: Peer>(
    peers: &Peers<P>,
    best: Option<HistoryId<P>>,
    replica: &Replica<P>,
    clock: Clock,
) -> bool {
    let own = replica.decided_history();
    // While its takeover is undecided, a leader's heartbeats still name the old history. Nobody should switch to that.
    view_settles_at(peers, replica, clock) <= clock.now && best == own && replica.accepted_history() == own
}
