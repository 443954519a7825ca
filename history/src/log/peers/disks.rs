//! What the members report about their disks.
//!
//! A member has to know more about the others than that they are reachable. If host a starts with an empty disk while b
//! still has the group's log, a must not found a second log beside it. And a voter whose disk hangs still answers on
//! the network, but cannot help to confirm anything.

use serde::{Deserialize, Serialize};

/// The state of a member's disk. The default also stands for a member without one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct DiskState {
    /// True if it holds a log. A blank member founds no history while it reaches such a disk.
    pub has_history: bool,
    /// True if that log has had a user's entry or a second voter. The founder of an unused log gives way to it.
    pub is_used: bool,
    /// True if it fails or hangs, so that its member cannot acknowledge anything.
    pub has_failed: bool,
}
