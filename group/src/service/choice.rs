//! Which group a blank member joins. The choice is final, and after a restore two groups may answer.

use overlay::PeerId;

use super::charter::{Charter, Relation};

/// A sealed charter that a peer has shown.
#[derive(Clone, Copy, Debug)]
pub(super) struct Offer<'a> {
    pub(super) from: PeerId,
    pub(super) charter: &'a Charter,
    /// The number of voters that its group has now.
    pub(super) voters: usize,
    /// True if an address to join through leads to that peer.
    pub(super) is_listed: bool,
}

/// Returns the charter to adopt, or `None` if only the operator can tell.
///
/// Listed peers count before those that have merely dialled in. Among them, a restored group goes before the remains of
/// its original. An original that may have a quorum could just as well be production beside a drill.
pub(super) fn choose<'a>(offers: &[Offer<'a>]) -> Option<&'a Charter> {
    let has_listed = offers.iter().any(|offer| offer.is_listed);
    let candidates = || offers.iter().filter(|offer| offer.is_listed == has_listed);
    let is_remnant =
        |of: &Offer<'_>| offers.iter().filter(|offer| offer.charter == of.charter).count() <= of.voters / 2;
    let prevails = |charter: &Charter, rival: &Offer<'_>| {
        rival.charter == charter || charter.relation_of(rival.charter) == Relation::Original && is_remnant(rival)
    };
    candidates().map(|offer| offer.charter).find(|charter| candidates().all(|rival| prevails(charter, rival)))
}
