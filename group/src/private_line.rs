//! A private message on the wire.
//!
//! When Ana writes to Dora alone, the text goes to Dora's member and stays out of the history that all members share.
//! One member can serve several people, such as the clients of its gateway, so the message itself names its author and
//! its recipient.

use std::fmt;

use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::timestamp::Timestamp;

/// A private message as members send it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PrivateLine {
    pub(crate) id: MessageId,
    /// The author, a user of the sender.
    pub(crate) from: PeerId,
    /// The recipient, a user of the receiver.
    pub(crate) to: PeerId,
    pub(crate) sent_at: Timestamp,
    pub(crate) text: String,
}

/// The output omits the text, because private text must not appear in a log file.
impl fmt::Debug for PrivateLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { id, from, to, sent_at, text } = self;
        write!(f, "PrivateLine {{ {id:?} from {from} to {to} at {sent_at:?}, {} bytes }}", text.len())
    }
}
