//! The identity of a group without fixed voters, which only a restore changes.
//!
//! Such groups merge when they meet, and the history with the latest takeover wins. Suppose that Ana restores last
//! night's backup on a spare machine as a drill, and takes over there. If that machine reached her team, its history
//! would replace theirs. So a restore gives the group a new *origin*. Each member that joins stores it, and deals only
//! with peers that show the same one. `group/gate.rs` does the refusing, as it does for the initial configuration of
//! fixed voters.

use std::sync::LazyLock;

use history::RunningHash;
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::initial_config::InitialConfig;
use crate::timestamp::Timestamp;

/// The origin that all groups share until they are restored.
pub(crate) static FIRST: LazyLock<Origin> =
    LazyLock::new(|| Origin(InitialConfig { founders: vec![PeerId::new(Uuid::nil())], is_sealed: true }));

/// Where a group without fixed voters comes from. It has the form of an initial configuration, which shows the descent
/// of a restored group, but it names no voter.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Origin(pub(crate) InitialConfig);

impl Origin {
    /// Returns the origin of the group that a restore founds. `hash` is the running hash at the backup's last entry.
    ///
    /// `now` is the time of the restore, and not that of the backup. Otherwise a drill and a real restore of the same
    /// backup would be one group.
    #[must_use]
    pub fn restored(&self, now: Timestamp, hash: RunningHash) -> Self {
        Self(self.0.restored(now, hash))
    }
}

impl Default for Origin {
    fn default() -> Self {
        FIRST.clone()
    }
}
