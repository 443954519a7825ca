//! The alerts that hooks post: how one is delivered and posted, and the list of those that are open.
//!
//! An alert is a problem that monitoring reports through an incoming webhook, such as `[FIRING] DiskFull`.
//!
//! - `delivery` takes it from the member that received it to one that posts it, and answers once it is stored.
//! - `posting` chooses that member, and turns the alert into a chat message.
//! - `board` keeps the list of the alerts that are not resolved yet.

pub mod board;
mod delivery;
pub mod posting;

pub use self::delivery::Alerts;
