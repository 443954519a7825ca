//! The messages between members, and their form on the wire.
//!
//! Members of different releases share a group during an upgrade, so the variants of [`Message`] and their order are
//! frozen. Later additions travel in an [`Envelope`], which an older member drops. `golden.rs` pins the bytes.
//!
//! The first byte of a frame is its kind. After [`MESSAGE`] comes a [`Message`] in bincode; after [`CAST`] come the
//! cast bytes, unchanged. Casts have a kind of their own because a flood of them is the heaviest load of a mesh.

use bytes::{Buf, Bytes};
use history::{Baseline, CompactAccept, Index, Lineage, LogMessage, LogRecord, MessageId};
use overlay::{Class, DecodeError, PeerId, Unreachable};
use serde::{Deserialize, Serialize};

use crate::calc::ExpressionError;
use crate::envelope::Envelope;
use crate::error::{NameRefusal, RemoveRefusal};
use crate::layer;
use crate::name::Name;
pub(crate) use crate::private_line::PrivateLine;
use crate::register::Decision;
use crate::roster::{Change, Roster, RosterVersion};

/// The first byte of a frame that holds a [`Message`].
pub(crate) const MESSAGE: u8 = 0;
/// The first byte of a frame that holds bytes cast by a member.
pub const CAST: u8 = 1;

/// A message between two members, or between a member and a newcomer.
///
/// The order of the variants is part of the protocol between peers. It changes only with the protocol version.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Message {
    /// Names the sender's version of the roster, if it has one. A peer sends it to each newly reachable peer, once a
    /// second to a random peer, and in reply to a lower version. The receiver of a higher version sends `Pull`.
    Have(Option<RosterVersion>),
    /// Asks for the receiver's roster. The answer is `Roster`.
    Pull,
    /// A whole roster. The higher version replaces the lower one. A leader that receives a lower version adds the
    /// members that its own roster lacks.
    Roster(Roster),
    /// Each change of the roster, from the leader to all. A receiver that lacks the version before the change sends
    /// `Pull`.
    Change(Change),
    /// Asks the leader for admission. The newcomer repeats it until it receives `Welcome` or `Refused`.
    Join(Join),
    /// The leader's answer to a newcomer that it admitted.
    Welcome(Welcome),
    /// The leader's refusal of a name: to a newcomer, or to the home of the user that asked for it.
    Refused { user: PeerId, name: Name, refusal: NameRefusal },
    /// A message of the election, opaque here. It is urgent.
    Election(election::Message<PeerId>),
    /// Records on their way into the log, or the repair of lost ones.
    Pool(history::Message),
    /// A private message to a user of the receiver, which answers with `PrivateAck` once the user has it.
    Private(PrivateLine),
    /// Acknowledges a private message.
    PrivateAck(MessageId),
    /// A request to the leader, which answers with a `Response` of the same number. Other members do not answer.
    Request(u64, Request),
    /// The leader's answer to a request.
    Response(u64, Response),
    /// A message of the confirmed log, opaque here.
    Log(Box<LogMessage<PeerId>>),
    /// The claims of a home about the users of its gateway, each with the user's id. A home repeats them until the
    /// leader's roster agrees, or `Refused` comes.
    Claims(Vec<(PeerId, Claim)>),
    /// A message of the confirmed log that names records which the receiver has, opaque here.
    Compact(Box<CompactAccept<PeerId>>),
    /// The decisions about removed peers that the leader's roster lacks. A member reminds the leader once a second.
    Decisions(Vec<Decision>),
    /// A later addition to the protocol, which travels in a frame of its own kind.
    #[serde(skip)]
    Envelope(Envelope),
}

/// The claim of a home about a user of its gateway.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Claim {
    /// The user is here, and is to be in the roster under this name.
    Here(Join),
    /// The user is gone, for this reason.
    Gone(Unreachable),
}

/// A request for admission. The leader knows the rest from the hello of the peer that sends it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Join {
    pub(crate) name: Name,
    /// True if the newcomer was in the chat before, in this group or in one that met it. The leader then renames it
    /// instead of refusing its name.
    pub(crate) member: bool,
}

/// The state with which a new member begins.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Welcome {
    pub(crate) roster: Roster,
    /// The members of the roster that the leader cannot reach. The newcomer treats them as gone.
    pub(crate) absent: Vec<PeerId>,
    /// The confirmed records that the leader's pool has passed on. The newcomer's pool skips them, because the log
    /// delivers them.
    pub(crate) baseline: Baseline,
    /// The lineage of the leader's log, and the number of its decided entries.
    pub(crate) decided: (Lineage<PeerId>, u64),
    /// The last confirmed records, with their indexes.
    pub(crate) recent: Vec<(Index, LogRecord)>,
}

/// A request to the leader.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    /// Asks for the members that are present.
    Members,
    /// Asks for the value of an expression.
    Calc(String),
    /// A request of the application, with its name and its bytes.
    Named { name: String, bytes: Bytes },
    /// Asks for another name for a user of the sender.
    Rename { user: PeerId, name: Name },
    /// Asks for the removal of the member with this name, or who had it last.
    Remove(Name),
    /// Asks to let a removed peer back in.
    Allow(PeerId),
}

/// An answer of the leader.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Response {
    /// The roster, with only those that are here.
    Members(Roster),
    /// The value of the expression, or the reason why it has none.
    Value(Result<f64, ExpressionError>),
    /// The answer of the application, or the reason for its absence.
    Done(Result<Bytes, Unserved>),
    /// The reason why the user does not get the name, if it does not.
    Renamed(Result<(), NameRefusal>),
    /// The removed peer, or the reason why the leader removes nobody.
    Removed(Result<PeerId, RemoveRefusal>),
    /// True if the peer was barred until now.
    Allowed(bool),
}

