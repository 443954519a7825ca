//! Passes batches from the application, which must never wait, to the thread that waits for the disk.
//!
//! Suppose that the writer is syncing batch 1 while batches 2, 3 and 4 come in:
//!
//! 1. [`Queue::push`] checks that each fits the log as the earlier ones will leave it, and returns at once.
//! 2. [`Queue::take`] gives the writer all three, so that they share one transaction and one sync.
//! 3. [`Queue::done`] frees their room. Until then they count, so a disk that hangs fills the queue instead of the
//!    memory.
//!
//! Both threads meet here, so the queue also carries the small writes that go with the next batch, and the measurements
//! by which the member judges its disk.

use std::collections::VecDeque;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures::channel::oneshot;
use group::fitness::DiskSample;
use group::{Displaced, Name, Record};
use overlay::PeerId;

use super::batch::{Batch, Refusal};
use super::commit::Chore;
use super::log_bounds::LogBounds;
use super::syncs::Syncs;

/// The most bytes in the queue, including the batches that are being written. An empty queue accepts one batch of any
/// size, because a member writes the log of another history as a whole.
const MAX_QUEUE_BYTES: usize = 32 << 20;

/// The most batches in the queue: a thousand with promises, and room for those without.
const MAX_QUEUE_BATCHES: usize = 4096;

/// The most bytes in one transaction of several batches. For more, the delay would cost more than another sync.
const MAX_GROUP_BYTES: usize = 4 << 20;

/// A refused batch, with the reason.
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
pub struct Refused {
    /// The batch.
    pub batch: Box<Batch>,
    /// The reason.
    pub why: Refusal,
}

/// The queue between the application and the writer.
#[derive(Debug)]
pub(super) struct Queue {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// The batches that the writer has not taken yet.
    waiting: VecDeque<Batch>,
    /// The time and size of every unwritten batch, the oldest first. That includes those that the writer has taken.
    outstanding: VecDeque<Outstanding>,
    /// The total size of the unwritten batches.
    bytes: usize,
    /// The range of the log after all batches in the queue.
    bounds: LogBounds,
    last_ticket: u64,
    syncs: Syncs,
    /// When the writer last began or ended a commit.
    began: Option<Instant>,
    /// True from the start of a checkpoint to the end of the next commit, which also syncs more than once.
    is_checkpoint: bool,
    /// The longest sync since the last sample.
    synced_in: Option<Duration>,
    /// The number of synced commits, once there has been one in this run.
    commits: u64,
    /// The names that go with the next batch.
    names: Option<Vec<(PeerId, Name)>>,
    /// The other writes that go with it.
    extras: Extras,
    /// The decided length after the last commit, and the displaced entries then.
    displaced: (u64, Displaced),
    /// True if the queue accepts no more batches. The writer still writes the earlier ones.
    closed: bool,
    /// True if the writer also skips the waiting batches. Tests use this to simulate the end of the process.
    abandoned: bool,
}

/// The writes that go with the next batch, and have no ticket of their own.
#[derive(Debug, Default)]
pub(super) struct Extras {
    pub(super) records: Vec<Record>,
    pub(super) chores: Vec<Chore>,
    /// Each caller gets the decided length of the log after the commit.
    pub(super) callers: Vec<oneshot::Sender<u64>>,
}

#[derive(Clone, Copy, Debug)]
struct Outstanding {
    since: Instant,
    weight: usize,
}

impl Queue {
    pub(super) fn new(bounds: LogBounds) -> Self {
        let state = State { bounds, ..State::default() };
        Self { state: Mutex::new(state), changed: Condvar::new() }
    }

    pub(super) fn put_names(&self, names: Vec<(PeerId, Name)>) {
        self.lock().names = Some(names);
    }

    pub(super) fn take_names(&self) -> Option<Vec<(PeerId, Name)>> {
        self.lock().names.take()
    }

    /// Adds writes to the next commit. They do not wake the writer, so a batch must follow.
    pub(super) fn put_extras(&self, records: Vec<Record>, chore: Option<Chore>) -> oneshot::Receiver<u64> {
        let (done, written) = oneshot::channel();
        let extras = &mut self.lock().extras;
        extras.records.extend(records);
        extras.chores.extend(chore);
        extras.callers.push(done);
        written
    }

    /// Replaces any chore of the same kind that is still waiting, so that they do not pile up before a disk that hangs.
    pub(super) fn put_latest(&self, chore: Chore) {
        let chores = &mut self.lock().extras.chores;
        chores.retain(|waiting| std::mem::discriminant(waiting) != std::mem::discriminant(&chore));
        chores.push(chore);
    }

    pub(super) fn take_extras(&self) -> Extras {
        std::mem::take(&mut self.lock().extras)
    }

