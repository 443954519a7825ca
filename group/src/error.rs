//! Errors of the commands that the application gives: one enum per operation.
//!
//! A caller thus matches only on what its own command can run into, and can tell whether to try again. An entry that
//! failed with `AppendError::Dropped` is safe to append again, while one with `AppendError::Unplaced` would be there
//! twice. The texts are shown to people, so many of them say what to do next.
//!
//! A takeover, which several errors mention, is the decision to go on without voters that are lost for good. Whatever
//! only they had is lost with them.

use history::{MessageId, TakeoverRefusal};
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::calc::ExpressionError;
use crate::limits::{MAX_CAST_BYTES, MAX_ENTRY_BYTES, MAX_REQUEST_BYTES, MAX_REQUEST_NAME_BYTES, MAX_REQUEST_NAMES};
use crate::name::{Name, NameError};
use crate::text::TextError;

/// The reasons why a leader refuses a name.
#[derive(Clone, PartialEq, Eq, Debug, Error, Serialize, Deserialize)]
pub enum NameRefusal {
    /// Another member has the name.
    #[error("a member has it already")]
    InUse,
    /// The text is not a name.
    #[error(transparent)]
    Invalid(#[from] NameError),
    /// The group has the highest possible number of gateway users.
    #[error("the chat has as many gateway users as it can hold")]
    TooManyUsers,
}

/// The reasons why a user did not get the name for which it asked: to join, or to be called otherwise.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum UserRefusal {
    /// The leader refuses the name.
    #[error(transparent)]
    Name(#[from] NameRefusal),
    /// The group had no leader for 5 s, or the leader did not answer.
    #[error("no leader answered within 5 s: the group is electing one; try again")]
    NoLeader,
    /// See [`Ended`].
    #[error(transparent)]
    Ended(#[from] Ended),
}

/// The reasons why a leader removes nobody.
#[derive(Clone, PartialEq, Eq, Debug, Error, Serialize, Deserialize)]
pub enum RemoveRefusal {
    /// Nobody has the name, and the group knows nobody who had it and could come back.
    #[error(
        "nobody has that name, and no former member could return with it: copy it from the list of members, or give \
         the whole id, which `folkmoot members --json` shows"
    )]
    Unknown,
    /// A member asked for its own removal.
    #[error("a member cannot remove itself: use @exit, or `leave` in JSON")]
    Oneself,
    /// A user of this member's gateway or page, who could come back at once.
    #[error("that user talks through {0} and could come back at once: remove {0}, or end its gateway and its page")]
    User(Name),
}

/// The reasons why nobody was removed.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum RemoveError {
    /// The leader refuses.
    #[error(transparent)]
    Refused(#[from] RemoveRefusal),
    /// The group has fixed voters, and no leader could show within 5 s that a majority of them follows it.
    #[error(
        "no quorum of the voters answered within 5 s, and this host may be the one that is cut off: run the command on \
         a host that has a quorum, or first repair the network or start the missing voters"
    )]
    NoQuorum,
    /// The group has fixed voters, and those that can vote are a majority only with this one.
    #[error(
        "the group would lose its quorum without {0}: first replace any missing voter, or if it is the only voter, stop \
         it while a spare is running"
    )]
    NeededVoter(Name),
    /// See [`LeaderError`].
    #[error(transparent)]
    Leader(#[from] LeaderError),
}

/// The reasons why nobody was let back in.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum AllowError {
    /// No peer with this id is barred.
    #[error("no removed member has the id {0}: `folkmoot status` (@status in the chat) lists the removed members")]
    NotBarred(PeerId),
    /// See [`LeaderError`].
    #[error(transparent)]
    Leader(#[from] LeaderError),
}

/// This member, or the user that gave the command, is out of the group. It takes no more commands.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[error("this member has left the group")]
pub struct Ended;

