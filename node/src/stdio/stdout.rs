//! The lines of output: a queue, and a thread that writes them. The output ends when its reader has gone, or reads
//! nothing.
//!
//! A member must keep answering its peers even if its stdout is a pipe that nobody reads. So [`Output::line()`] never
//! waits. If the backlog exceeds its bound, or the pipe closes as in `folkmoot --json | head`, [`Output::trouble()`]
//! resolves, and the member leaves its group. A reader that is slow but still reading is spared that by
//! [`Output::pace()`].
//!
//! Subcommands that run no member can afford to block, and use [`print()`] instead.

use std::future::Future;
use std::io;
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::{Fuse, poll_fn, select};
use futures::task::AtomicWaker;
use thiserror::Error;
use transport::runtime::spawn_thread;

use crate::platform::terminal;
use crate::stdio::queue::Queue;

/// The most bytes that may wait for the reader. A reader that is merely slow never leaves so many, and a small machine
/// has room for them.
pub(crate) const MAX_WAITING_BYTES: usize = 16 << 20;

/// The backlog at which events wait for a reader that is still reading.
const PACED_BYTES: usize = 12 << 20;

/// The time without progress after which a reader no longer counts as reading.
const STALL_TIMEOUT: Duration = Duration::from_secs(2);

/// The pause between two looks at a long backlog.
const PACE: Duration = Duration::from_millis(5);

/// The reasons why the output takes no more lines.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub(crate) enum OutputError {
    /// A reader that has gone.
    #[error("stdout is closed")]
    Closed,
    /// A reader that does not read: more than [`MAX_WAITING_BYTES`] wait.
    #[error("stdout is not read: more than {} MiB wait to be: read it, or use --headless", MAX_WAITING_BYTES >> 20)]
    Overflow,
    /// An error of the operating system, with its reason.
    #[error("cannot write to stdout: {0}: send it somewhere else")]
    Failed(String),
}

/// An output for lines. Clones are the same output.
#[derive(Clone)]
pub(crate) struct Output(Arc<Shared>);

struct Shared {
    lines: Queue,
    /// The first trouble, after which the output takes no more lines.
    trouble: OnceLock<OutputError>,
    /// The one task that waits for trouble.
    troubled: AtomicWaker,
}

impl Output {
    /// Opens stdout. The output notices a closed pipe at once, and not only at the next line.
    pub(crate) fn stdout() -> io::Result<Self> {
        let output = Self::start("stdout", terminal::write)?;
        let watched = output.clone();
        spawn_thread("stdout-watch", move || {
            if terminal::wait_until_output_closes() {
                watched.0.fail(OutputError::Closed);
            }
        })?;
        Ok(output)
    }

    /// Creates an output without a writer.
    pub(crate) fn nowhere() -> Self {
        let lines = Queue::new(MAX_WAITING_BYTES);
        Self(Arc::new(Shared { lines, trouble: OnceLock::new(), troubled: AtomicWaker::new() }))
    }

    /// Starts a thread of the given name, which passes whole lines to `write` until that fails.
    pub(crate) fn start(name: &str, write: impl FnMut(&[u8]) -> io::Result<()> + Send + 'static) -> io::Result<Self> {
        let output = Self::nowhere();
        let shared = output.0.clone();
        spawn_thread(name, move || {
            let error = shared.lines.write_on(write);
            shared.fail(match error.kind() {
                io::ErrorKind::BrokenPipe => OutputError::Closed,
                _ => OutputError::Failed(error.to_string()),
            });
        })?;
        Ok(output)
    }

    /// Queues one line, or several with newlines between them. Returns false if it is lost: see [`Output::trouble`].
    pub(crate) fn line(&self, text: &str) -> bool {
        if self.0.trouble.get().is_some() {
            return false;
        }
        let fits = self.0.lines.push(text);
        if !fits {
            self.0.fail(OutputError::Overflow);
        }
        fits
    }

    /// Returns the number of bytes that wait for the reader.
    pub(crate) fn waiting(&self) -> usize {
        self.0.lines.bytes()
    }

    /// Waits while a slow reader works through a long backlog, as it may after a merge of histories.
    pub(crate) async fn pace(&self) {
        while self.waiting() > PACED_BYTES
            && self.0.lines.progressed_at().is_some_and(|at| at.elapsed() < STALL_TIMEOUT)
        {
            transport::runtime::sleep(PACE).await;
        }
    }

    /// Resolves when the output takes no more lines. One task at a time may wait for it.
    pub(crate) fn trouble(&self) -> Fuse<impl Future<Output = OutputError> + Unpin> {
        poll_fn(|context| {
            self.0.troubled.register(context.waker());
            self.0.trouble.get().cloned().map_or(Poll::Pending, Poll::Ready)
        })
        .fuse()
    }

    /// Resolves when everything is written, or after a failure. One task at a time may wait for it.
    pub(crate) async fn written(&self) {
        select(self.0.lines.written(), self.trouble()).await;
    }
}

impl Shared {
    /// Stops the output. Only the first trouble counts.
    fn fail(&self, trouble: OutputError) {
        let _ = self.trouble.set(trouble);
        self.troubled.wake();
    }
}

/// Prints a text at once. A reader who has seen enough is no failure.
pub(crate) fn print(text: &str) -> Result<(), OutputError> {
    print_on(text).map(drop)
}

/// Prints a text at once. Returns false if the reader has seen enough, and closed stdout.
pub(crate) fn print_on(text: &str) -> Result<bool, OutputError> {
    match terminal::write(format!("{text}\n").as_bytes()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(OutputError::Failed(error.to_string())),
    }
}

/// The width of a terminal that does not report it, in columns.
const USUAL_COLUMNS: u16 = 80;

/// Its height in that case.
const USUAL_ROWS: u16 = 24;

/// Returns the current width of the terminal, in columns.
pub(crate) fn columns() -> usize {
    terminal::columns().filter(|columns| *columns > 0).unwrap_or(USUAL_COLUMNS).into()
}

/// Returns the current height of the terminal, in rows.
pub(crate) fn rows() -> usize {
    terminal::rows().filter(|rows| *rows > 0).unwrap_or(USUAL_ROWS).into()
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use transport::runtime::block_on;

    use super::*;

    #[test]
    fn what_nobody_reads_is_bounded_and_never_waited_for() {
        let (go, wait) = mpsc::channel::<()>();
        let output = Output::start("test", move |_| {
            let _ = wait.recv();
            Ok(())
        })
        .unwrap();
        let line = "x".repeat((1 << 20) - 1);
        let taken = (0..32).take_while(|_| output.line(&line)).count();
        assert_eq!(taken, 16);
        assert_eq!(block_on(output.trouble()), OutputError::Overflow);
        assert!(!output.line("more"));
        drop(go);
    }

    #[test]
    fn a_reader_that_has_gone_is_told_apart_from_a_disk_that_is_full() {
        for (kind, closed) in [(io::ErrorKind::BrokenPipe, true), (io::ErrorKind::StorageFull, false)] {
            let output = Output::start("test", move |_| Err(kind.into())).unwrap();
            output.line("x");
            assert_eq!(block_on(output.trouble()) == OutputError::Closed, closed);
            block_on(output.written());
        }
    }
}
