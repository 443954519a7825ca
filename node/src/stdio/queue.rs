//! Lines on their way to a reader or a disk that may be slow, or hang.
//!
//! Nobody waits for it. The queue takes a bounded number of bytes, and a thread of its own writes them. It writes all
//! waiting lines at once, so there is one system call per batch and not per line.

use std::future::Future;
use std::io;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::task::Poll;
use std::time::{Duration, Instant};

use futures::future::poll_fn;
use futures::task::AtomicWaker;

/// The most bytes in one write, in whole lines: the capacity of a pipe.
const MAX_BATCH_BYTES: usize = 64 << 10;

/// A queue of whole lines. The owner decides what becomes of lines that find no room.
#[derive(Debug)]
pub(crate) struct Queue {
    max_bytes: usize,
    state: Mutex<State>,
    /// The signal that there is something to write.
    filled: Condvar,
    /// The signal that everything is written, for a thread.
    emptied: Condvar,
    /// The one task that waits for the same.
    waiter: AtomicWaker,
}

#[derive(Debug)]
struct State {
    /// The lines that the writing thread has not taken.
    lines: Vec<u8>,
    /// The number of bytes that the thread has taken and not written.
    in_hand: usize,
    progressed_at: Option<Instant>,
}

impl State {
    fn bytes(&self) -> usize {
        self.lines.len() + self.in_hand
    }
}

impl Queue {
    /// Creates a queue for so many bytes at most.
    pub(crate) const fn new(max_bytes: usize) -> Self {
        let state = Mutex::new(State { lines: Vec::new(), in_hand: 0, progressed_at: None });
        Self { max_bytes, state, filled: Condvar::new(), emptied: Condvar::new(), waiter: AtomicWaker::new() }
    }

    /// Adds a line, or several with newlines between them. Returns false if there is no room for it.
    pub(crate) fn push(&self, line: &str) -> bool {
        let mut state = self.lock();
        if state.bytes() + line.len() >= self.max_bytes {
            return false;
        }
        state.lines.extend_from_slice(line.as_bytes());
        state.lines.push(b'\n');
        self.filled.notify_one();
        true
    }

    /// Returns the number of bytes that are not written yet.
    pub(crate) fn bytes(&self) -> usize {
        self.lock().bytes()
    }

    /// Returns the time at which the last write ended.
    pub(crate) fn progressed_at(&self) -> Option<Instant> {
        self.lock().progressed_at
    }

    /// Passes all lines to `write`, now and in future, until that fails.
    pub(crate) fn write_on(&self, mut write: impl FnMut(&[u8]) -> io::Result<()>) -> io::Error {
        loop {
            for batch in batches(&self.take()) {
                let written = write(batch);
                let mut state = self.lock();
                state.in_hand -= batch.len();
                state.progressed_at = Some(Instant::now());
                if let Err(error) = written {
                    return error;
                }
            }
            self.emptied.notify_all();
            self.waiter.wake();
        }
    }

    /// Waits for lines, and takes all of them.
    fn take(&self) -> Vec<u8> {
        let is_empty = |state: &mut State| state.lines.is_empty();
        let mut state = self.filled.wait_while(self.lock(), is_empty).unwrap_or_else(PoisonError::into_inner);
        state.in_hand = state.lines.len();
        std::mem::take(&mut state.lines)
    }

    /// Blocks the thread until everything is written, for `limit` at most.
    pub(crate) fn finish(&self, limit: Duration) {
        let _ = self.emptied.wait_timeout_while(self.lock(), limit, |state| state.bytes() > 0);
    }

    /// Resolves when everything is written. One task at a time may wait for it.
    pub(crate) fn written(&self) -> impl Future<Output = ()> + Unpin {
        poll_fn(|context| {
            self.waiter.register(context.waker());
            if self.bytes() == 0 { Poll::Ready(()) } else { Poll::Pending }
        })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Splits lines into batches of whole lines. A line longer than a batch is a batch by itself.
fn batches(mut lines: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let newline = |byte: &u8| *byte == b'\n';
        let within = &lines[..lines.len().min(MAX_BATCH_BYTES)];
        let last = within.iter().rposition(newline).or_else(|| lines.iter().position(newline));
        let (batch, rest) = lines.split_at(last.map_or(lines.len(), |last| last + 1));
        lines = rest;
        (!batch.is_empty()).then_some(batch)
    })
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, mpsc};
    use std::thread;

    use transport::runtime::block_on;

    use super::*;

    #[test]
    fn lines_come_out_whole_and_in_order() {
        let (sender, written) = mpsc::channel();
        let queue = Arc::new(Queue::new(1 << 20));
        let writer = queue.clone();
        thread::spawn(move || {
            writer.write_on(|lines| {
                sender.send(lines.to_vec()).unwrap();
                Ok(())
            })
        });
        let expected: String = (0..10_000).map(|n| format!("line {n}\n")).collect();
        for line in expected.lines() {
            assert!(queue.push(line));
        }
        block_on(queue.written());
        let batches: Vec<Vec<u8>> = written.try_iter().collect();
        assert!(batches.iter().all(|batch| batch.ends_with(b"\n") && batch.len() <= MAX_BATCH_BYTES));
        assert_eq!(batches.concat(), expected.as_bytes());
    }

    #[test]
    fn what_is_taken_and_not_written_takes_room_as_well() {
        let queue = Queue::new(8);
        assert!(queue.push("abc") && queue.push("def") && !queue.push(""));
        assert_eq!(queue.take(), b"abc\ndef\n");
        assert!(!queue.push("") && queue.bytes() == 8);
    }

    #[test]
    fn a_batch_is_whole_lines_even_when_one_is_longer_than_a_batch() {
        let long = format!("{}\n", "x".repeat(MAX_BATCH_BYTES));
        let lines = format!("a\nb\n{long}c\n");
        let parts: Vec<&[u8]> = batches(lines.as_bytes()).collect();
        assert_eq!(parts, [b"a\nb\n", long.as_bytes(), b"c\n"]);
    }
}
