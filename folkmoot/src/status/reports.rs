//! The part of a member's status that is for operators: versions, the disk, and the state of each voter.
//!
//! Guests in a browser may ask for the status too, but must not see such things as the path of the data directory. So
//! [`Details`] is left out when a `Status` is serialized, and a front end adds it for those who may see it.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::path::PathBuf;

use group::service::Level;
use group::{Displaced, Name};
use serde::Serialize;
use services::locks::LockStatus;

use super::finding::Finding;

/// The part of a [`Status`](crate::Status) that is for operators.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Details {
    /// The version of each reachable member, this one included.
    pub versions: BTreeMap<Name, String>,
    /// The state of the data directory, if there is one.
    pub disk: Option<Disk>,
    /// The number of older indexes that this member is yet to fetch from others, if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backfill: Option<NonZeroU64>,
    /// The number of voters, if the group was founded with a fixed one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fixed_voters: Option<usize>,
    /// The number to which it is changing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voter_goal: Option<usize>,
    /// The level of such a group, or of any other once it has reached level 4.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub level: Option<Level>,
    /// The names of the voters, missing ones included.
    pub voter_names: Vec<Name>,
    /// Those of them that have data directories, and so can come back with their votes. Fixed voters are not listed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub voters_with_disks: Vec<Name>,
    /// True if this member was started as an observer among fixed voters. It may still be one of the `voter_names`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub observer: bool,
    /// True if this member was started as an observer, but is still a voter.
    #[serde(skip)]
    #[doc(hidden)]
    pub is_seated_observer: bool,
    /// The missing voters that are in reach, but whose disks take no writes.
    pub failed_voters: Vec<Name>,
    /// The missing voters whose names belong to members with other ids, as after a restore or the loss of a disk.
    #[serde(skip)]
    #[doc(hidden)]
    pub replaced_voters: Vec<Name>,
    /// The missing voters that the group has removed.
    #[serde(skip)]
    #[doc(hidden)]
    pub removed_voters: Vec<Name>,
    /// The state of `--locks`, if the group or any member in reach has that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub locks: Option<LockStatus>,
    /// The group's runs that have gone wrong since this member started.
    #[serde(skip)]
    pub runs: member::RunCounts,
    /// The number of missed runs on record.
    #[doc(hidden)]
    #[serde(skip)]
    pub missed_runs: usize,
    /// Why there is no quorum, if that is a takeover or this member's removal.
    #[doc(hidden)]
    #[serde(skip)]
    pub halt: Option<Finding>,
}

/// The state of a data directory.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Disk {
    /// Its absolute path.
    #[serde(serialize_with = "lossy")]
    pub path: PathBuf,
    /// False while writes fail or hang.
    pub fit: bool,
    /// What has become of the entries of histories that gave way.
    #[serde(flatten)]
    pub displaced: Displaced,
}

/// Serializes a path as text. The usual way fails for one that is not UTF-8.
fn lossy<S: serde::Serializer>(path: &std::path::Path, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&path.display())
}
