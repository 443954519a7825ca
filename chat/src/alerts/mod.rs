//! The alerts that hooks post: how one is delivered and posted, and the list of those that are open.

pub mod board;
mod delivery;
pub mod posting;

pub use self::delivery::Alerts;
