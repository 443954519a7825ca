//! The program around a member: its job, its state machine, its claims and its page.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::{FileId, Guests, Person};
use group::service::RunKey;
use history::Ballot;
use overlay::{Address, PeerId};

use crate::invariants::History;
use crate::sim::state::State;

/// The longest time that a job takes to stop.
pub(crate) const STOPPING: Duration = Duration::from_millis(700);

/// How much of the log a disk keeps. It counts one byte for each entry.
pub(crate) const KEEP_ENTRIES: u64 = 24;

/// A job that runs under a guard of the lease.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Job {
    pub(crate) ballot: Ballot<PeerId>,
    /// Its fencing token, which differs from the ballot only under a mutation.
    pub(crate) token: Ballot<PeerId>,
    pub(crate) until: Instant,
    pub(crate) began: Instant,
}

/// A job that runs under a named lock, or waits for one.
#[derive(Debug)]
pub(crate) struct LockedJob {
    pub(crate) name: String,
    pub(crate) takes: Duration,
    /// Its token, and the time at which its supervisor kills it.
    pub(crate) granted: Option<(Ballot<PeerId>, Instant)>,
    /// Its handle and its TTL, while it holds the lock.
    pub(crate) handle: Option<(services::keyspace::SessionId, Duration)>,
}

/// A guest's device that is connected to this process.
#[derive(Debug, Default)]
pub(crate) struct Tab {
    /// The version of the record that it has.
    pub(crate) version: u64,
    /// The private messages, by their texts and by true for those that the guest has sent.
    pub(crate) messages: BTreeMap<(String, bool), chat::personal::Entry>,
}

#[derive(Debug, Default)]
pub(crate) struct Application {
    /// The page that a faulty command keeps for later.
    pub(crate) failed_page: Option<chat::call::Call>,
    /// How much longer than usual a task of the state machine takes.
    pub(crate) task_delay: Duration,
    /// True once the state machine does no more tasks.
    pub(crate) has_stopped: bool,
    /// What the group was last told about the founders' addresses.
    pub(crate) listed: Option<Vec<(Address, Option<PeerId>)>>,
    pub(crate) job: Option<Job>,
    pub(crate) locked: BTreeMap<u64, LockedJob>,
    /// The leader to which it first sent a renewal.
    pub(crate) first_renewer: Option<PeerId>,
    /// When another member's answer to a renewal last arrived, and the history that it came from.
    pub(crate) last_renewal_answer: Option<(Instant, History)>,
    /// False while its program is dead, or pauses after a failure.
    pub(crate) wants_guard: bool,
    pub(crate) state: State,
    /// The key of each claim that has no verdict yet.
    pub(crate) claims: BTreeMap<u64, RunKey>,
    /// The guests by which its page judges tokens, and the users among them that it serves.
    pub(crate) guests: Arc<Guests>,
    pub(crate) seated: BTreeSet<PeerId>,
    pub(crate) tabs: BTreeMap<Person, Tab>,
    /// The shared files that it holds, with their sizes, and those that it is copying.
    pub(crate) files: BTreeMap<FileId, u64>,
    pub(crate) copying: BTreeSet<FileId>,
}
