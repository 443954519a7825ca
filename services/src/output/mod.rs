//! What the services ask of their member.
//!
//! The services do no I/O. When host a gets the lease, for example, they emit [`ServiceAction::Guard`], and the driver
//! wakes the program that waits to lead. The member passes each output on to its driver, in one queue with all others.

pub(crate) mod response;
pub(crate) mod task;
pub(crate) mod verdict;

use std::time::Instant;

use group::layer::{OutgoingEnvelope, RequestNumber};
use group::service::Machine;
use group::{Fence, Lease, Record};
use history::MessageId;
use overlay::PeerId;

use self::response::{LockError, LockEvent, Response};
use self::task::Task;
use self::verdict::{ClaimError, RunList, Verdict};
use crate::check::CheckRun;

/// The member's queue of outputs, as the services see it.
pub type Outbox = dyn group::layer::Outbox<Output>;

/// Something for the driver to do or to pass on.
#[derive(Clone, Debug)]
pub enum Output {
    /// Send an envelope.
    Send(OutgoingEnvelope),
    /// Write these records.
    Store(Vec<Record>),
    /// An action of the program around the member.
    App(ServiceAction),
    /// The answer to the request that the driver gave this number.
    Answer(RequestNumber, ServiceAnswer),
    /// This member's lease has begun or ended.
    Lease {
        /// The fencing token of that lease.
        fence: Fence,
        /// True at its beginning.
        held: bool,
    },
    /// The group has this state machine, and this member another. The member must stop.
    OtherMachine(Machine),
}

/// Work for the program's guards, locks, checks and state machine.
#[derive(Clone, Debug)]
pub enum ServiceAction {
    /// Give one guard of the lease to all who have asked.
    Guard(Lease),
    /// Move the end of all guards, or with `None` end them now. If they have lapsed meanwhile, which their holders may
    /// have seen, leave them so and call [`group::Group::forfeit_lease`].
    ExtendGuards(Option<Instant>),
    /// Pass on news of a named lock.
    Lock(RequestNumber, LockEvent),
    /// Run a health check, for `Member::handle_check`.
    Check(CheckRun),
    /// Do work for the state machine, and give its outcome to `Member::handle_outcome`.
    State(Task),
    /// Tell the state machine the id of a write's entry, or `None` if it was never sent.
    Submitted(RequestNumber, Option<MessageId>),
    /// Tell the state machine the index that it must reach for a read, or `None` if no quorum
    /// answered.
    ReadIndex(RequestNumber, Option<u64>),
}

/// The end of a request. Each method that takes a request's number says which variant follows.
#[derive(Clone, Debug)]
pub enum ServiceAnswer {
    /// The outcome of a claim.
    Claimed(Result<Verdict, ClaimError>),
    /// The group has confirmed the end of a run.
    RunEnded,
    /// The list of runs.
    Runs(Result<RunList, ClaimError>),
    /// A person wants this member's finished job to run again.
    RerunJob,
    /// The answer to a request for the keyspace.
    Keyspace(Result<Response, LockError>),
}

impl Output {
    /// Returns the output that sends an envelope.
    pub(crate) fn envelope(to: Vec<PeerId>, tag: u16, content: Vec<u8>) -> Self {
        Self::Send(OutgoingEnvelope { to, tag, content })
    }
}

impl From<OutgoingEnvelope> for Output {
    fn from(envelope: OutgoingEnvelope) -> Self {
        Self::Send(envelope)
    }
}
