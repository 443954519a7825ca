//! What the members of a group with fixed voters are started with, and what their applications hold.

use std::collections::BTreeMap;
use std::time::Instant;

use group::service::Progress;
use history::Ballot;
use overlay::{Address, Incarnation, PeerId};

use super::Place;

/// The command line that all members share.
#[derive(Debug)]
pub(super) struct Setup {
    pub(super) founders: Vec<Place>,
    /// The member that last ran at each place.
    pub(super) last: BTreeMap<Place, (PeerId, Incarnation)>,
}

/// Replicated state: the position that it has reached, and the fold up to there.
pub(super) type State = (Progress, u64);

/// The application of one process.
#[derive(Debug, Default)]
pub(super) struct Application {
    pub(super) listed: Option<Vec<(Address, Option<PeerId>)>>,
    /// The ballot of its guard, the token of its job, and the end of the lease.
    pub(super) guard: Option<(Ballot<PeerId>, Ballot<PeerId>, Instant)>,
    pub(super) state: State,
    /// What the group was last told about the saved state.
    pub(super) reported: Option<(u64, bool)>,
    /// The time at which the state that it is fetching will have arrived.
    pub(super) transfer_ends: Option<Instant>,
}
