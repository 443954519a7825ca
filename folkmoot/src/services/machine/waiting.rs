//! Keeps the callers that wait for a state machine to reach an entry or an index.
//!
//! A member's state follows the log with a delay. If Ana has submitted an entry, her output exists only once this
//! member has applied it. If Ben reads, and the group had confirmed index 40 when he asked, he must not get the state
//! at index 38. So both wait here, on the machine's thread, and get an error if the state does not get there in time.

use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use futures::channel::oneshot;
use history::MessageId;

use super::{StateMachine, SubmitError, Unavailable};

/// The longest wait for the output of an entry that was sent, or for the index of a read.
const APPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// The channel for the output of an entry.
pub(super) type Reply<M> = oneshot::Sender<Result<<M as StateMachine>::Output, SubmitError>>;

/// A read, which gets the state with its index, or an error.
pub(super) struct Query<M>(Box<Answering<M>>);

type Answering<M> = dyn FnOnce(Result<(&M, u64), Unavailable>) + Send;

impl<M> Query<M> {
    /// Wraps a function of the state and its index, and returns the channel for its result.
    pub(super) fn new<T: Send + 'static>(
        query: impl FnOnce(&M, u64) -> T + Send + 'static,
    ) -> (Self, oneshot::Receiver<Result<T, Unavailable>>) {
        let (reply, answer) = oneshot::channel();
        let run = move |state: Result<(&M, u64), Unavailable>| {
            // A query cannot change the state, so its panic concerns only its caller.
            let ask = |(state, index)| {
                catch_unwind(AssertUnwindSafe(|| query(state, index))).map_err(|_| Unavailable::Stopped)
            };
            let _ = reply.send(state.and_then(ask));
        };
        (Self(Box::new(run)), answer)
    }

    pub(super) fn fail(self, why: Unavailable) {
        (self.0)(Err(why));
    }
}

/// The callers that wait, each with its deadline.
pub(super) struct Waiting<M: StateMachine> {
    /// Ids grow with time, so the first write is the oldest.
    writes: BTreeMap<MessageId, (Instant, Reply<M>)>,
    /// Each read has the index that it waits for. They are answered in their order.
    reads: VecDeque<(Instant, u64, Query<M>)>,
}

impl<M: StateMachine> Waiting<M> {
    pub(super) fn new() -> Self {
        Self { writes: BTreeMap::new(), reads: VecDeque::new() }
    }

    /// Adds the caller of an entry that was sent.
    pub(super) fn expect(&mut self, id: MessageId, reply: Reply<M>, now: Instant) {
        self.writes.insert(id, (now + APPLY_TIMEOUT, reply));
    }

    /// Gives an entry's output to its caller, if that waits at this member.
    pub(super) fn handle_applied(&mut self, id: MessageId, output: M::Output) {
        if let Some((_, reply)) = self.writes.remove(&id) {
            let _ = reply.send(Ok(output));
        }
    }

    /// Answers a read at once if the state has `reached` its index, and otherwise keeps it.
    pub(super) fn read(&mut self, index: u64, query: Query<M>, (state, reached): (&M, u64), now: Instant) {
        if index <= reached {
            (query.0)(Ok((state, reached)))
        } else {
            self.reads.push_back((now + APPLY_TIMEOUT, index, query))
        }
    }

    /// Answers the reads that the state has reached, and the callers whose time is over.
    pub(super) fn review(&mut self, (state, reached): (&M, u64), now: Instant) {
        while let Some(&(until, index, _)) = self.reads.front() {
            let answer = if index <= reached {
                Ok((state, reached))
            } else if until <= now {
                Err(Unavailable::Behind)
            } else {
                break;
            };
            if let Some((_, _, query)) = self.reads.pop_front() {
                (query.0)(answer);
            }
        }
        // An entry that was sent may still be applied later, so its outcome is unknown.
        while let Some(first) = self.writes.first_entry().filter(|first| first.get().0 <= now) {
            let _ = first.remove().1.send(Err(SubmitError::Unknown(Unavailable::Behind)));
        }
    }
}

impl<M: StateMachine> Drop for Waiting<M> {
    fn drop(&mut self) {
        self.reads.drain(..).for_each(|(.., query)| query.fail(Unavailable::Stopped));
    }
}
