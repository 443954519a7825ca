//! The replicated keys, sessions and named locks of a group with `--locks`.
//!
//! Every member applies the same [`Command`]s to a [`Keyspace`], in the order of the log. Nothing here reads a clock,
//! so all of them reach the same state.
//!
//! # Where to read
//!
//! - **What goes in and out:** `command` has the entries of the log and their outcomes, and `query` what a client can
//!   read.
//! - **The state:** `state` has [`Keyspace`], which applies each command. It keeps the keys in `keys`, and the sessions
//!   and named locks in `sessions`. `tombstones` remembers the latest deletions for watchers, and `snapshot` has the
//!   records in which the state is saved.
//! - **How much fits:** `limits` has the bounds, and `reserve` keeps room above a shared limit for those who did not
//!   fill it.
//!
//! # Time
//!
//! A session ends when its [`Timer`] runs out. Only the leader runs timers, and renewals never enter the log, so an idle
//! group writes nothing. A leader first logs [`Command::Watch`] with its fence. From then on, a late
//! [`Command::Timeout`] of an earlier leader is ignored, and cannot end a session that the new one has renewed.
//!
//! # Late writes
//!
//! An entry may be confirmed long after its caller has given up. So each [`Command::Write`] carries the index that its
//! member had applied, and is [`Outcome::Stale`] if another member has changed one of its keys since.

mod command;
mod keys;
mod limits;
mod query;
pub mod reserve;
mod sessions;
mod snapshot;
mod state;
mod tombstones;

pub use self::command::{Command, Condition, Fence, Operation, Outcome, Refusal, SessionId, SessionSpec, Terms, Timer};
pub use self::keys::Item;
pub use self::limits::{
    MAX_BYTES, MAX_DELAY, MAX_KEY_BYTES, MAX_KEYS, MAX_SESSIONS, MAX_SESSIONS_WITH_ENDED, MAX_TTL, MAX_VALUE_BYTES,
    MIN_TTL,
};
pub use self::query::{Found, Query};
pub use self::sessions::{Lock, Session};
pub use self::state::{Keyspace, Usage, fuzz};
