//! The shell commands that start no member. Most of them ask a running one through its control socket.

mod answer;
mod ask;
mod backup;
pub(crate) mod check;
mod connection;
mod cursor;
mod export;
mod fetch;
mod file_ids;
mod find;
mod hold;
pub(crate) mod init;
pub(crate) mod invite;
pub(crate) mod lock;
mod member;
pub(crate) mod once;
mod pages;
mod people;
mod piped;
mod progress;
pub(crate) mod restore;
mod rooms;
pub(crate) mod secret;
mod send;
mod streams;
mod writeback;

pub(crate) use self::ask::ask;
