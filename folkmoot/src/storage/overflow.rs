//! Holds the batches that do not fit into the store's queue yet, and decides when the member gives up on its disk.
//!
//! The member never waits for its disk, and the store's queue is bounded. Suppose that the disk of host a fills up
//! while the group chats on. Its batches then wait here, in their order, and are written when somebody has made room.
//! That must not fill the memory, so at a limit they are all dropped, and the member leaves with the reason in
//! [`Overflow::refusal`].

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use store::{Batch, Refusal, Store};

/// The most bytes that wait while the disk fails. It may do so for days.
const MAX_FAILING_BYTES: usize = 64 << 20;

/// The most bytes that wait while the disk is slow, or does not answer at all.
const MAX_BEHIND_BYTES: usize = 512 << 20;

/// The batches that wait for room in the store's queue.
#[derive(Debug, Default)]
pub(super) struct Overflow {
    /// Each has the time since which it waits.
    batches: VecDeque<(Instant, Batch)>,
    bytes: usize,
    /// The reason why the store gets no more batches. None may follow a refused one, which would then seem written.
    refusal: Option<String>,
}

impl Overflow {
    /// Returns true if the store has got every batch so far. After a refusal that is never true again.
    pub(super) fn is_empty(&self) -> bool {
        self.batches.is_empty() && self.refusal.is_none()
    }

    /// Submits a batch after all that wait. `is_failing` is true while the store's writes end in errors.
    pub(super) fn submit(&mut self, batch: Batch, is_failing: bool, store: &Store) {
        if self.refusal.is_some() {
            return;
        }
        let left = if self.batches.is_empty() { self.offer(batch, store) } else { Some(batch) };
        if let Some(batch) = left {
            self.bytes += batch.weight();
            self.batches.push_back((Instant::now(), batch));
        }
        if is_failing && self.bytes > MAX_FAILING_BYTES {
            self.refuse("the disk has taken nothing for too long: make room and start again".into());
        } else if self.bytes > MAX_BEHIND_BYTES {
            self.refuse("the disk hangs, or is too slow for this group: choose another and start again".into());
        }
    }

    /// Submits as many of the waiting batches as fit.
    pub(super) fn drain(&mut self, store: &Store) {
        while let Some((since, batch)) = self.batches.pop_front() {
            self.bytes -= batch.weight();
            if let Some(batch) = self.offer(batch, store) {
                self.bytes += batch.weight();
                return self.batches.push_front((since, batch));
            }
        }
    }

    /// Returns how long the oldest batch has waited for room.
    pub(super) fn waited(&self) -> Duration {
        self.batches.front().map(|(since, _)| since.elapsed()).unwrap_or_default()
    }

    /// Returns why the member must leave, once it has given up on its disk.
    pub(super) fn refusal(&self) -> Option<&String> {
        self.refusal.as_ref()
    }

    /// Submits a batch, or returns it if it does not fit yet.
    fn offer(&mut self, batch: Batch, store: &Store) -> Option<Batch> {
        let refused = store.submit(batch).err()?;
        if let Refusal::Full(_) = refused.why {
            return Some(*refused.batch);
        }
        self.refuse(format!("it does not take what it is given: {}", refused.why));
        None
    }

    /// Gives up on the disk, and frees the batches that wait.
    fn refuse(&mut self, why: String) {
        *self = Self { refusal: Some(why), ..Self::default() };
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use history::{LogRecord, MessageId, Session};
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_disk_that_is_far_behind_does_not_fill_the_memory() {
        let directory = tempfile::tempdir().unwrap();
        let (opened, mut overflow) = (Store::open(directory.path()).unwrap(), Overflow::default());
        let body = Bytes::from(vec![b'x'; 1 << 20]);
        let mut submitted = 0;
        while overflow.refusal().is_none() {
            let id = MessageId { session: Session::new(Uuid::from_u128(7)), number: submitted as u64 };
            let line = LogRecord { id, lamport: 1, after: None, heads: Vec::new(), body: body.clone(), author: None };
            overflow.submit(Batch { pool_add: vec![line], ..Batch::default() }, false, &opened.store);
            submitted += 1;
            assert!(submitted << 20 < 2 * MAX_BEHIND_BYTES, "the member still waits for the disk");
        }
        assert!(submitted << 20 > MAX_BEHIND_BYTES, "a slow disk has some time to catch up");
    }
}
