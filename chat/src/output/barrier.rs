//! The one way in which a member asks its disk: "tell me when you have everything so far".
//!
//! Writes beside the log have no answers of their own. When Ben's private message reaches Ana, for example, her member
//! has it stored, and then emits a [`Barrier::Receipt`]. Once the disk has all that came before the barrier, the driver
//! hands it back to `Member::handle_flushed`, and only then does Ben get his receipt.
//!
//! A driver need not know who waits. It only has to tell the two values of [`Flush`] apart.

use history::MessageId;
use overlay::PeerId;

/// A point among the writes to the disk, named after what waits for it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Barrier {
    /// The verdict on a message, such as an alert.
    Message {
        /// The number of that wait.
        ticket: u64,
    },
    /// The verdict on a change beside the log, such as a revocation.
    Change {
        /// The number of that wait.
        ticket: u64,
    },
    /// The receipt for a private message to this member.
    Receipt {
        /// The member that waits for the receipt.
        sender: PeerId,
        /// The private message.
        id: MessageId,
    },
    /// The answers about changes to people's records.
    Devices,
}

/// What the disk must have done before it passes a [`Barrier`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Flush {
    /// Write the chat's records so far. Each kind of record says for itself whether that
    /// [takes a sync](group::Record::is_durable).
    WriteRecords,
    /// Write the unconfirmed messages so far, and sync them, so that they survive a loss of power.
    SyncMessages,
}

impl Barrier {
    /// Returns what the disk must do.
    pub fn flush(self) -> Flush {
        match self {
            Self::Message { .. } => Flush::SyncMessages,
            Self::Change { .. } | Self::Receipt { .. } | Self::Devices => Flush::WriteRecords,
        }
    }
}
