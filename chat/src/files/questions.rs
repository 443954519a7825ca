//! The questions about files that a task puts to the other members and to the driver.
//!
//! Several tasks can run at once, such as copying an upload and replacing the copies of a member that has left. All ask
//! peers which files they hold, or to keep one. `Questions` marks each request with its `Task`, so that the answer
//! finds its way back, and gives all the same timeout.

use std::time::{Duration, Instant};

use group::rpc::Rpc;
use overlay::PeerId;

use crate::file::Request;
use crate::id::FileId;
use crate::output::{FileAction, Outbox, Output};

/// The longest wait for an answer. A member that dies or hangs is noticed far sooner, so this is for a hung disk.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, Debug)]
pub(super) struct File {
    pub(super) id: FileId,
    pub(super) size: u64,
}

/// Why one file is being copied outside a repair.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Occasion {
    /// It is new, and its upload has this number.
    Upload(u64),
    /// This member has discarded its copy. The other holders would notice only at the next change among the members.
    Discard(FileId),
}

/// Who gets an answer. A task leaves a phase only when all its questions have ended, so no answer is ever stale.
#[derive(Clone, Copy, Debug)]
pub(super) enum Task {
    Copy(Occasion),
    Census(u64),
    Search(u64),
    Repair,
    Extras,
}

pub(super) struct Questions<'a> {
    rpc: &'a mut Rpc<Task>,
    task: Task,
    outbox: &'a mut Outbox,
    now: Instant,
}

impl<'a> Questions<'a> {
    pub(super) fn new(rpc: &'a mut Rpc<Task>, task: Task, outbox: &'a mut Outbox, now: Instant) -> Self {
        Self { rpc, task, outbox, now }
    }

    /// Asks every reachable peer which of these files it holds, and returns how many were asked.
    pub(super) fn ask_holdings(&mut self, files: Vec<FileId>) -> usize {
        self.rpc.ask_all(&Request::Holdings(files), self.task, self.now + ANSWER_TIMEOUT, self.outbox)
    }

    pub(super) fn ask_to_keep(&mut self, peer: PeerId, file: File) {
        self.ask(peer, &Request::Keep(file.id, file.size));
    }

    pub(super) fn ask(&mut self, peer: PeerId, request: &Request) {
        self.rpc.ask(peer, request, self.task, self.now + ANSWER_TIMEOUT, self.outbox);
    }

    /// Returns the peers that can be asked.
    pub(super) fn peers(&self) -> Vec<PeerId> {
        self.rpc.peers()
    }

    pub(super) fn ask_driver(&mut self, question: FileAction) {
        self.outbox.push_back(Output::File(question));
    }
}
