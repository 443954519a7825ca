//! The events that a group emits to the application.
//!
//! A chat window or a bot follows the group through these: who joins, who leads, and what is said. A message is shown
//! before the voters have agreed on its order, so that the chat works without a quorum. When Ana says "hello", the
//! application first gets `Event::Message`, and later `Event::Confirmed` with its index in the replicated log.

use bytes::Bytes;
use history::{Index, MessageId};
use overlay::{Address, PeerId, Unreachable};
use serde::Serialize;

use crate::name::Name;
use crate::proposals::{Change, Proposal};
use crate::text;
use crate::timestamp::Timestamp;

/// Something that happened in the group.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Event {
    /// A member joined. The first such event is this member's own.
    Joined {
        /// The identity of the member.
        id: PeerId,
        /// The name of the member.
        name: Name,
        /// The address at which the member listens. For a gateway user, it is the address of the gateway's peer.
        address: Address,
        /// The way in which the member takes part.
        via: Via,
        /// False if another peer had the name before. This concerns only peers with a data directory, which can come
        /// back, and only the first time that this member sees the new one.
        known: bool,
    },
    /// A member left, or this peer cannot reach it.
    Left {
        /// The identity of the member.
        id: PeerId,
        /// The name of the member.
        name: Name,
        /// The reason: a goodbye or a failure.
        reason: LeftReason,
        /// The cause, as a clause for people. It is that of the leader, unless this peer lost the member before the
        /// leader dropped it.
        detail: String,
    },
    /// A member got another name: it asked for one, or two groups met and both had a member of that name.
    Renamed {
        /// The identity of the member.
        id: PeerId,
        /// The name before.
        from: Name,
        /// The name from now on.
        to: Name,
    },
    /// The group has another leader, or none for now.
    Leader(Option<Leader>),
    /// A member said something to everyone. Each message has one such event, also at its author.
    Message(Message),
    /// A message has its index in the history of every member.
    Confirmed {
        /// The message.
        id: MessageId,
        /// The index.
        index: Index,
    },
    /// After a wrong takeover, this message or entry lost its index and waits for another. No other event takes a
    /// confirmation back.
    Unconfirmed {
        /// The message or entry.
        id: MessageId,
        /// The index that it had.
        was: Index,
    },
    /// An entry of the application is confirmed. Every member gets all entries in the same order, each once. A newcomer
    /// also gets the earlier ones, as far as other members still have them.
    Entry(Entry),
    /// The group lost or regained its quorum, or other voters are missing now. Without a quorum, no message is
    /// confirmed.
    Quorum {
        /// True if this peer can reach more than half of the voters.
        held: bool,
        /// The voters that this peer cannot reach.
        missing: Vec<Name>,
    },
    /// The disk stopped accepting writes, or accepts them again.
    Disk {
        /// The reason for the failure; `None` if the disk works again.
        trouble: Option<String>,
    },
    /// Another peer contradicts the confirmed history. A person should look into it.
    Alarm(String),
    /// A member sent this member a private message.
    Private(Private),
    /// A member cast some bytes.
    Cast {
        /// The member.
        from: PeerId,
        /// A slice of a larger buffer: copy the part that you keep.
        bytes: Bytes,
    },
    /// This member missed some messages of one author, and no member in reach has them any more. It may still show them
    /// if a later member brings them.
    Skipped {
        /// The number of messages.
        lines: u64,
    },
    /// The application took the events too late, and the stream discarded the oldest.
    Lagged {
        /// The number of discarded events.
        events: u64,
    },
    /// This member is out of the group. No event follows.
    Bye(ByeReason),
    /// A new proposal is open to all members, or the state of an earlier one changed.
    Proposal(Box<Proposal>),
}

impl Event {
    /// Returns the size of the text or bytes from a member that the event holds.
    pub fn bytes(&self) -> usize {
        match self {
            Self::Message(message) => message.text.len(),
            Self::Private(private) => private.text.len(),
            Self::Entry(entry) => entry.bytes.len(),
            Self::Cast { bytes, .. } => bytes.len(),
            Self::Proposal(proposal) => proposal.text.len(),
            _ => 0,
        }
    }
}

