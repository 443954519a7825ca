//! Why a member cannot be given up, or why that has not brought the quorum back.
//!
//! If two of three voters are gone for good, nothing is confirmed any more. A person then runs `remove NAME --lost` or
//! `takeover`, so that the group goes on without them. That loses whatever only they had, so it is refused for a member
//! that is in reach, or a name that is ambiguous. These are the outcomes, and `takeovers` has the steps.

use group::{AwaitedVoter, Name, RemoveError, TakeoverError, Timestamp};
use history::TakeoverRefusal;
use overlay::PeerId;
use thiserror::Error;

/// The reasons why `--lost` does not apply. Nothing has changed.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum NotLost {
    /// The group has fixed voters.
    #[error(
        "--lost is not for groups with --voters: a spare replaces a lost voter, and `takeover` gives up a majority"
    )]
    FixedVoters,
    /// The member is in reach.
    #[error("{0} is here, and so not lost: leave out --lost to remove a present member")]
    Present(Name),
    /// A member has named itself.
    #[error("a member cannot give itself up as lost: use @exit, or `leave` in JSON")]
    Oneself,
    /// The name is that of a guest, or of a gateway's client.
    #[error("a guest or a gateway's client has no vote to give up: leave out --lost")]
    Guest,
    /// Nobody is known by that name or id.
    #[error("no absent member has that name or id: `status` names the missing voters")]
    Unknown,
    /// Several members have had the name. These are absent and not removed, each with when it was last seen, if ever.
    #[error("several laptops have had that name, so give an id; these are away and not removed yet: {}", last_seen(.0))]
    Several(Vec<(PeerId, Option<Timestamp>)>),
    /// Somebody else has written under the name too.
    #[error(transparent)]
    Ambiguous(chat::AmbiguousName),
}

fn last_seen(members: &[(PeerId, Option<Timestamp>)]) -> String {
    let each = members.iter().map(|(id, seen)| match seen {
        Some(seen) => format!("{id} (last seen {seen})"),
        None => format!("{id} (the last to join)"),
    });
    each.collect::<Vec<_>>().join(", ")
}

/// The reasons why messages are not confirmed again. Except for the first four, any removal has taken place.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum GiveUpError {
    /// There is a quorum, or `takeover` does not name the missing voters.
    Refused(TakeoverError),
    /// A takeover has given up this member's history, or a voter has removed it.
    LeftBehind,
    /// With fixed voters, a takeover needs this many more members with a data directory.
    TooFewDisks(usize),
    /// The leader has refused the removal, or has not answered.
    NotRemoved(RemoveError),
    /// These voters are missing too, so nothing was taken over.
    Awaited(Vec<AwaitedVoter>),
    /// The time is up, and these voters are missing. A takeover that has begun may still finish, but none will begin.
    Unfinished(Vec<AwaitedVoter>),
    /// The time is up, and the leader has refused to the last.
    LeaderUnable(TakeoverRefusal),
}

/// A takeover that has begun.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TakenOver {
    /// True if a quorum has followed.
    pub has_quorum: bool,
    /// True if the group had already given these voters up by itself.
    pub was_automatic: bool,
    /// The last index that the survivors have of the old history.
    pub kept_through: u64,
    /// A time by which every message, key and run up to there had been written, if one is known. The last may be much older.
    pub last_write: Option<Timestamp>,
}
