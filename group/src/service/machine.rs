//! Names the kind of state machine that a group runs on its log.
//!
//! The replicated state machine is either a program's own, or the built-in *keyspace*, the key-value store behind
//! `--locks`. A group has only one, so its members must agree on which. Once all voters run the same kind, the leader
//! appends a note to the log that names it. The first such note holds for good.
//!
//! The note also says where the keyspace begins. Suppose that Ana turns on `--locks` in a group that is a year old, and
//! whose hosts have deleted different amounts of old history. They cannot all replay the log from its start. But the
//! keyspace is empty at the note's index by definition, so the earlier entries do not matter.

use serde::{Deserialize, Serialize};

/// The tag of the note that names the state machine, from [level](super::Level) 2 of the group's rules on. Its body is
/// a [`Machine`].
pub(crate) const NOTE: u16 = 6;

/// The first bytes of a command for the keyspace in the log: variant 7 of [`Body`](crate::body::Body).
pub(crate) const COMMAND: [u8; 4] = [0, 0, 0, 7];

/// The kinds of state machine. A group has at most one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Machine {
    /// A program's own, which applies the program's entries.
    Program,
    /// The keys, sessions and named locks of `--locks`.
    Keyspace,
}
