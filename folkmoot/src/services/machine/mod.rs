//! Replicated state: a program's state machine, which every member feeds the same entries in the same order.
//!
//! Suppose that the state is a counter. Host a submits "add 1", which becomes an entry of the log. Once that is
//! confirmed, each member applies it to its own copy, and a's caller gets the new value. Now and then each saves a
//! snapshot, so that a restart need not replay the whole log.
//!
//! This file has the API. The member decides what to apply and when to save. `worker` is the thread that does it,
//! `link` connects that to the member's event loop, and `waiting` keeps the callers until the state has got far enough.

mod builtin;
mod link;
mod snapshots;
mod waiting;
mod worker;

use std::io::{self, Read, Write};
use std::sync::mpsc;

use async_channel::Sender;
use bytes::Bytes;
use futures::channel::oneshot;
use group::{Entry, MAX_ENTRY_BYTES};
use history::MessageId;
use services::state::QUORUM_TIMEOUT;
use thiserror::Error;

pub(crate) use self::builtin::Builtin;
use self::link::Writer;
pub(crate) use self::link::{Input, Link};
use self::waiting::Query;
use self::worker::{Expected, Work};
pub(crate) use self::worker::{Started, start};

/// State that follows from the confirmed entries alone: see [`Builder::start_with`](crate::Builder::start_with).
///
/// It runs on a thread of its own, so its methods may block without costing the member its lead. If one panics, the
/// member gives up the lead and is [not ready](crate::Unready::Stopped) until it is started again.
pub trait StateMachine: Send + 'static {
    /// What an entry gives the caller that submitted it.
    type Output: Send;

    /// Applies the next entry. The result must depend on nothing but the state and the entry: no clock, no random
    /// number and no order of a hash map. An entry that makes no sense must not panic, because every member gets it at
    /// each start.
    fn apply(&mut self, entry: &Entry) -> Self::Output;

    /// Writes the whole state. No entry is applied meanwhile.
    ///
    /// # Errors
    ///
    /// The state cannot be written. The member keeps its log, and tries again later.
    fn save(&self, to: &mut dyn Write) -> io::Result<()>;

    /// Replaces the whole state with one that [`save`](Self::save) wrote, here or at another member. The bytes are
    /// intact.
    ///
    /// # Errors
    ///
    /// The bytes cannot be understood. The machine stops, or the member does not start.
    fn load(&mut self, from: &mut dyn Read) -> io::Result<()>;
}

/// The handle of a running [`StateMachine`]. It works while a [`Node`](crate::Node) of its member exists.
#[derive(Debug)]
pub struct Replicated<M: StateMachine> {
    /// Takes writes and reads to the member.
    driver: Sender<Input>,
    /// Takes reads to the machine's thread.
    inbox: mpsc::Sender<Work<M>>,
    /// Tells that thread who waits for the output of an entry.
    expected: mpsc::Sender<Expected<M>>,
}

/// The reasons why a write has no output.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum SubmitError {
    /// The entry was never sent, so it is safe to submit it again.
    #[error("not applied: {0}")]
    NotApplied(Unavailable),
    /// The entry was sent. It may have been applied, or may be applied later, but never twice.
    #[error("may or may not be applied: {0}")]
    Unknown(Unavailable),
}

/// The reasons why the replicated state did not serve a read or a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum Unavailable {
    /// The entry has this many bytes, which is too many.
    #[error("an entry has at most {MAX_ENTRY_BYTES} bytes, not {0}")]
    TooLong(usize),
    /// No leader with a quorum answered in time, or the backlog stayed full.
    #[error("no quorum answered within {} s", QUORUM_TIMEOUT.as_secs())]
    NoQuorum,
    /// This member's state did not get far enough in time.
    #[error("this member's state has not caught up with the group")]
    Behind,
    /// The member has left, or its state machine has failed.
    #[error("this member has left, or its state machine has stopped")]
    Stopped,
}

impl<M: StateMachine> Clone for Replicated<M> {
    fn clone(&self) -> Self {
        Self { driver: self.driver.clone(), inbox: self.inbox.clone(), expected: self.expected.clone() }
    }
}

