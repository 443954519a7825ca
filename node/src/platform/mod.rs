//! What differs between operating systems. Each has the same modules: `files` for the library, and `process`,
//! `terminal`, `socket` and `job` for the program.

#[cfg(feature = "cli")]
pub(crate) mod orders;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub(crate) use self::unix::*;
#[cfg(windows)]
pub(crate) use self::windows::*;
