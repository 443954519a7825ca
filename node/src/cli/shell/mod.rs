//! The shell commands that start no member. Most of them ask a running one through its control socket.

mod ask;
mod backup;
mod export;
mod files;
mod find;
pub(crate) mod invite;
pub(crate) mod once;
mod pages;
mod progress;
pub(crate) mod secret;

pub(crate) use self::ask::ask;
