//! The driver's end of a program's state machine, which runs on a thread of its own.
//!
//! The member's driver must not wait for the machine or for the group. So it keeps each caller here under the number of
//! a request. When Ana's program submits a write:
//!
//! 1. [`Link::handle`] gives the entry to the member, which sends it once there is a quorum and room in the backlog.
//! 2. [`Link::finish_write`] gets the entry's id, and hands Ana on to the machine's thread.
//! 3. Once the entry is confirmed, [`Link::run`] gives that thread the task of applying it, and the thread answers Ana.
//!
//! A read likewise waits here for the index that the state must have reached.

use std::collections::BTreeMap;

use bytes::Bytes;
use group::Now;
use history::MessageId;
use member::Member;
use services::state::{Image, Outcome, Task};
use store::state::States;

/// An input for the member.
pub(crate) enum Input {
    /// The kind and the bytes of an entry, and its caller.
    Write(u16, Bytes, Box<dyn Writer>),
    /// A read that must see all writes which were acknowledged before it.
    Read(Reader),
    /// The result of a task of the machine's thread.
    Outcome(Outcome),
    /// The keyspace that has just been loaded.
    Keyspace(Box<Image>),
}

/// The caller of a write that has not been sent yet.
pub(crate) trait Writer: Send {
    /// Returns true if the caller has stopped waiting.
    fn is_gone(&self) -> bool;
    /// Takes the id of the entry, or `None` if it was not sent in time.
    fn finish(self: Box<Self>, id: Option<MessageId>);
}

/// A read that waits for its index. Dropping it tells the caller that there is no quorum.
pub(crate) type Reader = Box<dyn FnOnce(u64) + Send>;

/// The callers that wait for the member, and the way to the machine's thread. Dropping it ends that thread.
pub(crate) struct Link {
    /// The snapshots on the disk.
    pub(crate) states: States,
    /// Gives the thread a task, or `None` once the member has left.
    sink: Box<dyn Fn(Option<Task>) + Send + Sync>,
    last_request: u64,
    writers: BTreeMap<u64, Box<dyn Writer>>,
    readers: BTreeMap<u64, Reader>,
}

impl Link {
    pub(super) fn new(states: States, sink: impl Fn(Option<Task>) + Send + Sync + 'static) -> Self {
        Self { states, sink: Box::new(sink), last_request: 0, writers: BTreeMap::new(), readers: BTreeMap::new() }
    }

    /// Passes an input on to the member, and keeps its caller, if it has one.
    pub(crate) fn handle(&mut self, input: Input, member: &mut Member, now: Now) {
        self.last_request += 1;
        match input {
            // Dropping the writer tells its caller that the entry was not sent, so it can safely try another member.
            Input::Write(..) if member.group().machine_fault().is_some() => {}
            Input::Write(kind, bytes, writer) => {
                self.writers.insert(self.last_request, writer);
                member.submit(self.last_request, kind, bytes, now);
            }
            Input::Read(reader) => {
                self.readers.insert(self.last_request, reader);
                member.read(self.last_request, now);
            }
            Input::Outcome(outcome) => member.handle_outcome(outcome, now),
            Input::Keyspace(image) => member.handle_keyspace(*image),
        }
    }

    /// Cancels the unsent writes that nobody waits for.
    pub(crate) fn cancel_abandoned(&mut self, member: &mut Member) {
        let before = self.writers.len();
        self.writers.retain(|_, writer| !writer.is_gone());
        if self.writers.len() < before {
            member.retain_writes(|request| self.writers.contains_key(&request));
        }
    }

    /// Takes the id under which a write was sent, or `None` if it was not sent in time.
    pub(crate) fn finish_write(&mut self, request: u64, id: Option<MessageId>) {
        if let Some(writer) = self.writers.remove(&request) {
            writer.finish(id);
        }
    }

    /// Takes the index that a read must wait for, or `None` if no quorum has answered.
    pub(crate) fn finish_read(&mut self, request: u64, index: Option<u64>) {
        if let Some((reader, index)) = self.readers.remove(&request).zip(index) {
            reader(index);
        }
    }

    /// Gives a task to the machine's thread.
    pub(crate) fn run(&self, task: Task) {
        (self.sink)(Some(task));
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        (self.sink)(None);
    }
}
