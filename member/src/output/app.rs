//! What a member wants from the program around it.
//!
//! Some features need threads, other programs or the application's own code, and the member only decides what they do.
//! When a private message for a client of the gateway arrives, for example, the member emits [`AppAction::Direct`], and
//! the driver hands the message to that client's connection.

use chat::output::ChatAction;
use group::{Direct, Name, UserRefusal};
use history::MessageId;
use overlay::PeerId;
use services::output::ServiceAction;

/// An action of the program around the member.
#[derive(Clone, Debug)]
pub enum AppAction {
    /// An action for the chat.
    Chat(ChatAction),
    /// An action for guards, locks, checks or the state machine.
    Service(ServiceAction),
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
    /// Execute a program's own request as the leader, for [`group::Group::handle_done`].
    Execute(group::Task),
    /// Examine this host for a member that has asked, and give the findings to `Reports::handle_host_report`.
    ExamineHost,
    /// Verify the saved state, for [`Member::handle_audit`](crate::Member::handle_audit).
    AuditState,
}
