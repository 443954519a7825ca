//! Windows.

use std::io;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use socket2::SockRef;

/// Only a read that would block asks Windows for the next event.
pub(crate) const SHORT_READ_DRAINS: bool = false;

/// No other process reads deadlines here, so the count begins with the first call.
pub(crate) fn uptime() -> Duration {
    static FIRST: LazyLock<Instant> = LazyLock::new(Instant::now);
    FIRST.elapsed()
}

/// [`Instant`] counts sleep already.
pub(crate) fn slept() -> Duration {
    Duration::ZERO
}

/// That is the default. `SO_REUSEADDR` would let a second process take a port that is in use.
pub(crate) fn allow_quick_restart(_: SockRef<'_>) -> io::Result<()> {
    Ok(())
}

/// The system's own buffer stays.
pub(crate) fn limit_unsent(_: SockRef<'_>, _: u32) -> io::Result<()> {
    Ok(())
}

/// The system's own timeout stays.
pub(crate) fn limit_unacknowledged(_: SockRef<'_>, _: Duration) -> io::Result<()> {
    Ok(())
}
