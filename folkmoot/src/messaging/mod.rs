//! The application's messages, casts, users and queries, on their way to and from the driver.
//!
//! Only the driver's task may touch the member's state, so a program that says "hello" from another task has to ask it.
//!
//! - `commands` has the requests to send a message or to manage a user.
//! - `cast` takes a program's broadcasts, which no member keeps, straight to the links.
//! - `user` lets people chat through this member without running their own, and `inbox` hands them their private
//!   messages.
//! - `query` asks for the history one page at a time.

pub(crate) mod cast;
pub(crate) mod commands;
pub(crate) mod inbox;
pub(crate) mod query;
pub(crate) mod user;