    pub(super) fn note_displaced(&self, decided: u64, counts: Displaced) {
        self.lock().displaced = (decided, counts);
    }

    pub(super) fn displaced(&self) -> (u64, Displaced) {
        self.lock().displaced
    }

    /// Takes a batch, or hands it back. Never waits.
    pub(super) fn push(&self, batch: Batch, now: Instant) -> Result<(), Refused> {
        let mut state = self.lock();
        match state.check(&batch) {
            Ok((bounds, weight)) => {
                state.bounds = bounds;
                state.last_ticket = batch.ticket;
                state.bytes += weight;
                state.outstanding.push_back(Outstanding { since: now, weight });
                state.waiting.push_back(batch);
                // The writer's first step is to take the lock, and it would go back to sleep if that were still held.
                drop(state);
                self.changed.notify_one();
                Ok(())
            }
            Err(why) => Err(Refused { batch: Box::new(batch), why }),
        }
    }

    /// Waits for batches, and takes all that have gathered, up to a limit. Returns `None` if the queue is closed and
    /// empty.
    pub(super) fn take(&self) -> Option<Vec<Batch>> {
        let idle = |state: &mut State| state.waiting.is_empty() && !state.closed;
        let mut state = self.changed.wait_while(self.lock(), idle).unwrap_or_else(PoisonError::into_inner);
        let first = state.waiting.pop_front()?;
        if state.abandoned {
            return None;
        }
        let mut weight = first.weight();
        let mut group = vec![first];
        while let Some(next) = state.waiting.front() {
            weight += next.weight();
            if weight > MAX_GROUP_BYTES {
                break;
            }
            group.extend(state.waiting.pop_front());
        }
        Some(group)
    }

    /// Waits until there is work or the deadline has come. Returns true in the second case.
    pub(super) fn wait_until(&self, deadline: Instant) -> bool {
        let idle = |state: &mut State| state.waiting.is_empty() && !state.closed;
        drop(self.changed.wait_timeout_while(self.lock(), deadline.saturating_duration_since(Instant::now()), idle));
        deadline <= Instant::now()
    }

    /// Returns true if the writer has nothing to take, and need not end.
    pub(super) fn is_idle(&self) -> bool {
        let state = self.lock();
        state.waiting.is_empty() && !state.closed
    }

    /// Removes the oldest `count` batches after the writer has written them, and notes how long that took.
    pub(super) fn done(&self, count: usize, took: Duration) {
        let mut state = self.lock();
        state.syncs.note(took);
        state.began = Some(Instant::now());
        state.is_checkpoint = false;
        let weight = state.outstanding.drain(..count).map(|written| written.weight).sum::<usize>();
        state.bytes -= weight;
    }

    /// Notes that the writer begins a commit. The wait for earlier ones, or for a checkpoint, is no hang.
    pub(super) fn note_begun(&self, now: Instant) {
        self.lock().began = Some(now);
    }

    /// Notes that the writer begins a checkpoint. That takes several syncs, which must not be mistaken for one that
    /// hangs.
    pub(super) fn note_checkpoint(&self) {
        self.lock().is_checkpoint = true;
    }

    pub(super) fn note_synced(&self, took: Duration, commits: u64) {
        let mut state = self.lock();
        state.commits = commits;
        state.synced_in = state.synced_in.max(Some(took));
    }

    /// Returns how the disk keeps up. Each sync appears in one sample only.
    pub(super) fn sample(&self, now: Instant) -> DiskSample {
        let mut state = self.lock();
        let mut sample = DiskSample {
            is_checkpoint: state.is_checkpoint,
            commits: state.commits,
            synced_in: state.synced_in.take(),
            ..DiskSample::default()
        };
        if let Some(oldest) = state.outstanding.front() {
            sample.backlog = now - oldest.since;
            sample.busy_for = state.began.max(Some(oldest.since)).map(|since| now - since);
        }
        sample
    }

    /// Returns the time at which the oldest unwritten batch was handed in.
    pub(super) fn oldest(&self) -> Option<Instant> {
        self.lock().outstanding.front().map(|oldest| oldest.since)
    }

    pub(super) fn syncs(&self) -> Syncs {
        self.lock().syncs.clone()
    }

    /// Closes the queue for new batches.
    pub(super) fn close(&self) {
        self.lock().closed = true;
        self.changed.notify_all();
    }

    /// Discards the batches that are not being written, as the end of the process would.
    #[cfg(test)]
    pub(super) fn abandon(&self) {
        let mut state = self.lock();
        state.closed = true;
        state.abandoned = true;
        self.changed.notify_all();
    }

