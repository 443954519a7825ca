//! The application's messages, casts, users and queries, on their way to and from the driver.

pub(crate) mod cast;
pub(crate) mod commands;
pub(crate) mod inbox;
pub(crate) mod query;
pub(crate) mod user;
