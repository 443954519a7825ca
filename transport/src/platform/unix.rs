//! Linux and macOS.

use std::io;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};
use socket2::SockRef;

#[cfg(target_os = "linux")]
pub(crate) use self::linux::*;
#[cfg(not(target_os = "linux"))]
pub(crate) use self::others::*;

/// True if a read that leaves room in its buffer proves that the next bytes will cause an event. See epoll(7).
pub(crate) const SHORT_READ_DRAINS: bool = cfg!(target_os = "linux");

/// Lets a listener take a port right after the process that had it has ended.
pub(crate) fn allow_quick_restart(socket: SockRef<'_>) -> io::Result<()> {
    socket.set_reuse_address(true)
}

fn read(clock: ClockId) -> Duration {
    clock_gettime(clock).try_into().unwrap_or_default()
}

#[cfg(target_os = "linux")]
mod linux {
    use super::{ClockId, Duration, SockRef, io, read};

    pub(crate) fn uptime() -> Duration {
        read(ClockId::Boottime)
    }

    /// Returns the time that [`Instant`](std::time::Instant) has left out.
    pub(crate) fn slept() -> Duration {
        uptime().saturating_sub(read(ClockId::Monotonic))
    }

    pub(crate) fn limit_unsent(socket: SockRef<'_>, bytes: u32) -> io::Result<()> {
        socket.set_tcp_notsent_lowat(bytes)
    }

    pub(crate) fn limit_unacknowledged(socket: SockRef<'_>, time: Duration) -> io::Result<()> {
        socket.set_tcp_user_timeout(Some(time))
    }
}

#[cfg(not(target_os = "linux"))]
mod others {
    use std::sync::LazyLock;
    use std::time::Instant;

    use super::{ClockId, Duration, SockRef, io, read};

    /// On macOS this clock counts sleep, unlike the one behind [`Instant`].
    pub(crate) fn uptime() -> Duration {
        read(ClockId::Monotonic)
    }

    /// Returns the time that [`Instant`] has left out since the first call.
    pub(crate) fn slept() -> Duration {
        static FIRST: LazyLock<(Instant, Duration)> = LazyLock::new(|| (Instant::now(), uptime()));
        let (instant, began) = *FIRST;
        uptime().saturating_sub(began).saturating_sub(instant.elapsed())
    }

    /// The system's own buffer stays.
    pub(crate) fn limit_unsent(_: SockRef<'_>, _: u32) -> io::Result<()> {
        Ok(())
    }

    /// The system's own timeout stays.
    pub(crate) fn limit_unacknowledged(_: SockRef<'_>, _: Duration) -> io::Result<()> {
        Ok(())
    }
}
