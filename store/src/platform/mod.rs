//! Hides what differs between operating systems: permissions, syncs, identities of files, and limits.
//!
//! To make a new file's name survive a loss of power, for example, Unix syncs its directory, while Windows must open
//! the directory with a special flag and may be refused. Both modules offer the same functions, so callers need no
//! `cfg`.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub use self::unix::*;
#[cfg(windows)]
pub use self::windows::*;
