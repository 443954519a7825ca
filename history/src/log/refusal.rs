//! The reasons for which a log begins no takeover.
//!
//! When a majority of the voters is lost for good, an operator can run `folkmoot takeover` and name them, so that the
//! rest go on without them. Whatever only those voters had is lost, so the leader's log checks first. It refuses, for
//! example, if one of the named voters is in reach. Each text completes "this member cannot take over, because".

use serde::{Deserialize, Serialize};
use thiserror::Error;

/// Why a leader's log has refused to go on without its missing voters.
///
/// The leader sends it to the member that has asked, so the order of the variants is part of the protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error, Serialize, Deserialize)]
#[non_exhaustive]
pub enum TakeoverRefusal {
    /// The election has not chosen this peer.
    #[error("it does not lead")]
    NotElected,
    /// No voter is missing, or those that were named are not exactly the missing ones.
    #[error("it misses other voters")]
    OtherVoters,
    /// A voter in reach has shown that an earlier takeover gave this log's history up.
    #[error("an earlier takeover has given up its history")]
    Superseded,
    /// A voter refuses this peer as removed from the group.
    #[error("a voter has removed it from the group")]
    Suspended,
    /// The log has found one of its own invariants broken.
    #[error("its log has halted")]
    Halted,
    /// This peer could not store the new history.
    #[error("its disk has failed")]
    FailedDisk,
    /// With fixed voters, a majority of their number must be in reach and have disks.
    #[error("too few members with data directories are in reach to make a majority of the fixed voters")]
    TooFewDisks,
}
