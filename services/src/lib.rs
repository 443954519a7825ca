//! What a group offers to programs: work under the leader's lease, commands that run once, locks and replicated state.
//!
//! This crate is internal to Folkmoot, and may change with any release. Programs use the crate `folkmoot`.
//!
//! This crate reads no clock, opens no socket or file, starts no task and draws no random number. It knows nothing of
//! the chat. The crate `member` owns each of its parts, polls them, and passes their [outputs](output) on to the
//! driver.
//!
//! # Where to read
//!
//! - **The leader's work:** [`guards`] lends the leader's lease to the application. [`work`] keeps that work on a
//!   healthy member, with the health checks of `check`.
//! - **Commands that run once:** [`once`] lets only one host run the command of a key, and records how that has ended.
//! - **Replicated state:** [`state`] feeds the log to a state machine, and [`machine`] chooses the group's.
//!   `group_commit` gathers writes into batches, and [`read_barrier`] proves that a member has all that was confirmed.
//! - **Keys and locks:** [`keyspace`] is the state machine of `--locks`, and [`locks`] a member's part in it.
//!
//! # Terms
//!
//! These words have a meaning of their own throughout the crate. `docs/glossary.md` has those that users see.
//!
//! - *Work* is what only the leader may do: a job under `run --on-leader`, or a program that holds or waits for a
//!   *guard*, which is its handle on the leader's lease.
//! - The *level* is the version of the rules by which all members of a group with fixed voters read the log.
//! - A *takeover* lets the group go on without lost voters. It forks the replicated log, and so begins a new *history*.

mod check;
mod group_commit;
pub mod guards;
pub mod keyspace;
pub mod locks;
pub mod machine;
pub mod once;
pub mod output;
pub mod read_barrier;
pub mod state;
#[cfg(test)]
mod testing;
pub mod work;
