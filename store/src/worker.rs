//! Runs blocking reads on a thread of their own, and returns their results as futures.
//!
//! SQLite blocks, and the member's event loop must not. So a [`Worker`] owns some state, such as a connection, and runs
//! the closures that callers send to it, one by one. In `worker.ask(|reader| reader.lines(None, 50)).await`, the query
//! runs on the worker's thread, and the caller's is free meanwhile.

use std::fmt;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{SyncSender, TrySendError, sync_channel};
use std::thread;

use async_channel::Sender;
use futures::channel::oneshot;
use group::HistoryError;

use super::error::closed;

/// The most requests that may wait. One program may have 1,024 commands under way, and several such bursts must fit
/// beside the member's own reads. Further callers are told to ask again, which says nothing about the disk.
const MAX_WAITING: usize = 8192;

type Job<T> = Box<dyn FnOnce(&mut T) + Send>;

/// The sending end of the requests. When it is dropped, the thread finishes its current request and ends.
pub(super) struct Worker<T> {
    jobs: SyncSender<Job<T>>,
}

impl<T: Send + 'static> Worker<T> {
    /// Starts the thread, which owns `state`. Once `ending` is set, it answers no more requests. The thread drops
    /// `open` after it has closed that state.
    pub(super) fn start(name: &str, mut state: T, ending: Arc<AtomicBool>, open: Sender<()>) -> io::Result<Self> {
        let (jobs, waiting) = sync_channel::<Job<T>>(MAX_WAITING);
        let answer = move || {
            for job in &waiting {
                if ending.load(Ordering::Relaxed) {
                    break;
                }
                job(&mut state);
            }
            drop(state);
            drop(open);
        };
        thread::Builder::new().name(name.into()).spawn(answer)?;
        Ok(Self { jobs })
    }

    /// Sends a request. It is in the queue when this function returns, even if the caller never awaits the answer.
    pub(super) fn ask<R, Q>(&self, question: Q) -> impl Future<Output = Result<R, HistoryError>> + Send + use<T, R, Q>
    where
        R: Send + 'static,
        Q: FnOnce(&mut T) -> Result<R, HistoryError> + Send + 'static,
    {
        let (reply, answer) = oneshot::channel();
        let job: Job<T> = Box::new(move |state| {
            // If the caller has gone, nobody needs the answer.
            if !reply.is_canceled() {
                // A fault in one read must not end the thread, on which catch-up and the state machine depend.
                let answer = catch_unwind(AssertUnwindSafe(|| question(state)));
                let fault = |_| Err(HistoryError::Disk("a read ended by an internal fault".into()));
                let _ = reply.send(answer.unwrap_or_else(fault));
            }
        });
        let taken = self.jobs.try_send(job).map_err(|error| match error {
            TrySendError::Full(_) => HistoryError::Short("too many reads are waiting: ask again later".into()),
            TrySendError::Disconnected(_) => closed(),
        });
        async move {
            taken?;
            answer.await.map_err(|_| closed())?
        }
    }
}

impl<T> fmt::Debug for Worker<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Worker").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use futures::executor::block_on;

    use super::*;

    #[test]
    fn a_request_that_panics_fails_alone() {
        let worker = Worker::start("test", 7, Arc::default(), async_channel::bounded(1).0).unwrap();
        assert!(block_on(worker.ask::<(), _>(|_| panic!("a bug"))).is_err());
        assert_eq!(block_on(worker.ask(|state| Ok(*state))), Ok(7));
    }

    #[test]
    fn a_burst_waits_its_turn_and_a_flood_is_no_failed_disk() {
        let (release, gate) = sync_channel::<()>(0);
        let worker = Worker::start("test", gate, Arc::default(), async_channel::bounded(1).0).unwrap();
        let requests: Vec<_> = (0..MAX_WAITING + 2).map(|_| worker.ask(|gate| Ok(gate.recv()))).collect();
        drop(release);
        let answers: Vec<_> = requests.into_iter().map(block_on).collect();
        assert!(answers[..1024].iter().all(Result::is_ok));
        assert!(matches!(answers.into_iter().find_map(Result::err), Some(HistoryError::Short(_))));
    }
}
