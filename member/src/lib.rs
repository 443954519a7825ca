//! One whole member of a group, as a state machine.
//!
//! This crate is internal to Folkmoot, and may change with any release. Programs use the crate `folkmoot`.
//!
//! A [`Member`] joins three crates: `group` runs the election and the replicated log, and `chat` and `services` build
//! on that without knowing each other. This crate polls their parts, routes their messages, and keeps what needs both
//! or concerns the member as a whole.
//!
//! It reads no clock, opens no socket or file, starts no task and draws no random number. A driver moves bytes, time
//! and disk results in and out. There are two drivers: the crate `folkmoot`, and the simulator, which therefore tests
//! the same decisions.
//!
//! # Where to read
//!
//! - **The whole:** `member` takes the inputs, and `member::parts` lists the parts in order. A member starts from
//!   `setup`, and asks its driver for what is in `output`. `embargo` holds content back until its receiver knows of
//!   every removal.
//! - **The disk:** `retention` compacts the log, and `audits` paces the checks for rot.
//! - **The operator:** `operations` has the commands of several steps, `inquiries` asks the other members for
//!   `reports`, and `incidents` tells of runs and work that have failed.
//! - **Lost majorities:** `takeovers` and `lost` give up voters at a person's command. `healing` does so by itself,
//!   where `presence` files prove that the voters have ended.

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
