//! [`Output`], everything that a [`Group`](super::Group) asks its driver to do or tells it.
//!
//! The group is the state machine of one member. It leaves all I/O to its driver, and never waits. So a command returns
//! at once, and its result comes later as an output. When Ana asks for the members, her driver calls `request_members`
//! with a number of its choice, say 7. It then gets an [`Output::Send`] with the question to the leader, and once the
//! answer is in, an [`Output::Members`] with the same 7. In every variant, a leading `u64` is such a number.
//!
//! Other outputs ask for work on the disk or in the application, and name the method that takes the result. Some
//! outputs concern users, who chat through this member's gateway without being members.

use std::ops::Range;

use bytes::Bytes;
use history::{Ballot, Batch, MessageId, Read, Session, Write};
use overlay::{Address, DialError, PeerId};

use super::Outgoing;
use crate::error::{
    AllowError, CalcError, LeaderError, NameRefusal, ProposeError, RemoveError, RequestError, UserRefusal, VoteError,
};
use crate::event::{Member, Private};
use crate::name::Name;
use crate::news::News;
use crate::proposals::ProposalState;
use crate::reply::Members;

/// An action for the driver of the group state machine.
#[derive(Clone, Debug)]
pub enum Output {
    /// A message to send to these peers.
    Send(Vec<PeerId>, Outgoing),
    /// Events for the application.
    News(News),
    /// A member to keep a link to.
    Dial {
        /// The member.
        peer: PeerId,
        /// The address at which it listens.
        address: Address,
        /// True if this peer dials at once, instead of leaving it to the other.
        eager: bool,
    },
    /// A peer to dial at once, for this id only. If a stranger has taken its address, a link would merge two groups.
    Seek(PeerId, Address),
    /// The group has admitted this peer, and has these members. Events follow from here on.
    Admitted(Vec<Member>),
    /// The leader has refused this peer's name for this reason, which ends the attempt to join.
    Refused(NameRefusal),
    /// This peer has given up joining. Each address comes with its last error.
    NotJoined(Vec<(Address, Option<DialError>)>),
    /// The outcome of a private message: true if it was delivered.
    Delivered(MessageId, bool),
    /// A batch to put on the disk. Then call [`Group::handle_written`](super::Group::handle_written). Only with a disk.
    Write(Write<PeerId>),
    /// A read from the disk. Give its result to [`Group::handle_read`](super::Group::handle_read). Only with a disk.
    Read(Read<PeerId>),
    /// Messages to keep on the disk until they are confirmed. Nobody waits for that write. Only with a disk.
    Keep(Batch),
    /// Messages from [`Keep`](Self::Keep) that the disk may drop, by their author's session and their numbers. Only
    /// with a disk.
    Forget(Session, Range<u64>),
    /// The answer to a request for the members.
    Members(u64, Result<Members, LeaderError>),
    /// The outcome of a gateway user's request to be in the chat.
    User(PeerId, Result<Name, UserRefusal>),
    /// The outcome of a user's request for another name.
    Renamed(u64, Result<(), UserRefusal>),
    /// A private message for a user of this peer's gateway. Give its outcome to
    /// [`Group::handle_handed`](super::Group::handle_handed).
    Direct(Direct),
    /// This peer has left the group. The driver says goodbye on its links, and waits for nothing more.
    Depart,
    /// The end of this peer's membership, because somebody removed it.
    Expelled,
    /// All peers that must not be linked from now on, because the group has removed them. Each comes with the number of
    /// that decision.
    Bar(Vec<(PeerId, u64)>),
    /// The outcome of a request to remove a member: its id.
    Removed(u64, Result<PeerId, RemoveError>),
    /// The outcome of a request to let a removed peer back in.
    Allowed(u64, Result<(), AllowError>),
    /// The answer to a request for the value of an expression.
    Calculated(u64, Result<f64, CalcError>),
    /// The answer to a program's own request.
    Requested(u64, Result<Bytes, RequestError>),
    /// A program's own request to execute. Give its outcome to [`Group::handle_done`](super::Group::handle_done).
    Execute(Task),
    /// The outcome of a proposal: its id, once it is confirmed.
    Proposed(u64, Result<MessageId, ProposeError>),
    /// The outcome of a vote: the state of the proposal, once the vote is confirmed.
    Voted(u64, Result<ProposalState, VoteError>),
}

/// A private message for a user of this peer's gateway.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Direct {
    /// The recipient.
    pub user: PeerId,
    /// The message.
    pub private: Private,
    /// The peer that waits for the acknowledgement.
    pub sender: PeerId,
}

/// A program's own request, which the present leader executes. Its outcome goes to
/// [`Group::handle_done`](super::Group::handle_done).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Task {
    /// The peer that asks.
    pub from: PeerId,
    /// The number that the peer gave to the request.
    pub id: u64,
    /// The name of the request.
    pub name: String,
    /// The bytes that go with it.
    pub bytes: Bytes,
    /// The Paxos ballot under which this peer leads. It serves as the fencing token for the work, by which a database
    /// can refuse the writes of a former leader.
    pub ballot: Ballot<PeerId>,
}
