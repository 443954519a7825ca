//! Reasons why two peers are not linked.
//!
//! A [`Refusal`] is what one peer tells another over the wire. A [`DialError`] is what the dialler makes of any failed
//! attempt, including those that nobody answered. The reason decides what happens next: a peer that has no room for
//! another link is worth another dial, whereas a removal from the group lasts until somebody undoes it. Answers that
//! come before the handshake could be forged by anybody on the way, so they are only hints.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::peer::PeerId;

/// The version of the protocol between peers. Peers of different versions refuse each other.
pub const PROTOCOL_VERSION: u16 = 9;

/// The version with which a member of a group at level 2 names the same protocol. Earlier releases take it for another
/// protocol, which is the only refusal that they report as a matter of versions.
pub const LEVEL_2_VERSION: u16 = 902;

/// The same for a group at level 3.
pub const LEVEL_3_VERSION: u16 = 903;

/// The same for a group at level 4.
pub const LEVEL_4_VERSION: u16 = 904;

/// The reasons why a peer refuses a link to another, after both have proved who they are.
///
/// The order of the variants is part of the protocol: new ones go to the end.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Refusal {
    /// The peer dialled itself.
    Oneself,
    /// The two are linked already, or about to be over another connection.
    Duplicate,
    /// A later run of the same peer is linked.
    Outdated,
    /// The peer that refuses is leaving.
    Leaving,
    /// The other peer's hello makes no sense.
    Malformed,
    /// The peer that refuses has as many links as it can.
    Full,
    /// The dialler expected another member here, and the peer that refuses neither knows the dialler nor seeks a group.
    Unexpected,
    /// The group has removed the other peer.
    Barred,
    /// The peer that refuses has a list of allowed peers, which lacks the other peer.
    NotAllowed,
    /// Somebody used the one-time invitation before.
    InvitationUsed,
    /// The time of the one-time invitation is over.
    InvitationExpired,
    /// The group has removed somebody who has this secret, so it now admits only the ids that were known then.
    NotOnRoll,
}

impl Refusal {
    /// Returns true if another dial is useless until somebody changes something.
    pub(crate) fn is_final(self) -> bool {
        !matches!(self, Self::Duplicate | Self::Outdated | Self::Leaving | Self::Full | Self::Unexpected)
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Oneself => "it is this member itself",
            Self::Duplicate => "the two are linked already",
            Self::Outdated => "a later run of this member is linked to it",
            Self::Leaving => "it is leaving",
            Self::Malformed => "it did not understand the hello",
            Self::Full => "it has as many links as it can",
            Self::Unexpected => "another member was expected at this address",
            Self::Barred => "somebody removed this id from the group",
            Self::NotAllowed => "this id is not on the list of allowed members",
            Self::InvitationUsed => "somebody used this invitation already",
            Self::InvitationExpired => "this invitation has expired",
            Self::NotOnRoll => "the group has removed somebody, and its earlier invitations admit nobody new",
        })
    }
}

/// The reasons why a dial did not make a link.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DialError {
    /// The name has no address.
    Resolve(String),
    /// The name server has not answered yet.
    Unresolved,
    /// The name leads to this very peer, and so far to nobody else.
    OnlyOneself,
    /// The operating system could not connect.
    Connect(String),
    /// The address refused: nobody listens there.
    NobodyThere,
    /// No answer came within the timeout.
    TimedOut,
    /// The other end is no peer, or broke off.
    NoPeer(String),
    /// The peer speaks this version of the protocol. Nobody has proved that the answer came from a peer.
    Version(u16),
    /// The peer has another secret or another group. Nobody has proved that the answer came from a peer.
    NotLetIn,
    /// Too many strangers wait there. Nobody has proved that the answer came from a peer.
    Busy,
    /// A peer answered, and refused. [`Refusal::Barred`] becomes [`Barred`](Self::Barred) instead.
    Refused(Refusal),
    /// A peer answered that the group has removed this one.
    Barred {
        /// The number of that decision, which a later one may have undone. A peer of 0.1.6 gives none.
        ban: Option<u64>,
    },
    /// A peer answered that this one refuses: it is barred, or not allowed.
    Excluded,
}

/// The reason why a connection did not become a link, and the peer that answered, if one did.
pub type DialFailure = (DialError, Option<PeerId>);

impl DialError {
    /// Returns true if another attempt is useless until somebody changes something.
    pub fn is_final(&self) -> bool {
        match self {
            Self::Version(_) | Self::NotLetIn | Self::Barred { .. } | Self::Excluded => true,
            Self::Refused(refusal) => refusal.is_final(),
            _ => false,
        }
    }
}

impl fmt::Display for DialError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Resolve(error) => write!(f, "the name has no address ({error})"),
            Self::Unresolved => f.write_str("the name server has not answered yet"),
            Self::OnlyOneself => f.write_str("the name leads to this member and to nobody else"),
            Self::Connect(error) => write!(f, "no connection ({error})"),
            Self::NobodyThere => f.write_str("nobody listens there"),
            Self::TimedOut => f.write_str("no answer in time"),
            Self::NoPeer(error) => write!(f, "the program at this address is not a member ({error})"),
            Self::Version(PROTOCOL_VERSION | LEVEL_2_VERSION | LEVEL_3_VERSION) => {
                f.write_str("it runs an earlier release, which this group's level rules out: upgrade it")
            }
            Self::Version(theirs) => {
                write!(f, "it speaks version {theirs} of the protocol, this program version {PROTOCOL_VERSION}")
            }
            Self::NotLetIn => f.write_str("it did not let this member in: it has another secret or another group"),
            Self::Busy => f.write_str("too many strangers wait there"),
            Self::Refused(refusal) => write!(f, "refused: {refusal}"),
            Self::Barred { .. } => write!(f, "refused: {}", Refusal::Barred),
            Self::Excluded => f.write_str("the member there is removed, or not on the list of allowed members"),
        }
    }
}
