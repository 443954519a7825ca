//! Parsers for the values of command-line options: ports, sizes, times, addresses and paths.
//!
//! Each error quotes the value and shows the right form, since it is all that the person gets to see. For example,
//! `--leader 8000` is answered with "`8000` has no host: write HOST:PORT, such as localhost:8000". A value with two
//! possible meanings is refused, and not guessed.

use std::net::{IpAddr, Ipv6Addr, SocketAddr, ToSocketAddrs as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use folkmoot::{Address, Keep};
use group::service::MAX_STOPPING;
use overlay::AddressError;

use crate::display::clock::duration;
use crate::settings::place::Place;
use crate::settings::{USUAL_PORT, unexpanded};

/// The longest time in seconds, a day. Nobody looks for a group for longer, and no moment in time overflows.
const MAX_SECONDS: f64 = 86_400.0;

/// The longest time in milliseconds, an hour, for the same reasons.
const MAX_MILLISECONDS: u64 = 3_600_000;

/// An age, or `None` for never.
pub(super) type Age = Option<Duration>;

pub(super) fn port(text: &str) -> Result<u16, String> {
    text.parse().map_err(|_| format!("`{text}` is not a port: it is a number from 0 to 65535"))
}

pub(super) fn priority(text: &str) -> Result<u16, String> {
    text.parse().map_err(|_| format!("`{text}` is not a priority: it is a number from 0 to 65535"))
}

pub(super) fn count(text: &str) -> Result<u64, String> {
    let count = text.parse().ok().filter(|count| *count > 0);
    count.ok_or_else(|| format!("`{text}` is not a number of messages: write 1 or more"))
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

/// Parses a path at which a member keeps or finds something. It often comes from a place where no shell has expanded it.
pub(super) fn member_path(text: &str) -> Result<PathBuf, String> {
    unexpanded::refuse(text, Path::new(""))?;
    path(text)
}

/// Does the same for a member's control socket.
pub(super) fn member_place(text: &str) -> Result<Place, String> {
    unexpanded::refuse(text, Path::new(""))?;
    text.parse()
}

/// Parses the value of a switch.
pub(super) fn boolean(text: &str) -> Option<bool> {
    let is_any = |words: [&str; 4]| words.iter().any(|word| text.trim().eq_ignore_ascii_case(word));
    [(["0", "false", "no", "off"], false), (["1", "true", "yes", "on"], true)]
        .into_iter()
        .find_map(|(words, value)| is_any(words).then_some(value))
}

/// Parses a size such as `500MiB` or `2 GB`. A bare number is bytes.
pub(super) fn size(text: &str) -> Result<u64, String> {
    let size = text.trim().parse::<bytesize::ByteSize>();
    size.map(|size| size.0).map_err(|_| format!("`{text}` is not a size: write bytes, or a unit as in 500MiB or 2GB"))
}

/// Parses a limit of the history. A bare `M` could be either megabytes or minutes, and a wrong guess deletes data.
pub(super) fn keep(text: &str) -> Result<Keep, String> {
    refuse_bare_m(text, "minutes, months or megabytes", "180d or 100MiB")?;
    let keep = match text.trim().chars().next_back() {
        Some('B' | 'b') => size(text).ok().map(Keep::Bytes),
        Some('M') => None,
        _ => duration(text).map(Keep::Age),
    };
    keep.ok_or_else(|| format!("`{text}` is neither a size nor an age: write it like 100MiB, 2GB, 12h or 30d"))
}

/// Parses the age at which files expire. A bare `M` could be either months or minutes, and a wrong guess deletes data.
pub(super) fn age(text: &str) -> Result<Age, String> {
    refuse_bare_m(text, "minutes or months", "180d")?;
    if text.trim().eq_ignore_ascii_case("never") {
        return Ok(None);
    }
    match duration(text) {
        Some(age) if !text.trim().ends_with('M') => Ok(Some(age)),
        _ => Err(format!("`{text}` is not an age: write minutes, hours or days, such as 30min, 12h or 30d, or never")),
    }
}

/// Refuses a limit such as `6m`, which would delete after six minutes what its author wants to keep for half a year.
/// Beside another unit, as in `1h30m`, the `m` can only mean minutes.
fn refuse_bare_m(text: &str, meanings: &str, examples: &str) -> Result<(), String> {
    let Some(count) = text.trim().strip_suffix('m').map(str::trim) else { return Ok(()) };
    if count.contains(char::is_alphabetic) || duration(text).is_none() {
        return Ok(());
    }
    Err(format!(
        "`{text}` could mean {meanings}, and a wrong guess deletes data: write {count}min for minutes, or a limit such as \
         {examples}"
    ))
}

pub(super) fn voters(text: &str) -> Result<usize, String> {
    text.parse().map_err(|_| format!("`{text}` is not a number of voters: write 1, 3, 5 or 7"))
}

/// Parses the permissions of a file, in octal.
pub(super) fn mode(text: &str) -> Result<u32, String> {
    let mode = u32::from_str_radix(text, 8).ok().filter(|mode| mode & !0o066 == 0o600);
    mode.ok_or_else(|| format!("`{text}` is not a mode for a log: write it in octal, such as 600, 640 or 644"))
}

/// Parses `HOST:PORT`, or a host alone, which gets `port`.
pub(super) fn address(text: &str, port: u16) -> Result<Address, String> {
    let text = text.trim();
    let is_ipv6 = |text: &str| text.parse::<Ipv6Addr>().is_ok();
    let may_have_port = text.rsplit_once(':').is_some_and(|(host, last)| is_ipv6(host) && last.parse::<u16>().is_ok());
    let host = match text.parse() {
        _ if text.is_empty() => return Err("an empty text is not an address: write HOST or HOST:PORT".into()),
        _ if text.contains('/') => return Err(format!("`{text}` is a URL or a path: write HOST or HOST:PORT")),
        _ if text.parse::<u64>().is_ok() => {
            return Err(format!("`{text}` has no host: write HOST:PORT, such as localhost:{text}"));
        }
        _ if may_have_port => {
            return Err(format!("`{text}` may or may not end in a port: put the host in brackets, as in [::1]:8000"));
        }
        _ if is_ipv6(text) => format!("[{text}]"),
        Err(error) if matches!(error, AddressError::NoPort(_)) || text.ends_with(']') => text.to_owned(),
        parsed => return parsed.map_err(|error| error.to_string()),
    };
    if port == 0 {
        return Err(format!("`{text}` has no port, and --port 0 names none: write HOST:PORT"));
    }
    format!("{host}:{port}").parse().map_err(|error: AddressError| error.to_string())
}

/// Parses the address of a member, which listens on the usual port unless it names another.
pub(super) fn member(text: &str) -> Result<Address, String> {
    address(text, USUAL_PORT)
}

pub(super) fn milliseconds(text: &str) -> Result<Duration, String> {
    let time = text.parse().map(Duration::from_millis).ok().or_else(|| duration(text));
    time.filter(|time| (1..=MAX_MILLISECONDS.into()).contains(&time.as_millis())).ok_or_else(|| {
        format!("`{text}` is not a time in milliseconds: it is a whole number from 1 to {MAX_MILLISECONDS}, or has a unit, as in 2s")
    })
}

/// Parses a time such as `30m`, `24h` or `7d`. Returns it in seconds.
pub(super) fn lifetime(text: &str) -> Result<u64, String> {
    let parsed = duration(text).map(|time| time.as_secs());
    parsed.ok_or_else(|| format!("`{text}` is not a time: write minutes, hours or days, such as 30m, 24h or 7d"))
}

pub(super) fn seconds(text: &str) -> Result<Duration, String> {
    seconds_up_to(MAX_SECONDS, text)
}

/// Reads the longest time to wait or to run, which may be a year.
pub(super) fn time_limit(text: &str) -> Result<Duration, String> {
    seconds_up_to(365.0 * MAX_SECONDS, text)
}

/// Parses `--max-time`.
pub(super) fn running_time(text: &str) -> Result<Duration, String> {
    let time = time_limit(text)?;
    if time.is_zero() {
        return Err("--max-time must be more than 0: leave it out for no limit".into());
    }
    Ok(time)
}

pub(super) fn stopping_time(text: &str) -> Result<Duration, String> {
    seconds_up_to(MAX_STOPPING.as_secs_f64(), text)
}

/// Refuses an empty command, which would always pass. It is usually a variable that was not set.
pub(super) fn command(text: &str) -> Result<String, String> {
    (!text.trim().is_empty()).then(|| text.into()).ok_or_else(|| "the command is empty".into())
}

pub(super) fn check_command(text: &str) -> Result<String, String> {
    (!text.trim().is_empty()).then(|| text.into()).ok_or_else(|| "the command of a check is empty".into())
}

fn seconds_up_to(most: f64, text: &str) -> Result<Duration, String> {
    let bare = text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    bare.or_else(|| duration(text)).filter(|time| time.as_secs_f64() <= most).ok_or_else(|| {
        format!("`{text}` is not a time in seconds: it is a number from 0 to {most}, or has a unit, as in 1m")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_stopping_time_is_told_its_own_range() {
        assert_eq!(stopping_time("1m"), Ok(MAX_STOPPING));
        for text in ["nan", "-1", "61"] {
            assert!(stopping_time(text).unwrap_err().contains("from 0 to 60,"));
        }
    }

    #[test]
    fn a_time_may_have_units_and_a_bare_number_keeps_its_meaning() {
        for time in [milliseconds("1500"), milliseconds("1.5s"), seconds("1.5"), seconds("1s 500ms")] {
            assert_eq!(time, Ok(Duration::from_millis(1500)));
        }
        for time in [milliseconds("2h"), milliseconds("0s"), seconds("-1s"), seconds("2d"), seconds("1 month")] {
            time.unwrap_err();
        }
    }

    #[test]
    fn a_host_alone_gets_a_port_unless_it_is_ambiguous() {
        for (text, whole) in [("db", "db:7"), (" db:9", "db:9"), ("::1", "[::1]:7"), ("[::1]", "[::1]:7")] {
            assert_eq!(address(text, 7).unwrap().as_str(), whole);
        }
        for (text, cause) in [("8000", "no host"), ("::1:8000", "brackets"), ("http://db:1", "URL"), ("db", "--port 0")]
        {
            assert!(address(text, 0).unwrap_err().contains(cause), "{text}");
        }
    }
}
