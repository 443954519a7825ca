//! The driver's end of a state machine: tasks go to its thread, and requests and outcomes come back.

use std::collections::BTreeMap;

use bytes::Bytes;
use group::Now;
use history::MessageId;
use member::Member;
use member::state::{Image, Outcome, Task};
use store::state::States;

/// An input for the member.
pub(crate) enum Input {
    /// The kind and the bytes of an entry, and its caller.
    Write(u16, Bytes, Box<dyn Writer>),
    Read(Reader),
    Outcome(Outcome),
    /// The keyspace that has just been loaded.
    Keyspace(Box<Image>),
}

/// The caller of a write that has not been sent yet.
pub(crate) trait Writer: Send {
    fn is_gone(&self) -> bool;
    /// Takes the id of the entry, or `None` if it was not sent in time.
    fn finish(self: Box<Self>, id: Option<MessageId>);
}

/// A read that waits for its index. Dropping it tells the caller that there is no quorum.
pub(crate) type Reader = Box<dyn FnOnce(u64) + Send>;

pub(crate) struct Link {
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

    pub(crate) fn finish_write(&mut self, request: u64, id: Option<MessageId>) {
        if let Some(writer) = self.writers.remove(&request) {
            writer.finish(id);
        }
    }

    pub(crate) fn finish_read(&mut self, request: u64, index: Option<u64>) {
        if let Some((reader, index)) = self.readers.remove(&request).zip(index) {
            reader(index);
        }
    }

    pub(crate) fn run(&self, task: Task) {
        (self.sink)(Some(task));
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        (self.sink)(None);
    }
}
