//! Takes casts from their callers to the links. A *cast* is a program's broadcast, which no member keeps.
//!
//! Casts are for speed, so they bypass the member's state machine, and callers encode them on their own threads. A rare
//! cast should arrive soon, while a flood needs few and long writes. So there are two ways:
//!
//! - A program casts once a second. Its own thread sends the cast, which spares it a change of threads.
//! - A program casts in a loop. The casts gather in one batch, and the member's driver sends them in one write. While
//!   that batch is full, the program waits.

use std::future::poll_fn;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::{Duration, Instant};

use futures::task::AtomicWaker;
use group::{CAST, Ended};
use overlay::PeerId;
use transport::{Batch, Mesh};

/// The number of waiting bytes at which callers wait too: two writes for each link.
const FULL_BYTES: usize = 128 * 1024;

/// The pause after which a caller sends its next cast by itself: several times the duration of a send.
const NOW_AND_THEN: Duration = Duration::from_micros(100);

/// The casts that wait to be sent, shared between their callers and the driver.
#[derive(Debug)]
pub(crate) struct Casts {
    mesh: Mesh,
    waiting: Mutex<Waiting>,
    /// The receivers. A sender locks them until it has sent its batch, so that casts keep their order.
    partners: Mutex<Vec<PeerId>>,
    /// Wakes the driver when there are casts for it to send.
    filled: AtomicWaker,
}

#[derive(Debug, Default)]
struct Waiting {
    batch: Batch,
    /// The callers that wait for room in the batch.
    callers: Vec<Waker>,
    /// The last time that a cast met an empty batch.
    begun: Option<Instant>,
    /// True once the member has left.
    ended: bool,
}

impl Casts {
    pub(crate) fn new(mesh: Mesh) -> Self {
        Self { mesh, waiting: Mutex::default(), partners: Mutex::default(), filled: AtomicWaker::new() }
    }

    /// Casts bytes whose length the caller has checked, as soon as there is room. Fails once the member has left.
    pub(crate) async fn push(&self, bytes: &[u8]) -> Result<(), Ended> {
        poll_fn(|cx| {
            let mut waiting = lock(&self.waiting);
            if waiting.ended {
                return Poll::Ready(Err(Ended));
            }
            if waiting.batch.bytes() >= FULL_BYTES {
                if !waiting.callers.iter().any(|caller| caller.will_wake(cx.waker())) {
                    waiting.callers.push(cx.waker().clone());
                }
                return Poll::Pending;
            }
            let first = waiting.batch.is_empty();
            let pushed = waiting.batch.push(&[&[CAST], bytes]);
            debug_assert!(pushed.is_ok(), "a cast of checked length is too long");
            // Only the cast that begins a batch has to see that it is sent. Later ones go along.
            if first {
                let now = Instant::now();
                let before = waiting.begun.replace(now);
                // Sending takes this lock again.
                drop(waiting);
                let rare = before.is_none_or(|before| now.saturating_duration_since(before) >= NOW_AND_THEN);
                if !(rare && self.send_if_free()) {
                    self.filled.wake();
                }
            }
            Poll::Ready(Ok(()))
        })
        .await
    }

    /// Sends all waiting casts, unless links are congested. Returns true if it sent any.
    pub(crate) fn send(&self) -> bool {
        self.send_to(&lock(&self.partners))
    }

    /// Like [`send`](Self::send), but returns false instead of waiting if another thread is sending.
    fn send_if_free(&self) -> bool {
        self.partners.try_lock().is_ok_and(|partners| self.send_to(&partners))
    }

    fn send_to(&self, partners: &[PeerId]) -> bool {
        if self.mesh.is_congested() {
            return false;
        }
        let batch = self.take();
        let any = batch.is_some();
        if let Some(batch) = batch {
            self.mesh.multicast(partners, batch);
        }
        any
    }

    /// Takes the batch unless it is empty, and wakes the callers that wait for room.
    fn take(&self) -> Option<Batch> {
        let mut waiting = lock(&self.waiting);
        if waiting.batch.is_empty() {
            return None;
        }
        let batch = std::mem::take(&mut waiting.batch);
        let callers = std::mem::take(&mut waiting.callers);
        drop(waiting);
        callers.into_iter().for_each(Waker::wake);
        Some(batch)
    }

    /// Sets the receivers of all further casts.
    pub(crate) fn set_partners(&self, partners: Vec<PeerId>) {
        *lock(&self.partners) = partners;
    }

    /// Waits until there are casts to send. Only one task may wait.
    pub(crate) async fn filled(&self) {
        poll_fn(|cx| {
            self.filled.register(cx.waker());
            if lock(&self.waiting).batch.is_empty() { Poll::Pending } else { Poll::Ready(()) }
        })
        .await;
    }

    /// Ends all casts, and wakes the callers that wait.
    pub(crate) fn end(&self) {
        let mut waiting = lock(&self.waiting);
        waiting.ended = true;
        let callers = std::mem::take(&mut waiting.callers);
        drop(waiting);
        callers.into_iter().for_each(Waker::wake);
    }
}

/// Locks a mutex, even after a panic of its holder, which left the value whole.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use transport::{Config, runtime};

    use super::*;

    fn casts() -> Casts {
        let (mesh, _) = runtime::block_on(Mesh::listen(Config::new("a"))).unwrap();
        let casts = Casts::new(mesh);
        // The test acts as if a cast came this very moment, so that the next ones gather.
        lock(&casts.waiting).begun = Some(Instant::now() + Duration::from_secs(60));
        casts
    }

    #[test]
    fn callers_wait_while_too_much_waits_and_go_on_when_it_is_sent() {
        let casts = casts();
        let bytes = vec![7; 60_000];
        for _ in 0..3 {
            assert_eq!(casts.push(&bytes).now_or_never(), Some(Ok(())));
        }
        let mut fourth = Box::pin(casts.push(&bytes));
        assert!((&mut fourth).now_or_never().is_none());
        assert!(casts.filled().now_or_never().is_some());
        assert!(casts.send() && !casts.send());
        assert_eq!(fourth.now_or_never(), Some(Ok(())));
    }

    #[test]
    fn a_cast_now_and_then_is_sent_by_its_caller() {
        let casts = casts();
        lock(&casts.waiting).begun = None;
        assert_eq!(casts.push(b"x").now_or_never(), Some(Ok(())));
        assert!(!casts.send(), "it has been sent");
        let sending = lock(&casts.partners);
        lock(&casts.waiting).begun = None;
        assert_eq!(casts.push(b"x").now_or_never(), Some(Ok(())));
        drop(sending);
        assert!(casts.send(), "somebody else was sending");
    }

    #[test]
    fn nobody_waits_for_a_member_that_has_left() {
        let casts = casts();
        while casts.push(&[7; 60_000]).now_or_never().is_some() {}
        let mut waiting = Box::pin(casts.push(b"x"));
        assert!((&mut waiting).now_or_never().is_none());
        casts.end();
        assert_eq!(waiting.now_or_never(), Some(Err(Ended)));
    }
}