/// The way in which a member takes part.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Via {
    /// A peer, with links to all others.
    Peer,
    /// A client of a peer's gateway.
    Gateway,
}

impl Via {
    /// Returns the word for it in JSON and lists.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Peer => "peer",
            Self::Gateway => "gateway",
        }
    }
}

/// The reasons why a member is gone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LeftReason {
    /// The member said goodbye, or the user of a gateway has gone in whatever way.
    Left,
    /// The member crashed, hangs, or is out of reach.
    Failed,
}

impl From<Unreachable> for LeftReason {
    fn from(why: Unreachable) -> Self {
        if why == Unreachable::Left { Self::Left } else { Self::Failed }
    }
}

impl From<LeftReason> for Change {
    fn from(reason: LeftReason) -> Self {
        match reason {
            LeftReason::Left => Self::Left,
            LeftReason::Failed => Self::Failed,
        }
    }
}

impl LeftReason {
    /// Returns the word for it in JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Left => "left",
            Self::Failed => "failed",
        }
    }
}

/// The reasons why this member is out of the group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ByeReason {
    /// The application asked it to leave.
    Left,
    /// Another process runs with its identity.
    IdInUse,
    /// Somebody removed it.
    Removed,
    /// An internal fault, or damage to the data directory.
    Fault,
}

/// The leader of the group.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Leader {
    /// The identity of the leader.
    #[serde(serialize_with = "text::display")]
    pub id: PeerId,
    /// The name of the leader.
    pub name: Name,
    /// The number of the leader's epoch. Every claim of leadership raises it; `id` orders claims with the same number.
    pub epoch: u64,
    /// True if this member leads.
    pub me: bool,
    /// The reason why this peer leads and what happened to the leader before it, as a clause for people.
    pub reason: String,
    /// The time at which the leader took over.
    #[serde(serialize_with = "text::display")]
    pub since: Timestamp,
}

/// A chat message for everyone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Message {
    /// The id, which no other message ever has.
    #[serde(serialize_with = "text::display")]
    pub id: MessageId,
    /// The author's name at that time.
    pub from: Name,
    /// The author.
    #[serde(serialize_with = "text::display")]
    pub from_id: PeerId,
    /// The text exactly as the author sent it: escape it before you show it.
    pub text: String,
    /// The time of the message, by the author's clock.
    #[serde(serialize_with = "text::display")]
    pub sent_at: Timestamp,
    /// True if the message is older than this member's joining, or than its last run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub earlier: bool,
}

/// An entry of the application in the history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// The index in the history.
    pub index: Index,
    /// The id, which no other entry ever has.
    pub id: MessageId,
    /// The author.
    pub from: PeerId,
    /// The application's number for this kind of entry.
    pub kind: u16,
    /// The appended bytes.
    pub bytes: Bytes,
}

/// A message from one member to another.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Private {
    /// The id, which no other message ever has.
    #[serde(serialize_with = "text::display")]
    pub id: MessageId,
    /// The author's name.
    pub from: Name,
    /// The author.
    #[serde(serialize_with = "text::display")]
    pub from_id: PeerId,
    /// The recipient's name.
    pub to: Name,
    /// The text exactly as the author sent it: escape it before you show it.
    pub text: String,
    /// The time of the message, by the author's clock.
    #[serde(serialize_with = "text::display")]
    pub sent_at: Timestamp,
}

/// One member in the leader's list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Member {
    /// The identity of the member.
    #[serde(serialize_with = "text::display")]
    pub id: PeerId,
    /// The name of the member.
    pub name: Name,
    /// The address at which the member listens. For a gateway user, it is the address of the gateway's peer.
    pub address: Address,
    /// The priority in elections: the member with the highest leads.
    pub priority: u16,
    /// True if the member leads.
    pub leader: bool,
    /// The time of the admission, by the clock of the leader that admitted the member.
    #[serde(serialize_with = "text::display")]
    pub joined_at: Timestamp,
    /// The way in which the member takes part.
    pub via: Via,
}
