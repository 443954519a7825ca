//! The state machine of a group, as the log names it.
//!
//! Once all voters run the same kind, the leader appends a note. The first such note holds for good. The keyspace is empty at
//! its index, so it does not matter which earlier entries have been deleted.

use serde::{Deserialize, Serialize};

/// The tag of that note, from level 2 on. Its body is a [`Machine`].
pub(crate) const NOTE: u16 = 6;

/// The beginning of a command for the keyspace in the history: variant 7 of [`Body`](crate::body::Body).
pub(crate) const COMMAND: [u8; 4] = [0, 0, 0, 7];

/// The kinds of state machine. A group has at most one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Machine {
    /// A program's own, which applies the program's entries.
    Program,
    /// The keys, sessions and named locks of `--locks`.
    Keyspace,
}
