//! The settings of a member, and the errors of a start.

pub(crate) mod config;
pub(crate) mod error;
pub(crate) mod extras;