/// The reasons why a text was not sent. Nobody received any part of it.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum SayError {
    /// The text is empty or too long.
    #[error(transparent)]
    Text(#[from] TextError),
    /// See [`BacklogFull`].
    #[error(transparent)]
    BacklogFull(#[from] BacklogFull),
    /// See [`Ended`].
    #[error(transparent)]
    Ended(#[from] Ended),
}

/// The backlog of unconfirmed messages is full: 1,000 messages or 1 MiB, and without a quorum 10,000 or 4 MiB.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[error(
    "the room for unconfirmed messages is full, so nothing was sent: if `status` names missing voters, follow \
     the advice of `doctor`; then try again"
)]
pub struct BacklogFull;

/// The reasons why an entry was not appended, or has no known index.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum AppendError {
    /// The entry is longer than [`MAX_ENTRY_BYTES`].
    #[error("{0} bytes are too long for an entry: at most {max}", max = MAX_ENTRY_BYTES)]
    TooLong(usize),
    /// See [`BacklogFull`].
    #[error(transparent)]
    BacklogFull(#[from] BacklogFull),
    /// The group confirmed the entry while this member was away, and this member does not know its index.
    #[error("the entry is confirmed, but this member got a snapshot instead of its number: do not append it again")]
    Unplaced,
    /// A takeover has given up the entry, so it will never be confirmed. It is safe to append it again.
    #[error("a takeover has dropped the entry: append it again if it is still wanted")]
    Dropped,
    /// This member cannot tell whether a takeover has kept the entry.
    #[error("the entry may or may not have survived a takeover: look before you append it again")]
    Unknown,
    /// See [`Ended`]. The group may still confirm the entry later, if another member has it.
    #[error(transparent)]
    Ended(#[from] Ended),
}

/// The reasons why a look-up in the history failed.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum HistoryError {
    /// The search text contains no word, or too many.
    #[error("{0}")]
    Words(String),
    /// This member does not keep that part of the history. The field is the first index that it has. A member with a
    /// data directory keeps every entry that it learns.
    #[error("the history before #{0} is not kept here: read from there on, or start members with a data directory")]
    Gone(u64),
    /// The system could not start a thread for the search, or the member does not know yet which messages are retracted.
    #[error("the history cannot be searched: {0}")]
    Short(String),
    /// The disk could not be read.
    #[error("the history cannot be read: {0}")]
    Disk(String),
    /// See [`Ended`].
    #[error(transparent)]
    Ended(#[from] Ended),
}

/// The reasons why a takeover was refused.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum TakeoverError {
    /// The group has a quorum.
    #[error("there is nothing to take over: messages can be confirmed")]
    Held,
    /// This member does not lead. The field is the leader, if there is one.
    #[error("only the leader can take over{}", .0.as_ref().map_or_else(String::new, |name| format!(": ask {}", name.as_str())))]
    NotLeader(Option<Name>),
    /// The command must name exactly the unreachable voters, which are in the field.
    #[error("name exactly the voters that cannot be reached: {}", names(.0))]
    Others(Vec<Name>),
    /// The names are right, but this leader is in no state to go on without those voters.
    #[error("this member cannot take over, because {0}")]
    Unable(TakeoverRefusal),
    /// See [`Ended`].
    #[error(transparent)]
    Ended(#[from] Ended),
}

/// The reasons why a private message was not sent.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum MsgError {
    /// No member has this name.
    #[error("there is no member `{}`", crate::text::quote(.0))]
    UnknownMember(String),
    /// The text is empty or too long.
    #[error(transparent)]
    Text(#[from] TextError),
    /// See [`Ended`].
    #[error(transparent)]
    Ended(#[from] Ended),
}

/// The reasons why bytes were not cast.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum CastError {
    /// The bytes are longer than [`MAX_CAST_BYTES`].
    #[error("{0} bytes are too long to cast: at most {max}", max = MAX_CAST_BYTES)]
    TooLong(usize),
    /// See [`Ended`].
    #[error(transparent)]
    Ended(#[from] Ended),
}

/// The reasons why a request to the leader got no answer.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum LeaderError {
    /// The group had no leader for 5 s, or the leader did not answer.
    #[error("no leader answered within 5 s: the group is electing one; try again")]
    NoLeader,
    /// See [`Ended`].
    #[error(transparent)]
    Ended(#[from] Ended),
}

/// The reasons why an expression was not calculated.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum CalcError {
    /// The text is not an expression, or the expression has no value.
    #[error(transparent)]
    Expression(#[from] ExpressionError),
    /// See [`LeaderError`].
    #[error(transparent)]
    Leader(#[from] LeaderError),
}

/// The reasons why a request of the application failed.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum RequestError {
    /// The leader serves no request of this name.
    #[error("the leader does not know the request `{}`: all members must handle it", crate::text::escape(.0))]
    Unknown(String),
    /// The name of the request is empty or too long.
    #[error("{0} bytes are no name for a request: 1 to {max}", max = MAX_REQUEST_NAME_BYTES)]
    Name(usize),
    /// The request is longer than [`MAX_REQUEST_BYTES`].
    #[error("{0} bytes are too long for a request: at most {max}", max = MAX_REQUEST_BYTES)]
    TooLong(usize),
    /// The leader had no quorum for 5 s. The other members may already follow another leader.
    #[error("the leader has no quorum: nothing was done; try again when there is one")]
    NoQuorum,
    /// The leader already serves as many requests as it can at once.
    #[error("the leader does as many requests at once as it can: nothing was done; try again")]
    Busy,
    /// The leader tried the request, and it failed.
    #[error("the request failed: {}", crate::text::escape(.0))]
    Failed(String),
    /// See [`LeaderError`]. The leader may have served the request, or may still do so.
    #[error("{}", unanswered(.0))]
    Leader(#[from] LeaderError),
}

/// Describes a program's request without an answer. The caller cannot tell a slow handler from a missing leader.
fn unanswered(error: &LeaderError) -> String {
    match error {
        LeaderError::NoLeader => {
            "no answer came within 5 s: the leader may still be running the request, or the group \
                                  may have no leader; repeat the request only if it may run twice"
                .into()
        }
        LeaderError::Ended(ended) => ended.to_string(),
    }
}

/// The reasons why a member does not serve a request.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ServeError {
    /// The name of the request is empty or too long.
    #[error("{0} bytes are no name for a request: 1 to {max}", max = MAX_REQUEST_NAME_BYTES)]
    Name(usize),
    /// The member already serves [`MAX_REQUEST_NAMES`] requests.
    #[error("a member handles at most {max} kinds of requests", max = MAX_REQUEST_NAMES)]
    TooMany,
    /// See [`Ended`].
    #[error(transparent)]
    Ended(#[from] Ended),
}

/// The reasons why a proposal was not opened.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ProposeError {
    /// The text is empty.
    #[error("a proposal needs a text")]
    Empty,
    /// The text is too long.
    #[error(transparent)]
    Text(#[from] TextError),
    /// Too many proposals are open.
    #[error("{max} proposals are open, nothing was proposed: decide one of them first", max = crate::limits::MAX_OPEN_PROPOSALS)]
    TooMany,
    /// The group did not confirm the proposal within 5 s.
    #[error("no quorum within 5 s: the proposal waits, and goes to all members when there is one")]
    NoQuorum,
    /// See [`BacklogFull`].
    #[error(transparent)]
    BacklogFull(#[from] BacklogFull),
    /// See [`Ended`].
    #[error(transparent)]
    Ended(#[from] Ended),
}

/// The reasons why a vote does not count, or does not count yet.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum VoteError {
    /// No such proposal exists, or the group decided it long ago.
    #[error("there is no proposal {0}")]
    UnknownProposal(MessageId),
    /// This member was not in the group when the leader put the proposal to all members.
    #[error("only members from before the proposal can vote on it")]
    NotAnElector,
    /// The group did not confirm the vote within 5 s.
    #[error("no quorum within 5 s: the vote waits, and counts if there is one while the proposal is open")]
    NoQuorum,
    /// See [`BacklogFull`].
    #[error(transparent)]
    BacklogFull(#[from] BacklogFull),
    /// See [`Ended`].
    #[error(transparent)]
    Ended(#[from] Ended),
}

fn names(names: &[Name]) -> String {
    names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}
