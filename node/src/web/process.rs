//! The metrics of this process, such as its memory and its open files, read from `/proc`.
//!
//! They have the names that Prometheus's client libraries use, such as `process_open_fds`, so that existing dashboards
//! and alerts work for a member too.

use std::fs;
use std::sync::OnceLock;
use std::time::{SystemTime, UNIX_EPOCH};

/// The unit of times in `/proc`, which has been the same on all systems for decades: see proc(5).
const TICKS_A_SECOND: f64 = 100.0;

/// Returns the name, the explanation and the value of each number. A system without `/proc` has none.
pub(super) fn numbers() -> impl Iterator<Item = (&'static str, &'static str, f64)> {
    let read = |file| fs::read_to_string(format!("/proc/{file}")).unwrap_or_default();
    let stat = read("self/stat");
    let uptime = read("uptime");
    let open = fs::read_dir("/proc/self/fd").ok().map(|files| files.count() as f64);
    let most = field(&read("self/limits"), "Max open files");
    let memory = field(&read("self/status"), "VmRSS:").map(|kib| kib * 1024.0);
    [
        ("process_start_time_seconds", "Start of the process, in seconds since 1970", started(&stat, &uptime)),
        ("process_cpu_seconds_total", "Time on a processor", Some(tick(&stat, 14) + tick(&stat, 15))),
        ("process_resident_memory_bytes", "Memory in use", memory),
        ("process_open_fds", "Open files and connections", open),
        ("process_max_fds", "The most files and connections", most),
    ]
    .into_iter()
    .filter_map(|(name, help, value)| Some((name, help, value?)))
}

/// Returns the time of a field in `/proc/self/stat`, in seconds. The second field is a name in parentheses.
fn tick(stat: &str, field: usize) -> f64 {
    let behind_name = stat.rsplit(')').next().unwrap_or_default();
    let ticks = behind_name.split_whitespace().nth(field - 3).and_then(|ticks| ticks.parse().ok());
    ticks.unwrap_or(0.0) / TICKS_A_SECOND
}

fn started(stat: &str, uptime: &str) -> Option<f64> {
    // Alerts take any change for a restart, and the two clocks never give the same difference twice.
    static STARTED: OnceLock<f64> = OnceLock::new();
    let up: f64 = uptime.split(' ').next()?.parse().ok()?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?.as_secs_f64();
    Some(*STARTED.get_or_init(|| now - up + tick(stat, 22)))
}

/// Returns the first number behind a heading.
fn field(text: &str, heading: &str) -> Option<f64> {
    let line = text.lines().find_map(|line| line.strip_prefix(heading))?;
    line.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_numbers_are_read_behind_any_name() {
        let stat = "7 (a) b) S 1 2 3 4 5 6 7 8 9 10 150 50 0 0 20 0 1 0 1000 0";
        assert_eq!((tick(stat, 14), tick(stat, 15), tick(stat, 22)), (1.5, 0.5, 10.0));
        assert_eq!(field("Name: x\nVmRSS:\t  812 kB\n", "VmRSS:"), Some(812.0));
        assert_eq!(field("Max open files   unlimited  unlimited files\n", "Max open files"), None);
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
    fn this_process_uses_memory_and_began_in_the_past() {
        let numbers: Vec<_> = numbers().collect();
        let of = |name| numbers.iter().find(|number| number.0 == name).unwrap().2;
        assert!(of("process_resident_memory_bytes") > 1e5 && of("process_open_fds") > 2.0);
        let age =
            SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs_f64() - of("process_start_time_seconds");
        assert!((0.0..3600.0).contains(&age), "{age}");
        assert_eq!(super::numbers().next(), Some(numbers[0]));
    }
}
