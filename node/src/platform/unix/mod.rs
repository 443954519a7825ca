//! Linux and macOS.
//!
//! - `files` replaces symbolic links, and says where a user's data lives.
//! - `job` starts and stops the commands of `folkmoot run` and `folkmoot lock`, and health checks.
//! - `process` has this process's limits, its signals and its reports to systemd.
//! - `socket` has the Unix socket through which commands such as `folkmoot status` ask a member.
//! - `terminal` has the calls for stdin, stdout and the terminal.

pub(crate) mod files;
pub(crate) mod job;
pub(crate) mod process;
pub(crate) mod socket;
pub(crate) mod terminal;
