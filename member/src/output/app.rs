//! What a member wants from the program around it.
//!
//! Some features need threads, other programs or the application's own code, and the member only decides what they do.
//! When host a gets the lease, for example, its member emits [`AppAction::Guard`], and the driver wakes the program
//! that waits to lead. A *guard* is what a program holds while it works under the lease or a lock. A *user* chats
//! through this member without being one, and a *pager* notifies people outside the chat.

use std::sync::Arc;
use std::time::Instant;

use chat::{Guests, RoomList};
use group::{Direct, Lease, Name, UserRefusal};
use history::MessageId;
use overlay::PeerId;

use super::answer::RequestNumber;
use crate::call::{Call, OwnCall};
use crate::check::CheckRun;
use crate::response::LockEvent;
use crate::task::Task;

/// An action of the program around the member.
#[derive(Clone, Debug)]
pub enum AppAction {
    /// Tell a user the outcome of their request to be in the chat.
    User(PeerId, Result<Name, UserRefusal>),
    /// Give a user a private message, and report the outcome to [`group::Group::handle_handed`].
    Direct(Direct),
    /// Tell the author of a private message its outcome.
    Delivery {
        /// The message.
        message: MessageId,
        /// True if its recipient has it.
        is_delivered: bool,
    },
    /// Judge tokens by these guests from now on.
    Guests(Arc<Guests>),
    /// Read messages by these rooms from now on.
    Rooms(Arc<RoomList>),
    /// Tell the sender of a [new file](crate::Member::replicate) how far the copying has come.
    Replicating {
        /// The number of the upload.
        upload: u64,
        /// The bytes that another member has copied.
        bytes: u64,
    },
    /// Tell the sender of a new file that the copying has ended.
    Replicated {
        /// The number of the upload.
        upload: u64,
        /// The members that hold the file, this one included.
        copies: usize,
    },
    /// Look up a message in the history, for [`Member::handle_author`](crate::Member::handle_author).
    FindAuthor(RequestNumber, MessageId),
    /// Look up a message in the history, for [`Member::handle_found`](crate::Member::handle_found).
    FindMessage(MessageId),
    /// Page an account, for [`Member::handle_paged`](crate::Member::handle_paged).
    Page(Box<Call>),
    /// Report that this pager has given up calls, or has not seen messages that may have had some.
    CallsMissed,
    /// Pass on news of a call for the person who runs the member.
    OwnCall(OwnCall),
    /// Give one guard of the lease to all who have [asked](crate::Member::request_guard).
    Guard(Lease),
    /// Move the end of all guards, or with `None` end them now. If they have lapsed meanwhile, which their holders may
    /// have seen, leave them so and call [`group::Group::forfeit_lease`].
    ExtendGuards(Option<Instant>),
    /// Pass on news of a [named lock](crate::Member::lock).
    Lock(RequestNumber, LockEvent),
    /// Execute a program's own request as the leader, for [`group::Group::handle_done`].
    Execute(group::Task),
    /// Run a health check, for [`Member::handle_check`](crate::Member::handle_check).
    Check(CheckRun),
    /// Examine this host for a member that has asked, and give the findings to `Reports::handle_host_report`.
    ExamineHost,
    /// Do work for the state machine, and give its outcome to [`Member::handle_outcome`](crate::Member::handle_outcome).
    State(Task),
    /// Tell the state machine the id of a [write's](crate::Member::submit) entry, or `None` if it was never sent.
    Submitted(RequestNumber, Option<MessageId>),
    /// Tell the state machine the index that it must reach for a [read](crate::Member::read), or `None` if no quorum
    /// answered.
    ReadIndex(RequestNumber, Option<u64>),
    /// Verify the saved state, for [`Member::handle_audit`](crate::Member::handle_audit).
    AuditState,
}
