//! Chooses the group that a new member joins, when more than one answers.
//!
//! A group with a fixed number of voters is identified by its initial configuration, the ids of its founders. A member
//! that has no log yet joins by adopting one, for good. Suppose that hosts a and b are lost, and that Ana restores
//! their backup on new hosts, which founds a group with a new initial configuration. Host c of the original group is
//! still running, and dials whoever takes over a's address. A new member there hears from both groups, and must not be
//! captured by c, which will never have a quorum again.

use overlay::PeerId;

use super::initial_config::{InitialConfig, Relation};

/// The initial configuration of an existing group, as one of its members has shown it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Offer<'a> {
    pub(super) from: PeerId,
    pub(super) initial_config: &'a InitialConfig,
    /// The number of voters that its group has now.
    pub(super) voters: usize,
    /// True if one of the addresses that the operator gave with `--leader` leads to that peer.
    pub(super) is_listed: bool,
}

/// Returns the initial configuration to adopt, or `None` if only the operator can tell.
pub(super) fn choose<'a>(offers: &[Offer<'a>]) -> Option<&'a InitialConfig> {
    // The listed addresses say what the operator wants. Peers that have merely dialled in count only in their absence.
    let has_listed = offers.iter().any(|offer| offer.is_listed);
    let candidates = || offers.iter().filter(|offer| offer.is_listed == has_listed);
    let mut initial_configs = candidates().map(|offer| offer.initial_config);
    // The choice is final, so an initial configuration wins only if it supersedes every other candidate.
    initial_configs.find(|initial_config| {
        candidates().all(|rival| rival.initial_config == *initial_config || supersedes(initial_config, rival, offers))
    })
}

/// Returns true if a group was restored from a backup of the rival's, and too little of that is in reach for a quorum.
/// An original that may have a quorum could just as well be in production, and the restore only a drill.
fn supersedes(initial_config: &InitialConfig, rival: &Offer<'_>, offers: &[Offer<'_>]) -> bool {
    // An offer does not say whether its peer votes, so each peer of the rival counts as a voter.
    let in_reach = offers.iter().filter(|offer| offer.initial_config == rival.initial_config).count();
    // `Original` says what the rival is to this initial configuration: the group from before the restore.
    initial_config.relation_of(rival.initial_config) == Relation::Original && in_reach <= rival.voters / 2
}
