//! The values of options. An error has the value, and the right form.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::path::PathBuf;
use std::time::Duration;

/// The longest time in seconds, a day. Nobody looks for a group for longer, and no moment in time overflows.
const MAX_SECONDS: f64 = 86_400.0;

/// The longest time in milliseconds, an hour, for the same reasons.
const MAX_MILLISECONDS: u64 = 3_600_000;

pub(super) fn port(text: &str) -> Result<u16, String> {
    text.parse().map_err(|_| format!("`{text}` is not a port: it is a number from 0 to 65535"))
}

pub(super) fn priority(text: &str) -> Result<u16, String> {
    text.parse().map_err(|_| format!("`{text}` is not a priority: it is a number from 0 to 65535"))
}

pub(super) fn count(text: &str) -> Result<u64, String> {
    let count = text.parse().ok().filter(|count| *count > 0);
    count.ok_or_else(|| format!("`{text}` is not a number of lines: write 1 or more"))
}

pub(super) fn ip(text: &str) -> Result<IpAddr, String> {
    text.parse().map_err(|_| format!("`{text}` is not an IP address: write it in digits, for example 127.0.0.1 or ::1"))
}

/// Parses an IP address, with the index of the interface that a link-local one names: `fe80::1%eth0`.
pub(super) fn zoned(text: &str) -> Result<(IpAddr, u32), String> {
    let Some((address, zone)) = text.split_once('%') else { return Ok((ip(text)?, 0)) };
    ip(address)?;
    match (text, 0).to_socket_addrs().ok().and_then(|mut found| found.next()) {
        Some(SocketAddr::V6(found)) => Ok((IpAddr::V6(*found.ip()), found.scope_id())),
        _ => Err(format!("`{text}` is not an address here: this machine has no interface `{zone}`; see ip address")),
    }
}

pub(super) fn path(text: &str) -> Result<PathBuf, String> {
    if text.is_empty() { Err("an empty text is not a path".into()) } else { Ok(text.into()) }
}

pub(super) fn milliseconds(text: &str) -> Result<Duration, String> {
    match text.parse() {
        Ok(ms @ 1..=MAX_MILLISECONDS) => Ok(Duration::from_millis(ms)),
        _ => Err(format!("`{text}` is not a time in milliseconds: it is a whole number from 1 to {MAX_MILLISECONDS}")),
    }
}

/// Parses a time such as `30m`, `24h` or `7d`. Returns it in seconds.
pub(super) fn lifetime(text: &str) -> Result<u64, String> {
    let units = [("m", 60), ("h", 60 * 60), ("d", 24 * 60 * 60)];
    let parsed = units
        .iter()
        .find_map(|(unit, seconds)| text.strip_suffix(unit)?.parse::<u32>().ok().map(|n| u64::from(n) * seconds));
    parsed.ok_or_else(|| format!("`{text}` is not a time: write minutes, hours or days, such as 30m, 24h or 7d"))
}

pub(super) fn seconds(text: &str) -> Result<Duration, String> {
    let whole = text.parse().ok().filter(|seconds| (0.0..=MAX_SECONDS).contains(seconds));
    let duration = whole.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    duration.ok_or_else(|| format!("`{text}` is not a time in seconds: it is a number from 0 to {MAX_SECONDS}"))
}
