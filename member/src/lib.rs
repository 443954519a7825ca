//! One whole member of a group, as a state machine.
//!
//! This crate is internal to Folkmoot, and may change with any release. Programs use the crate `folkmoot`.
//!
//! This crate reads no clock, opens no socket or file, starts no task and draws no random number. A *driver* moves
//! bytes, time and disk results in and out of a [`Member`]. There are two drivers: the crate `folkmoot`,
//! and the simulator, which therefore tests the same decisions.
//!
//! # Where to read
//!
//! - **The whole:** `member` has [`Member`], which takes the inputs, and `member::parts` lists its parts in order. It
//!   starts from `setup`, and asks its driver for what is in `output`. The election and the replicated log are not
//!   here: the crate `group` runs them, with the crates `election` and `history`.
//! - **The leader's work:** `guards` lends the leader's lease to the application. `work` keeps that work on a healthy
//!   member, with the health checks of `check`. `claims` runs a command on only one host, and ends in a `verdict`.
//!   `incidents` reports the failures of both.
//! - **Replicated state:** `state` drives a state machine by giving it each `task`, and `machine` chooses the group's.
//!   `locks` has the keys and named locks, with their `response`. `group_commit` gathers writes into batches.
//! - **The chat:** `chat_layer` joins the crate `chat` to the group, with `holdback` and `authors`. `alerts` posts a
//!   webhook's alerts and `edits` corrects messages, and both wait for `durability`. `board` lists the open alerts.
//!   `erasure` erases what is retracted.
//! - **People:** `people` delivers private messages to all of a guest's devices and pages them, with the types in
//!   `personal` and `call`. `identity` decides who may take a name. `removals` removes guests, and `embargo` holds
//!   content back until its receiver knows of every removal.
//! - **The disk:** `files` keeps copies of each file, helped by `fixed_voters` and `file_description`. `retention`
//!   compacts the log, `audits` paces the checks for rot, and `durability` tells whether a message, or a change
//!   outside the log, is stored, with the help of a `barrier`. `backfill` fetches the old messages that a snapshot has
//!   skipped.
//! - **An operator's commands:** `operations` has those of several steps, `takeovers` and `lost` give up lost voters,
//!   and `inquiries` asks the other members for `reports`.
//! - **Lost majorities:** `healing` takes over without a person, where `presence` files prove that voters have ended.
//! - **Between members:** `envelope` sends and reads the parts' tagged messages, and `rpc` pairs requests with their
//!   answers. `catch_up` proves that a member has all that was confirmed.

mod audits;
mod embargo;
pub mod healing;
mod incidents;
mod inquiries;
mod lost;
mod member;
mod operations;
mod output;
mod presence;
pub mod reports;
mod retention;
mod setup;
pub mod takeovers;

pub use crate::incidents::RunCounts;
pub use crate::member::Member;
pub use crate::output::{Answer, AppAction, DiskAction, Membership, NetAction, Observation, Output, PresenceAction};
pub use crate::setup::Setup;
