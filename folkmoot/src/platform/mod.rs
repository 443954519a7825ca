//! What differs between operating systems: the owners, permissions and limits of files.
//!
//! A member refuses a secret file that other users could read, for example, and the way to find that out depends on the
//! system. `unix` and `windows` offer the same functions, so that callers need no `cfg`. On Windows most have nothing
//! to do.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub use self::unix::*;
#[cfg(windows)]
pub use self::windows::*;
