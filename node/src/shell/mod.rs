//! The shell commands that start no member. Most of them ask a running one through its control socket.
//!
//! - `ask` gives a simple command such as `folkmoot status`. `find` chooses the member, `member` and `connection` talk
//!   to it, and `answer` holds its reply.
//! - `people` and `rooms` check arguments first, and `piped` reads a message from stdin.
//! - `pages` prints `history` and `search`, and `export` writes the chat as a document. `cursor` reads a history to its
//!   end.
//! - `send`, `fetch`, `backup` and `restore` move files, with the help of `streams`, `progress` and `writeback`.
//! - `lock` runs a command under the named lock that `hold` keeps, and `once` runs one on a single host of the group.
//! - `init` writes a service's settings, `check` finds mistakes in them, `secret` edits secret files, and `invite`
//!   prints an invitation.

mod answer;
mod ask;
mod backup;
pub(crate) mod check;
mod connection;
mod cursor;
mod export;
mod fetch;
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
