//! Notices to the member's driver from code that cannot wait, such as a `Drop`.
//!
//! When Ana's program drops the guard of a lock, the member must release that lock. But a destructor cannot wait for
//! room in a bounded channel, and a lost notice would leave the lock held. So notices have a channel without a bound.
//!
//! It still cannot grow without limit: each user, guard, wait, claim and upload ends only once, each private message
//! has one outcome, and the page limits the rate of its reports.

use std::sync::Arc;

use async_channel::Sender;
use chat::call::CallId;
use chat::personal::{Device, Report};
use chat::{FileId, Person};
use futures::channel::oneshot;
use futures::task::AtomicWaker;
use group::service::RunState;
use history::{Ballot, MessageId};
use overlay::{PeerId, Unreachable};
use services::work::Failure;

/// Something that has happened outside the driver, and that the member must learn of.
#[derive(Debug)]
pub(crate) enum Notice {
    /// The end of a user, its reason, and the caller that waits for it.
    Gone { id: PeerId, why: Unreachable, caller: Option<oneshot::Sender<()>> },
    /// The outcome of a private message from this peer. `taken` is true if the program accepted it.
    Handed { sender: PeerId, id: MessageId, taken: bool },
    /// The copy of a file of this size is deleted.
    Discarded(chat::FileId, u64),
    /// The member's reader has seen a private message.
    Seen(MessageId),
    /// The member's owner has read a private message.
    Read(MessageId),
    /// A guest's device has reported something. The page limits the rate.
    Report(Person, Report),
    /// A guest's device has gone.
    Disconnected(Person, Device),
    /// The page for a call has succeeded (true) or failed.
    Paged(CallId, bool),
    /// The upload with this number is stored as this file.
    Uploaded(u64, FileId),
    /// The upload with this number has ended, with true if a message has announced it.
    UploadEnded(u64, bool),
    /// A guard of the lease with this ballot is dropped, perhaps because its work has failed.
    GuardDropped(Ballot<PeerId>, Option<Failure>),
    /// The guard of a named lock is dropped, or the wait for it has ended. The caller waits for the confirmation.
    Unlock { request: u64, has_stopped: bool, caller: Option<oneshot::Sender<bool>> },
    /// A caller no longer waits for a guard.
    WaitEnded,
    /// The holder of the claim with this number has begun its work.
    TurnBegun(u64),
    /// The holder of a claim has dropped it. The state is that of its run if that may have begun, and otherwise the
    /// claim is withdrawn.
    TurnDropped { claim: u64, state: Option<RunState> },
}

/// The sending end of the notices.
#[derive(Clone, Debug)]
pub(crate) struct Notices {
    sender: Sender<Notice>,
    driver: Arc<AtomicWaker>,
}

impl Notices {
    /// Wraps the channel. `driver` wakes the driver's task, which waits for that signal and not for the channel.
    pub(crate) fn new(sender: Sender<Notice>, driver: Arc<AtomicWaker>) -> Self {
        Self { sender, driver }
    }

    pub(crate) fn send(&self, notice: Notice) {
        // After an error the member has left, and nobody waits for the notice.
        let _ = self.sender.try_send(notice);
        self.wake_driver();
    }

    /// Tells the driver that there is input from users.
    pub(crate) fn wake_driver(&self) {
        self.driver.wake();
    }
}
