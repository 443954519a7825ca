//! One log: the lines on their way to its disk, which may hang. Lines that find no room are lost.
//!
//! With `--log-dir`, a member writes the chat and its connections to files. It must not miss heartbeats, and so lose
//! its place in the group, because that disk is slow or full. So [`Log::write()`] only adds a line to a bounded queue,
//! which a thread empties. A gap is announced on stderr, once when it begins and once when it ends.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use folkmoot::Timestamp;
use tracing::warn;
use transport::runtime::spawn_thread;

use super::file::DailyFile;
use crate::stdio::queue::Queue;

const LOG_TARGET: &str = "node::cli::logs::log";

/// The most bytes that may wait for the disk: minutes of a lively chat, and little for any machine.
const WAITING_BYTES: usize = 4 << 20;

/// The time for writing the last lines.
const LAST_LINES: Duration = Duration::from_secs(1);

/// A log. A thread of its own writes the lines.
#[derive(Debug)]
pub(super) struct Log {
    name: &'static str,
    lines: Queue,
    /// True from the first line that found no room, until all others are written.
    is_full: AtomicBool,
}

impl Log {
    /// Opens a log.
    ///
    /// # Errors
    ///
    /// The log is not writable, or the system could not start a thread.
    pub(super) fn open(directory: &Path, name: &'static str, mode: Option<u32>) -> io::Result<Arc<Self>> {
        let file = DailyFile::open(directory, name, mode)?;
        let log = Arc::new(Self { name, lines: Queue::new(WAITING_BYTES), is_full: AtomicBool::new(false) });
        let writer = log.clone();
        spawn_thread("logs", move || writer.write_to(file))?;
        Ok(log)
    }

    /// Appends the line that the function makes from the current time, if any.
    pub(super) fn write(&self, line: impl FnOnce(Timestamp) -> Option<String>) {
        let Some(line) = line(SystemTime::now().into()) else { return };
        if !self.lines.push(&line) && !self.is_full.swap(true, Ordering::Relaxed) {
            let name = self.name;
            warn!(
                target: LOG_TARGET,
                "{name}.log takes nothing: lines are missing in it from here on, for {WAITING_BYTES} bytes wait"
            );
        }
    }

    /// Writes the lines. Warns once when the disk does not take them.
    fn write_to(&self, mut file: DailyFile) {
        let name = self.name;
        let mut is_failing = false;
        self.lines.write_on(|lines| {
            let written = file.append(lines);
            match &written {
                Err(error) if !is_failing => {
                    warn!(target: LOG_TARGET, %error, "{name}.log takes nothing: lines are missing in it from here on");
                }
                Ok(()) if is_failing => warn!(target: LOG_TARGET, "{name}.log takes lines again"),
                _ => {}
            }
            is_failing = written.is_err();
            let is_last = self.lines.bytes() == lines.len();
            if is_last && self.is_full.swap(false, Ordering::Relaxed) {
                warn!(target: LOG_TARGET, "{name}.log takes lines again");
            }
            // Some lost lines are no reason to stop.
            Ok(())
        });
    }

    /// Waits for the last lines, if the disk takes them.
    pub(super) fn finish(&self) {
        self.lines.finish(LAST_LINES);
    }
}