    /// Waits before the next attempt to write. Returns false if the queue was closed, and the writer should give up.
    pub(super) fn pause(&self, wait: Duration) -> bool {
        let (state, _) = self
            .changed
            .wait_timeout_while(self.lock(), wait, |state| !state.closed)
            .unwrap_or_else(PoisonError::into_inner);
        !state.closed
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Returns the range of the log after the batch, and the size of the batch.
    fn check(&self, batch: &Batch) -> Result<(LogBounds, usize), Refusal> {
        let weight = batch.weight();
        if self.closed {
            return Err(Refusal::Closed);
        }
        let has_room = self.bytes + weight <= MAX_QUEUE_BYTES && self.outstanding.len() < MAX_QUEUE_BATCHES;
        if !has_room && !self.outstanding.is_empty() {
            return Err(Refusal::Full(self.bytes));
        }
        if batch.ticket < self.last_ticket {
            return Err(Refusal::Ticket { given: batch.ticket, last: self.last_ticket });
        }
        Ok((self.bounds.after(&batch.ops)?, weight))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    fn batch(ticket: u64, bytes: usize) -> Batch {
        Batch { ticket, roster: Some(Bytes::from(vec![0; bytes])), ..Batch::default() }
    }

    fn queue() -> Queue {
        Queue::new(LogBounds::default())
    }

    #[test]
    fn what_has_gathered_is_taken_together() {
        let queue = queue();
        for ticket in 1..=3 {
            queue.push(batch(ticket, 10), Instant::now()).unwrap();
        }
        assert_eq!(queue.take().unwrap().len(), 3);
    }

    #[test]
    fn a_group_is_bounded_but_never_empty() {
        let queue = queue();
        for ticket in 1..=3 {
            queue.push(batch(ticket, MAX_GROUP_BYTES), Instant::now()).unwrap();
        }
        assert_eq!(queue.take().unwrap().len(), 1);
    }

    #[test]
    fn a_full_queue_hands_the_batch_back_until_something_is_written() {
        let queue = queue();
        let large = batch(2, MAX_QUEUE_BYTES / 2);
        queue.push(batch(1, MAX_QUEUE_BYTES / 2), Instant::now()).unwrap();
        let refused = queue.push(large.clone(), Instant::now()).unwrap_err();
        assert!(matches!(refused.why, Refusal::Full(_)), "{refused}");
        assert_eq!(*refused.batch, large);
        queue.take().unwrap();
        assert!(queue.push(large.clone(), Instant::now()).is_err(), "what is being written counts");
        queue.done(1, Duration::ZERO);
        queue.push(large, Instant::now()).unwrap();
    }

    #[test]
    fn a_batch_heavier_than_the_queue_is_taken_once_nothing_waits() {
        let queue = queue();
        queue.push(batch(1, 1), Instant::now()).unwrap();
        let huge = batch(2, 2 * MAX_QUEUE_BYTES);
        assert!(matches!(queue.push(huge.clone(), Instant::now()).unwrap_err().why, Refusal::Full(_)));
        queue.take().unwrap();
        queue.done(1, Duration::ZERO);
        queue.push(huge, Instant::now()).unwrap();
        assert!(matches!(queue.push(batch(3, 1), Instant::now()).unwrap_err().why, Refusal::Full(_)));
    }

    #[test]
    fn the_number_of_batches_is_bounded() {
        let queue = queue();
        let refused = (1..).find_map(|ticket| queue.push(batch(ticket, 1), Instant::now()).err()).unwrap();
        assert_eq!(refused.batch.ticket, MAX_QUEUE_BATCHES as u64 + 1);
    }

    #[test]
    fn the_oldest_batch_that_is_not_written_is_known() {
        let (queue, start) = (queue(), Instant::now());
        assert_eq!(queue.oldest(), None);
        for (ticket, ms) in [(1, 0), (2, 5), (3, 9)] {
            queue.push(batch(ticket, 1), start + Duration::from_millis(ms)).unwrap();
        }
        queue.take().unwrap();
        assert_eq!(queue.oldest(), Some(start));
        queue.done(2, Duration::ZERO);
        assert_eq!(queue.oldest(), Some(start + Duration::from_millis(9)));
    }

    #[test]
    fn a_closed_queue_takes_nothing_and_gives_what_it_has() {
        let queue = queue();
        queue.push(batch(1, 1), Instant::now()).unwrap();
        queue.close();
        assert_eq!(queue.push(batch(2, 1), Instant::now()).unwrap_err().why, Refusal::Closed);
        assert_eq!(queue.take().map(|group| group.len()), Some(1));
        assert_eq!(queue.take(), None);
    }

    #[test]
    fn tickets_never_fall() {
        let queue = queue();
        queue.push(batch(5, 1), Instant::now()).unwrap();
        queue.push(batch(5, 1), Instant::now()).unwrap();
        assert_eq!(queue.push(batch(4, 1), Instant::now()).unwrap_err().why, Refusal::Ticket { given: 4, last: 5 });
    }
}
