//! The memory and the processor time of processes, from `/proc`.

use std::fs;
use std::thread;
use std::time::{Duration, Instant};

/// The cost of idle processes, all together.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Idle {
    /// Processor time, in percent of one core.
    pub(crate) processor: f64,
    /// Context switches each second, voluntary and involuntary ones.
    pub(crate) switches: f64,
}

/// Returns the memory of a process that it shares with nobody, in bytes.
pub(crate) fn private_bytes(pid: i32) -> f64 {
    let rollup = read(&format!("/proc/{pid}/smaps_rollup"));
    1024.0 * (field(&rollup, "Private_Clean:") + field(&rollup, "Private_Dirty:"))
}

/// Watches processes while `span` passes.
pub(crate) fn idle(pids: &[i32], span: Duration) -> Idle {
    let switches_before = sample(|| switches(pids));
    let processor_before = sample(|| processor_seconds(pids));
    thread::sleep(span);
    Idle {
        processor: 100.0 * sample(|| processor_seconds(pids)).rate_since(processor_before),
        switches: sample(|| switches(pids)).rate_since(switches_before),
    }
}

/// A counter's value. Reading those of hundreds of busy processes takes seconds, so it has the middle of that time.
#[derive(Clone, Copy)]
struct Sample {
    value: f64,
    at: Instant,
}

impl Sample {
    fn rate_since(self, earlier: Self) -> f64 {
        (self.value - earlier.value) / (self.at - earlier.at).as_secs_f64()
    }
}

fn sample(read: impl FnOnce() -> f64) -> Sample {
    let began = Instant::now();
    let value = read();
    Sample { value, at: began + began.elapsed() / 2 }
}

/// Returns the processor time that the threads of processes have had.
pub(crate) fn processor_seconds(pids: &[i32]) -> f64 {
    // The first of three numbers, in nanoseconds. The ticks of /proc/PID/stat are too coarse for an idle process.
    of_threads(pids, "schedstat", |stat| stat.split(' ').next().and_then(|ns| ns.parse().ok()).unwrap_or(0.0)) / 1e9
}

fn switches(pids: &[i32]) -> f64 {
    let both = |status: &str| field(status, "voluntary_ctxt_switches:") + field(status, "nonvoluntary_ctxt_switches:");
    of_threads(pids, "status", both)
}

/// Adds up what a file says of each thread.
fn of_threads(pids: &[i32], file: &str, number: impl Fn(&str) -> f64) -> f64 {
    let threads = pids.iter().flat_map(|pid| {
        let path = format!("/proc/{pid}/task");
        fs::read_dir(&path).unwrap_or_else(|error| panic!("{path}: {error}"))
    });
    // A thread may end meanwhile.
    let texts = threads.filter_map(|thread| fs::read_to_string(thread.ok()?.path().join(file)).ok());
    texts.map(|text| number(&text)).sum()
}

/// Returns the number behind a name at the start of a line.
fn field(text: &str, name: &str) -> f64 {
    let line = text.lines().find_map(|line| line.strip_prefix(name));
    let number = line.and_then(|line| line.split_whitespace().next()?.parse().ok());
    number.unwrap_or_else(|| panic!("/proc says nothing of {name}"))
}

fn read(path: &str) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{path}: {error}"))
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;
    use std::process;

    use super::*;

    #[test]
    fn a_field_is_the_number_behind_its_name() {
        let status = "Name:\tx\nvoluntary_ctxt_switches:\t15\nnonvoluntary_ctxt_switches:\t4\n";
        assert_eq!(field(status, "voluntary_ctxt_switches:"), 15.0);
        assert_eq!(field("Private_Clean:       8 kB\nPrivate_Dirty:     120 kB\n", "Private_Dirty:"), 120.0);
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
    fn memory_and_processor_time_of_a_process_grow_with_what_it_does() {
        testkit::isolated(|| {
            let pid = i32::try_from(process::id()).unwrap();
            let (memory, processor) = (private_bytes(pid), processor_seconds(&[pid]));
            let taken = black_box(vec![1_u8; 32 << 20]);
            assert!(private_bytes(pid) > memory + 16e6, "{} bytes taken", taken.len());
            assert!(processor_seconds(&[pid]) > processor && switches(&[pid]) > 0.0);
        });
    }
}
