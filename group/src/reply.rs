//! Replies to the commands that the application gives.
//!
//! These are the results that a caller gets for a question of its own, unlike the events that come unasked. When Ana
//! scrolls back, her client gets a `Page` of messages. When she writes to Ben in private, a `Delivery` says whether it
//! has arrived, and when she asks who is here, she gets `Members`.

use history::{Index, MessageId};
use overlay::PeerId;
use serde::Serialize;

use crate::event::{Member, Message};
use crate::text;

/// A chat message of the history.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Line {
    /// The index in the history; `None` while the message is unconfirmed.
    pub index: Option<Index>,
    /// The message.
    #[serde(flatten)]
    pub message: Message,
}

/// A range of the history in its order, with the unconfirmed messages last.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Page {
    /// The messages.
    #[serde(rename = "entries")]
    pub lines: Vec<Line>,
    /// True if the history has more such messages than the query asked for.
    pub more: bool,
}

/// The outcome of a private message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Delivery {
    /// The id of the message.
    pub message: MessageId,
    /// True if the recipient's peer acknowledged the message within 5 s.
    pub delivered: bool,
}

/// The leader's list of members.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Members {
    /// The epoch of the leader that answered.
    pub epoch: u64,
    /// The leader that answered.
    #[serde(serialize_with = "text::display")]
    pub leader: PeerId,
    /// The leader and all members that it can reach, in the order of joining.
    pub members: Vec<Member>,
}