/// The reasons why a leader did not serve a request of the application.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Unserved {
    /// The leader serves no request of this name.
    Unknown,
    /// The leader has no quorum, or has not established its log yet. The sender tries again.
    NoQuorum,
    /// The leader already serves as many requests as it can.
    Busy,
    /// The application failed, with this message.
    Failed(String),
}

/// The content of one frame.
#[derive(Debug)]
pub(crate) enum Incoming {
    Message(Box<Message>),
    Cast(Bytes),
    /// The tag and content of an envelope for a layer above the group.
    LayerInput(u16, Bytes),
}

impl Message {
    /// Returns true for a request that may have a long answer, and that its sender soon repeats. A fetch is paced instead.
    pub(crate) fn asks_for_data(&self) -> bool {
        match self {
            Self::Pool(message) => matches!(message, history::Message::Pull { .. }),
            Self::Log(message) => matches!(**message, LogMessage::Ask { .. }),
            _ => false,
        }
    }

    /// Encodes the message as a frame.
    pub(crate) fn to_frame(&self) -> Result<Vec<u8>, DecodeError> {
        match self {
            Self::Envelope(envelope) => envelope.to_frame(),
            _ => overlay::encode(&(MESSAGE, self)),
        }
    }

    /// Returns the name of the message in one word.
    pub(crate) fn kind(&self) -> &'static str {
        use election::Message as E;
        use history::Message as P;
        match self {
            Self::Have(_) => "Have",
            Self::Pull => "Pull",
            Self::Roster(_) => "Roster",
            Self::Change(_) => "Change",
            Self::Join(_) => "Join",
            Self::Welcome(_) => "Welcome",
            Self::Refused { .. } => "Refused",
            Self::Election(E::Election { .. }) => "Election",
            Self::Election(E::Answer { .. }) => "Answer",
            Self::Election(E::Coordinator { .. }) => "Coordinator",
            Self::Election(E::Heartbeat { .. }) => "Heartbeat",
            Self::Election(E::Yield { .. }) => "Yield",
            Self::Pool(P::Records(_)) => "Lines",
            Self::Pool(P::Digest { .. }) => "Digest",
            Self::Pool(P::Pull { .. }) => "LinePull",
            Self::Pool(P::Rest { .. }) => "Rest",
            Self::Private(_) => "Private",
            Self::PrivateAck(_) => "PrivateAck",
            Self::Request(..) => "Request",
            Self::Response(..) => "Response",
            Self::Log(message) => message.kind(),
            Self::Claims(_) => "Claims",
            Self::Compact(_) => "Compact",
            Self::Envelope(Envelope::CompactLearn(_)) => "CompactLearn",
            Self::Decisions(_) => "Decisions",
            Self::Envelope(Envelope::Renewal(_) | Envelope::Grant(..)) => "Lease",
            Self::Envelope(Envelope::BootstrapState(..)) => "Stance",
            Self::Envelope(Envelope::Vitals(_) | Envelope::Probe(_)) => "Fitness",
            Self::Envelope(Envelope::Flow(_)) => "Flow",
            Self::Envelope(_) => "Envelope",
        }
    }

    /// Returns true if only members may send this message. Newcomers and other groups need the rest, and so do peers
    /// that answer a request. Pools compare their records as soon as one side knows the other.
    pub(crate) fn is_for_members(&self) -> bool {
        match self {
            Self::Pool(message) => matches!(message, history::Message::Records(_)),
            Self::Log(_) | Self::Compact(_) | Self::Private(_) | Self::Claims(_) | Self::Request(..) => true,
            // Former members may send these too, which the receiver checks.
            Self::Decisions(_) => false,
            Self::Envelope(envelope) => matches!(
                envelope,
                Envelope::Offers(_)
                    | Envelope::Private(..)
                    | Envelope::Vitals(_)
                    | Envelope::Probe(_)
                    | Envelope::CompactLearn(_)
            ),
            Self::Have(_) | Self::Pull | Self::Roster(_) | Self::Change(_) | Self::Join(_) | Self::Welcome(_) => false,
            Self::Refused { .. } | Self::Election(_) | Self::PrivateAck(_) | Self::Response(..) => false,
        }
    }

    /// Returns the class of the message: urgent messages overtake the others.
    pub(crate) fn class(&self) -> Class {
        match self {
            Self::Election(_) => Class::Urgent,
            // A leader must outbid the ballot in it, which is harmless only until its work has begun.
            Self::Log(message) if matches!(**message, history::LogMessage::Nack { .. }) => Class::Urgent,
            Self::Envelope(envelope) if envelope.is_urgent() => Class::Urgent,
            _ => Class::Bulk,
        }
    }
}

/// Decodes a frame.
pub(crate) fn read_frame(mut frame: Bytes) -> Result<Incoming, DecodeError> {
    match frame.first() {
        Some(&CAST) => {
            frame.advance(1);
            Ok(Incoming::Cast(frame))
        }
        Some(&MESSAGE) => Ok(Incoming::Message(Box::new(overlay::decode(&frame[1..])?))),
        Some(&layer::ENVELOPE) => Ok(match layer::split(&frame) {
            Some((tag, content)) => Incoming::LayerInput(tag, content),
            None => Incoming::Message(Box::new(Message::Envelope(Envelope::read(&frame[1..])?))),
        }),
        Some(other) => Err(DecodeError::FrameKind(*other)),
        None => Err(DecodeError::FrameLength(0)),
    }
}

#[cfg(test)]
pub(crate) mod golden;
#[cfg(test)]
mod tests;