impl<M: StateMachine> Replicated<M> {
    /// Appends an entry, as [`Node::append`](crate::Node::append) does, and returns its output once this member has
    /// applied it. It waits up to 5 s for a quorum and for room in the backlog, and then up to 10 s for the output.
    ///
    /// # Errors
    ///
    /// See [`SubmitError`], which tells whether the entry may still take effect.
    pub async fn submit(&self, kind: u16, bytes: Bytes) -> Result<M::Output, SubmitError> {
        if bytes.len() > MAX_ENTRY_BYTES {
            return Err(SubmitError::NotApplied(Unavailable::TooLong(bytes.len())));
        }
        let (reply, output) = oneshot::channel();
        let writer = Box::new(Unsent::<M> { reply: Some(reply), expected: self.expected.clone() });
        // If the member has left, dropping the writer answers.
        drop(self.driver.send(Input::Write(kind, bytes, writer)).await);
        // A write that was never sent gets its answer from `Unsent`. So if the channel just closes, it was sent.
        output.await.unwrap_or(Err(SubmitError::Unknown(Unavailable::Stopped)))
    }

    /// Reads a state that has every write that any member had acknowledged before this call. `query` runs on the
    /// machine's thread. A read costs a round trip to a majority, shared with other reads, and no write to a disk.
    ///
    /// # Errors
    ///
    /// There is no quorum for 5 s, this member's state is still behind 10 s later, or it has stopped.
    pub async fn read<T: Send + 'static>(
        &self,
        query: impl FnOnce(&M) -> T + Send + 'static,
    ) -> Result<T, Unavailable> {
        let (query, answer) = Query::new(|state, _| query(state));
        let inbox = self.inbox.clone();
        let reader = Box::new(move |index| send(&inbox, index, query));
        self.driver.send(Input::Read(reader)).await.map_err(|_| Unavailable::Stopped)?;
        // The driver drops a read for which no quorum has answered.
        answer.await.unwrap_or(Err(Unavailable::NoQuorum))
    }

    /// Reads this member's state without asking anybody, so it may be stale. Also returns the index that the state has
    /// reached, which is 0 before the first entry.
    ///
    /// # Errors
    ///
    /// The state machine has stopped, or waits for a snapshot that replaces deleted entries.
    pub async fn read_local<T: Send + 'static>(
        &self,
        query: impl FnOnce(&M) -> T + Send + 'static,
    ) -> Result<(T, u64), Unavailable> {
        let (query, answer) = Query::new(|state, index| (query(state), index));
        send(&self.inbox, 0, query);
        answer.await.unwrap_or(Err(Unavailable::Stopped))
    }
}

/// Gives the machine's thread a read to answer once the state has reached `index`. It fails if the thread has ended.
fn send<M: StateMachine>(inbox: &mpsc::Sender<Work<M>>, index: u64, query: Query<M>) {
    if let Err(mpsc::SendError(Work::Read(_, query))) = inbox.send(Work::Read(index, query)) {
        query.fail(Unavailable::Stopped);
    }
}

/// A write that waits in the driver. If it is dropped there, its caller learns that it is safe to submit it again.
struct Unsent<M: StateMachine> {
    reply: Option<waiting::Reply<M>>,
    expected: mpsc::Sender<Expected<M>>,
}

impl<M: StateMachine> Writer for Unsent<M> {
    fn is_gone(&self) -> bool {
        self.reply.as_ref().is_none_or(oneshot::Sender::is_canceled)
    }

    fn finish(mut self: Box<Self>, id: Option<MessageId>) {
        match (self.reply.take(), id) {
            (Some(reply), Some(id)) => drop(self.expected.send((id, reply))),
            (Some(reply), None) => drop(reply.send(Err(SubmitError::NotApplied(Unavailable::NoQuorum)))),
            (None, _) => {}
        }
    }
}

impl<M: StateMachine> Drop for Unsent<M> {
    fn drop(&mut self) {
        if let Some(reply) = self.reply.take() {
            drop(reply.send(Err(SubmitError::NotApplied(Unavailable::Stopped))));
        }
    }
}
