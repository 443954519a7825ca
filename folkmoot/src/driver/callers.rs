//! The kinds of requests that a caller can wait for, each with the type of its answer.
//!
//! The member does no I/O, so it cannot answer a call directly. The driver gives each request a number and keeps the
//! caller's channel under it. Later the member emits an output with that number and the answer.
//!
//! For example, `Node::upgrade` registers a `Caller::Upgraded` under the number 7 and calls `Member::upgrade_to(7)`. When
//! `Output::Upgraded(7, verdict)` appears, the driver sends the verdict through that channel. Each variant here has the
//! name and the type of its output, so the compiler checks that both ends agree on the answer.

use std::collections::BTreeMap;

use bytes::Bytes;
use chat::{AlertError, EditError, Receipt};
use futures::channel::oneshot::Sender;
use group::service::{Level, StepDownError, Unready, UpgradeError, VotersError};
use group::{
    AllowError, CalcError, Leader, LeaderError, Members, Name, ProposalState, ProposeError, RemoveError, RequestError,
    UserRefusal, VoteError,
};
use history::MessageId;
use member::locks::{LockError, Response};
use member::reports::{ClockOffsets, FileCount, HostAnswer, NotStored, PassedOver, Settlement};
use member::takeovers::{GiveUpError, TakenOver};
use member::{ClaimError, RunList, Verdict, Whereabouts};
use overlay::PeerId;

/// A variant of [`Caller`] used as a function, such as `Caller::Upgraded`. It stands for a request whose answer is a
/// `T`.
pub(crate) type Kind<T> = fn(Sender<T>) -> Caller;

/// The channel of a caller that waits for the output of the same name.
pub(crate) enum Caller {
    // These wait for a `member::Output`.
    AlertAnswered(Sender<Result<(), AlertError>>),
    Answered(Sender<Result<Response, LockError>>),
    CaughtUp(Sender<Option<u64>>),
    Claimed(Sender<Result<Verdict, ClaimError>>),
    ClocksCompared(Sender<ClockOffsets>),
    Edited(Sender<Result<(MessageId, Option<Receipt>), EditError>>),
    FilesCounted(Sender<Option<FileCount>>),
    FilesSearched(Sender<Box<Whereabouts>>),
    GivenUp(Sender<Result<(), GiveUpError>>),
    GuestRemoved(Sender<(Receipt, usize)>),
    HandedOver(Sender<Result<Leader, StepDownError>>),
    HostsAnswered(Sender<BTreeMap<Name, HostAnswer>>),
    LeadExplained(Sender<Option<PassedOver>>),
    MessageSettled(Sender<Result<(), NotStored>>),
    Placed(Sender<bool>),
    Readiness(Sender<Result<(), Unready>>),
    RerunJob(Sender<()>),
    RunEnded(Sender<()>),
    Runs(Sender<Result<RunList, ClaimError>>),
    Settled(Sender<Settlement>),
    TakenOver(Sender<Result<TakenOver, GiveUpError>>),
    Upgraded(Sender<Result<Level, UpgradeError>>),
    VotersChanged(Sender<Result<(), VotersError>>),

    // These wait for a `group::Output`.
    Allowed(Sender<Result<(), AllowError>>),
    Calculated(Sender<Result<f64, CalcError>>),
    Members(Sender<Result<Members, LeaderError>>),
    Proposed(Sender<Result<MessageId, ProposeError>>),
    Removed(Sender<Result<PeerId, RemoveError>>),
    Renamed(Sender<Result<(), UserRefusal>>),
    Requested(Sender<Result<Bytes, RequestError>>),
    Voted(Sender<Result<ProposalState, VoteError>>),
}

/// Sends an answer to a caller of the named kind. `$caller` is `None` if nobody waits for that request.
macro_rules! answer {
    ($caller:expr, $kind:ident, $answer:expr) => {
        match $caller {
            // The caller may have stopped waiting, which is no error.
            Some($crate::driver::Caller::$kind(channel)) => _ = channel.send($answer),
            Some(_) => tracing::error!(target: "node::driver", kind = stringify!($kind), "a caller expects another answer"),
            None => {}
        }
    };
}

pub(crate) use answer;
