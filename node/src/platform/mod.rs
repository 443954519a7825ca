//! What differs between operating systems. Each has the same modules: `files`, `process`, `terminal`, `socket` and `job`.

pub(crate) mod orders;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub(crate) use self::unix::*;
#[cfg(windows)]
pub(crate) use self::windows::*;
