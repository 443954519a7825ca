//! Clocks and socket options on Linux and macOS.
//!
//! On both, `Instant` stands still while the machine is suspended, so a deadline would outlast a night with the lid
//! closed. Each has another clock that runs on, under a different name. The two limits on a TCP connection are set on
//! Linux only. `windows.rs` has the same items.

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

    /// Returns the time since the machine's start, including its suspensions.
    pub(crate) fn uptime() -> Duration {
        read(ClockId::Boottime)
    }

    /// Returns the time for which the machine was suspended, which [`Instant`](std::time::Instant) leaves out.
    pub(crate) fn slept() -> Duration {
        uptime().saturating_sub(read(ClockId::Monotonic))
    }

    /// Limits the unsent bytes that the kernel holds. The rest waits in the link's queue, where a ping can overtake it.
    pub(crate) fn limit_unsent(socket: SockRef<'_>, bytes: u32) -> io::Result<()> {
        socket.set_tcp_notsent_lowat(bytes)
    }

    /// Makes the connection fail if sent bytes stay unacknowledged for this long, as when the other machine is gone.
    pub(crate) fn limit_unacknowledged(socket: SockRef<'_>, time: Duration) -> io::Result<()> {
        socket.set_tcp_user_timeout(Some(time))
    }
}

#[cfg(not(target_os = "linux"))]
mod others {
    use std::sync::LazyLock;
    use std::time::Instant;

    use super::{ClockId, Duration, SockRef, io, read};

    /// Returns the time since the machine's start. On macOS this clock counts suspensions, unlike that of [`Instant`].
    pub(crate) fn uptime() -> Duration {
        read(ClockId::Monotonic)
    }

    /// Returns the time that [`Instant`] has left out since the first call.
    pub(crate) fn slept() -> Duration {
        static FIRST: LazyLock<(Instant, Duration)> = LazyLock::new(|| (Instant::now(), uptime()));
        let (instant, began) = *FIRST;
        uptime().saturating_sub(began).saturating_sub(instant.elapsed())
    }

    /// Does nothing, so the kernel holds as many unsent bytes as it does by default.
    pub(crate) fn limit_unsent(_: SockRef<'_>, _: u32) -> io::Result<()> {
        Ok(())
    }

    /// Does nothing, so the system's own timeout for unacknowledged bytes applies.
    pub(crate) fn limit_unacknowledged(_: SockRef<'_>, _: Duration) -> io::Result<()> {
        Ok(())
    }
}
