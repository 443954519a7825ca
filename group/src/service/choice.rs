//! Chooses the group that a new member joins, when more than one answers.
//!
//! A group with a fixed number of voters is identified by its *charter*, the ids of its founders. A member that has no
//! log yet joins by adopting one, for good. Suppose that hosts a and b are lost, and that Ana restores their backup on
//! new hosts, which founds a group with a new charter. Host c of the original group is still running, and dials whoever
//! takes over a's address. A new member there hears from both groups, and must not be captured by c, which will never
//! have a quorum again.

use overlay::PeerId;

use super::charter::{Charter, Relation};

/// The charter of an existing group, as one of its members has shown it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Offer<'a> {
    pub(super) from: PeerId,
    pub(super) charter: &'a Charter,
    /// The number of voters that its group has now.
    pub(super) voters: usize,
    /// True if one of the addresses that the operator gave with `--leader` leads to that peer.
    pub(super) is_listed: bool,
}

/// Returns the charter to adopt, or `None` if only the operator can tell.
pub(super) fn choose<'a>(offers: &[Offer<'a>]) -> Option<&'a Charter> {
    // The listed addresses say what the operator wants. Peers that have merely dialled in count only in their absence.
    let has_listed = offers.iter().any(|offer| offer.is_listed);
    let candidates = || offers.iter().filter(|offer| offer.is_listed == has_listed);
    let mut charters = candidates().map(|offer| offer.charter);
    // The choice is final, so a charter wins only if it supersedes every other candidate.
    charters.find(|charter| candidates().all(|rival| rival.charter == *charter || supersedes(charter, rival, offers)))
}

/// Returns true if a group was restored from a backup of the rival's, and too little of that is in reach for a quorum.
/// An original that may have a quorum could just as well be in production, and the restore only a drill.
fn supersedes(charter: &Charter, rival: &Offer<'_>, offers: &[Offer<'_>]) -> bool {
    // An offer does not say whether its peer votes, so each peer of the rival counts as a voter.
    let in_reach = offers.iter().filter(|offer| offer.charter == rival.charter).count();
    // `Original` says what the rival is to this charter: the group from before the restore.
    charter.relation_of(rival.charter) == Relation::Original && in_reach <= rival.voters / 2
}
