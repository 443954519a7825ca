//! Clocks and socket options on Windows.
//!
//! The crate needs a clock that runs on while the machine is suspended, and tunes its TCP sockets where it can. Windows
//! needs or offers little of that, so most items here do nothing. They exist so that the callers are the same on every
//! system. `unix.rs` has their counterparts.

use std::io;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use socket2::SockRef;

/// Whether a read that leaves room in its buffer may be followed by a wait for the next event. On Windows it may not,
/// because only a read that would block asks for that event.
pub(crate) const SHORT_READ_DRAINS: bool = false;

/// Returns the time since the first call. On Unix the count begins at the machine's start, so that other processes can
/// read deadlines on it. None does so here.
pub(crate) fn uptime() -> Duration {
    static FIRST: LazyLock<Instant> = LazyLock::new(Instant::now);
    FIRST.elapsed()
}

/// Returns the time of suspension that [`Instant`] has left out. That is none, because on Windows it counts that time.
pub(crate) fn slept() -> Duration {
    Duration::ZERO
}

/// Does nothing, because on Windows a listener can take the port of a process that has just ended by default.
/// `SO_REUSEADDR` would let a second process take a port that is still in use.
pub(crate) fn allow_quick_restart(_: SockRef<'_>) -> io::Result<()> {
    Ok(())
}

/// Does nothing, so the kernel holds as many unsent bytes as it does by default.
pub(crate) fn limit_unsent(_: SockRef<'_>, _: u32) -> io::Result<()> {
    Ok(())
}

/// Does nothing, so the system's own timeout for unacknowledged bytes applies.
pub(crate) fn limit_unacknowledged(_: SockRef<'_>, _: Duration) -> io::Result<()> {
    Ok(())
}
