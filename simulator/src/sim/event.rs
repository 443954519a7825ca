//! The events that wait in the scheduler's queue.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::FileId;
use group::Done;
use group::service::RunState;
use history::{Ballot, DisplacedRead, Entries, LogRecord, Read};
use overlay::{Class, Connection, DialFailure, DialId, Incarnation, PeerId};
use services::state::{Outcome, Task};
use services::work::CheckRun;

use super::ids::{Access, LinkEnd, Pid};
use super::payload::Payload;
use super::plan::{Act, Load, Start};
use super::state::State;

/// Something that happens at a scheduled time. Events for a process that has exited are dropped.
#[derive(Debug)]
pub(crate) enum Event {
    /// A process checks its timers.
    Wake(Pid),
    /// A process receives an input.
    Input(Pid, Input),
    /// Every process sends a heartbeat with the hash of its link-state table.
    Heartbeat,
    /// Those hashes reach the neighbours.
    Hashes(Vec<(Pid, u64)>),
    /// A connection attempt reaches its target.
    Connect(Pid, Connection),
    /// A payload reaches one end of a link.
    Arrive(LinkEnd, Class, Payload),
    /// A link times out at one end, unless its health has changed since this generation.
    LinkTimeout(LinkEnd, u32),
    /// The queue towards this end, which drains at this rate, was long one timeout ago.
    Backlog(LinkEnd, u64),
    /// A limited uplink or downlink is free for its next packet.
    Transmit(Access),
    /// The next message of a load is due, unless loads were stopped since this generation.
    Load(Load, u32),
    /// A fault rule begins or ends.
    RulesChange,
    /// A disk finishes a job.
    DiskDone(Pid),
    /// A step of a schedule is due.
    Act(Act),
    /// A process restarts with its previous identity.
    Restart(Start, PeerId, Incarnation),
}

/// An input to one process. It is held back while the process is paused.
#[derive(Clone, Debug)]
pub(crate) enum Input {
    /// A payload from a link.
    Arrival(LinkEnd, Payload),
    /// The outcome of a dial.
    Dialled(DialId, Result<PeerId, DialFailure>),
    /// A dial has reached its deadline.
    DialExpired(DialId),
    /// The presence files, as they were a moment ago.
    Presence(Vec<member::healing::Found>),
    /// The timeout of each link.
    AdaptiveTimeout(BTreeMap<PeerId, Duration>),
    /// Every write up to this ticket is durable.
    Written(u64),
    /// The result of a log read.
    Read(Read<PeerId>, Entries<PeerId>),
    /// The same if the log begins later, at this snapshot.
    Trimmed(Read<PeerId>, Box<history::Snapshot<PeerId>>),
    /// A page of the messages that a rollback cut from the log.
    Displaced(DisplacedRead, Vec<LogRecord>),
    Log(chat::alerts::board::StoredLog),
    /// A page of old messages that the disk has read for a peer.
    Archive(PeerId, Option<Box<chat::ArchivePage>>),
    ArchiveStored,
    /// The disk has finished a commit, with the time that it took if it synced.
    DiskProgress(Option<Duration>),
    /// The initial configuration is durable.
    Stored,
    /// The result of a request that this process served as leader.
    Done(PeerId, u64, Done),
    /// The application drops a guard of this ballot.
    GuardDropped(Ballot<PeerId>),
    /// The job that began at this time fails, if it still runs.
    JobFails(Instant),
    /// The job under a named lock has ended.
    Unlock(u64),
    /// The pause after a failure is over.
    Rerun,
    /// A check has ended, and true if it has passed.
    Checked(CheckRun, bool),
    /// The caller of a claim says that its command has started.
    RunBegun(u64),
    /// The run of a claim ends.
    RunEnded(u64, Option<RunState>),
    /// The state machine gets round to a task.
    Task(Task),
    /// The outcome of a task that the disk has done.
    Outcome(Outcome),
    /// The download of a peer's snapshot ends. There is no state if the peer no longer had it.
    Downloaded(PeerId, Option<Box<State>>),
    /// The disk measures the log.
    Measured,
    /// The disk has deleted the oldest part of the log.
    Deleted,
    /// The disk has erased what it was asked to.
    Erased,
    /// The disk has passed this barrier.
    Flushed(chat::output::Barrier),
    /// The page for a call has succeeded (true) or failed.
    Paged(chat::call::CallId, bool),
    /// The time for copying a file of this size is over.
    Copied(FileId, u64),
    /// The same for an extra copy.
    CopiedExtra(FileId, u64),
    /// The answer to a peer's request to keep a file is due.
    ReportCopy {
        to: PeerId,
        request: u64,
        file: FileId,
    },
}
