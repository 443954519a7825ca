//! What differs between operating systems. Each has the same modules: `files`, `process`, `terminal`, `socket` and `job`.
//!
//! The rest of the program calls `platform::terminal`, for example, and gets the version for the system that it is
//! built for. `orders` is common to all: the protocol between a member and the process that supervises its job.

pub(crate) mod orders;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub(crate) use self::unix::*;
#[cfg(windows)]
pub(crate) use self::windows::*;
