//! The lines for stderr, which wait in a queue for a slow reader.
//!
//! Lines that find no room are lost, and counted. A repeated warning appears once, and later with a count.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use transport::runtime::spawn_thread;

use crate::stdio::queue::Queue;

/// The most bytes that may wait for stderr.
const WAITING_BYTES: usize = 1 << 20;

/// The time in which the program only counts a repeated warning.
const QUIET: Duration = Duration::from_secs(10);

/// The most different warnings that the program remembers. It always writes further ones.
const REMEMBERED: usize = 64;

/// The time for writing the last lines, which perhaps nobody reads. They say why the program ends, so this must
/// outlast the delays of an overloaded host.
const LAST_LINES: Duration = Duration::from_secs(2);

static LINES: Lines = Lines { queue: Queue::new(WAITING_BYTES), lost: Mutex::new(0) };

/// True if a thread writes the lines. Without it, each caller writes its own.
static HAS_THREAD: AtomicBool = AtomicBool::new(false);

static REPEATS: Mutex<Repeats> = Mutex::new(Repeats(BTreeMap::new()));

/// The lines that wait, and the number of lines lost since the last of them.
struct Lines {
    queue: Queue,
    lost: Mutex<u64>,
}

impl Lines {
    /// Adds a line if it fits, behind a notice of the lines lost before it.
    fn push(&self, line: &str) {
        let mut lost = self.lost.lock().unwrap_or_else(PoisonError::into_inner);
        let fits = match *lost {
            0 => self.queue.push(line),
            lost => self.queue.push(&format!("{}\n{line}", notice(lost))),
        };
        *lost = if fits { 0 } else { *lost + 1 };
    }

    /// Waits until everything is written, for `limit` at most.
    fn finish(&self, limit: Duration) {
        let lost = std::mem::take(&mut *self.lost.lock().unwrap_or_else(PoisonError::into_inner));
        if lost > 0 {
            self.queue.push(&notice(lost));
        }
        self.queue.finish(limit);
    }
}

fn notice(lost: u64) -> String {
    format!("{lost} lines are lost here: stderr was not read")
}

/// The latest warnings, each with its time and the number of its repetitions since.
struct Repeats(BTreeMap<String, (Instant, u64)>);

impl Repeats {
    /// Returns the line to write for a warning, or `None` for a recent repetition. The time in the line does not count.
    fn pass(&mut self, line: &str, now: Instant) -> Option<String> {
        let (_, what) = line.split_once(' ').unwrap_or(("", line));
        let Some((since, again)) = self.0.get_mut(what) else {
            self.0.retain(|_, (since, _)| now < *since + QUIET);
            if self.0.len() < REMEMBERED {
                self.0.insert(what.to_owned(), (now, 0));
            }
            return Some(line.to_owned());
        };
        if now < *since + QUIET {
            *again += 1;
            return None;
        }
        let more = std::mem::take(again);
        *since = now;
        let line = line.trim_end();
        Some(if more > 0 { format!("{line} (and {more} times more before)\n") } else { format!("{line}\n") })
    }
}

/// Starts the thread that writes the lines from now on.
pub(crate) fn start() {
    // Nobody can learn of an error here.
    let write = |lines: &[u8]| io::stderr().write_all(lines).or(Ok(()));
    let started = spawn_thread("stderr", move || drop(LINES.queue.write_on(write)));
    HAS_THREAD.store(started.is_ok(), Ordering::Relaxed);
}

/// Queues a line. Without the thread, it writes the line at once.
pub(crate) fn write(line: &str) {
    if HAS_THREAD.load(Ordering::Relaxed) {
        LINES.push(line);
    } else {
        let _ = writeln!(io::stderr(), "{line}");
    }
}

/// Returns the line to write for a warning that may repeat itself.
pub(crate) fn once(line: &str) -> Option<String> {
    REPEATS.lock().unwrap_or_else(PoisonError::into_inner).pass(line, Instant::now())
}

/// Lets every warning through once more. After good news, a repeated warning is news too.
pub(crate) fn forget_repeats() {
    REPEATS.lock().unwrap_or_else(PoisonError::into_inner).0.clear();
}

/// Waits until everything is written, for [`LAST_LINES`] at most.
pub(crate) fn finish() {
    LINES.finish(LAST_LINES);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_nobody_reads_is_dropped_and_counted() {
        let lines = Lines { queue: Queue::new(80), lost: Mutex::new(0) };
        let read = || {
            let mut read = Vec::new();
            lines.queue.write_on(|batch| {
                read = batch.to_vec();
                Err(io::ErrorKind::BrokenPipe.into())
            });
            String::from_utf8(read).unwrap()
        };
        (0..100).for_each(|_| lines.push("1234567"));
        assert_eq!(read(), "1234567\n".repeat(10));
        lines.push("more");
        assert_eq!(read(), "90 lines are lost here: stderr was not read\nmore\n");
    }

    #[test]
    fn a_warning_that_repeats_itself_is_written_once_and_then_counted() {
        let (mut repeats, now) = (Repeats(BTreeMap::new()), Instant::now());
        let mut pass =
            |time: &str, after: u64| repeats.pass(&format!("{time}  WARN it\n"), now + Duration::from_secs(after));
        assert_eq!(pass("1", 0).as_deref(), Some("1  WARN it\n"));
        assert_eq!((pass("2", 1), pass("3", 9)), (None, None));
        assert_eq!(pass("4", 10).as_deref(), Some("4  WARN it (and 2 times more before)\n"));
        assert_eq!(pass("5", 11), None);
        (0..200).for_each(|n| assert!(repeats.pass(&format!("1 {n}"), now).is_some()));
        assert_eq!(repeats.0.len(), REMEMBERED);
    }
}
