//! Hides what differs between operating systems, so that the rest of the crate needs no `cfg` for it.
//!
//! Both files offer the same items: clocks that count the time for which the machine was suspended (for `clock`),
//! socket options (for `runtime` and `tcp`), and whether a short read proves a socket empty. Where a system lacks an
//! option, the function does nothing and succeeds.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub(crate) use self::unix::*;
#[cfg(windows)]
pub(crate) use self::windows::*;
