//! Windows, which has neither the control socket nor jobs.
//!
//! The modules mirror those of `unix`, so that callers need no `cfg`. `terminal` drives the console, `process` catches
//! Ctrl-C and runs shell commands, and `files` says where a user's data lives. `socket` refuses the local socket for
//! commands such as `folkmoot status`, and `job` refuses `folkmoot run`.

pub(crate) mod files;
pub(crate) mod job;
pub(crate) mod process;
pub(crate) mod socket;
pub(crate) mod terminal;
