//! Changes to the number of fixed voters, as the log records them.
//!
//! A group that outgrows the `--voters` of its founding must keep its log, or the fencing tokens of its leaders would
//! start again. So the change goes through the log. Suppose that Ana runs `folkmoot voters 5` in a group of three,
//! which has two spare members that could become voters:
//!
//! 1. Her member appends a [`Request`]. Every member applies it to its [`Resizes`], so it outlasts a change of leader.
//! 2. Whoever leads proposes the five voters, in one step (`docs/decisions/027-resizing-in-one-step.md`).
//! 3. Once they are in force, the leader appends a [`NOTE`], a log entry that completes the request. The new voters
//!    confirm it, which proves that they can go on without the old ones. After a change to fewer voters, Ana may thus
//!    switch the others off as soon as her command returns.
//!
//! Hosts may still have `--voters 3` in their settings, so the group accepts every number that it has had or was asked
//! to have. Members tell each other these numbers in [`Counts`]. `group/resize.rs` takes the leader's steps.

use bytes::Bytes;
use history::MessageId;
use overlay::wording::{DATA_DIR, LEADER, UPGRADE, VOTERS};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::initial_config::{VoterCount, VoterCountError};
use crate::error::Ended;
use crate::name::Name;

/// The beginning of a [`Request`] in the history: variant 6 of [`Body`](crate::body::Body), from level 2 of the group's
/// rules on.
const IN_HISTORY: [u8; 4] = [0, 0, 0, 6];

/// The tag of the note that completes a change. Its body is the id of the request.
pub(crate) const NOTE: u16 = 5;

/// An entry of the log that asks for another number of voters.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Request {
    /// The latest request that its author knew of. If Ana and Ben ask at the same time, both name the same one, and
    /// only the first in the log counts. So nobody overrides a change that they have not seen.
    pub(crate) after: Option<MessageId>,
    pub(crate) count: VoterCount,
}

impl Request {
    pub(crate) fn is_request(body: &[u8]) -> bool {
        body.starts_with(&IN_HISTORY)
    }

    pub(crate) fn read(body: &[u8]) -> Option<Self> {
        overlay::decode(body.strip_prefix(&IN_HISTORY)?).ok()
    }

    pub(crate) fn to_body(self) -> Bytes {
        overlay::encode(&(IN_HISTORY, self)).expect("an id and a number fit a message").into()
    }
}

/// The result of all requests and notes so far.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Resizes {
    /// The id of the last request that counted, and the number that it asks for.
    pub(crate) latest: Option<(MessageId, VoterCount)>,
    /// True once the note for that request is confirmed.
    pub(crate) is_complete: bool,
    /// The numbers of all requests that have counted.
    pub(crate) requested: CountSet,
}

impl Resizes {
    /// Applies a confirmed request, unless another one has come between.
    pub(crate) fn request(&mut self, id: MessageId, Request { after, count }: Request) {
        if after == self.latest_id() {
            *self = Self { latest: Some((id, count)), is_complete: false, requested: self.requested.with(count.get()) };
        }
    }

    /// Applies the note for the request `id`. A late note for an earlier request does not complete the present one.
    pub(crate) fn complete(&mut self, id: MessageId) {
        if self.latest_id() == Some(id) {
            self.is_complete = true;
        }
    }

    pub(crate) fn latest_id(&self) -> Option<MessageId> {
        self.latest.map(|(id, _)| id)
    }
}

/// A set of numbers of voters, with bit N for the number N. Callers pass no number above 7, the most voters that a
/// group can have, so a byte is enough.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub(crate) struct CountSet(u8);

impl CountSet {
    pub(crate) fn with(self, count: usize) -> Self {
        Self(self.0 | (1 << count))
    }

    pub(crate) fn contains(self, count: usize) -> bool {
        self.with(count) == self
    }

    pub(crate) fn has_several(self) -> bool {
        self.0.count_ones() > 1
    }
}

/// What a member tells its peers about the number of voters. A newcomer has no log yet, and learns from this whether
/// its `--voters` fits the group.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Counts {
    pub(crate) current: VoterCount,
    /// The numbers that a member may name: that of the founders, who are the first voters, and each requested since.
    pub(crate) accepted: CountSet,
    /// True if the sender has another address than its own to join through. A sole founder without one would found a
    /// second group after losing its disk, so the group may not grow until it has one.
    pub(crate) has_seed: bool,
}

/// The reasons why the number of voters was not changed. Only after `Unfinished` or `Ended` may it still change.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum VotersError {
    /// The number is not 1, 3, 5 or 7.
    #[error(transparent)]
    Count(#[from] VoterCountError),
    /// The group has no fixed voters.
    #[error("only a group with {VOTERS} has a number of voters to change: in this one, they follow the members")]
    NeedsVoters,
    /// The group is at level 1, the first version of its rules, which has no such requests.
    #[error("the number of voters can change only from level 2 on: run {UPGRADE} first")]
    NeedsUpgrade,
    /// There is no quorum, or this member is not up to date.
    #[error("nothing was changed, because there is no quorum or this member is still catching up: see `status`")]
    NoQuorum,
    /// Too few members could take the new seats.
    #[error(
        "too few spares: start {lacking} more with {} and a {DATA_DIR}, or bring back missing voters, and \
         try again once they have caught up",
        VOTERS.with(.current)
    )]
    TooFewSpares {
        /// How many more members it takes.
        lacking: usize,
        /// The number of voters now.
        current: usize,
    },
    /// This founder or sole voter has no other member to join through.
    #[error("{0} would found a second group if it lost its disk: restart it with a {LEADER} that names another member")]
    WouldFoundAgain(Name),
    /// The sole founder is out of reach, so nobody knows whether it has another member to join through.
    #[error(
        "the founder {0} is away, and might found a second group: start it with a {LEADER} that names another member, \
         or `remove` it if it is gone for good"
    )]
    FounderAbsent(Name),
    /// A change to this number came first.
    #[error("another change came first, to `voters {0}`: try again once `status` shows that it is complete")]
    Busy(VoterCount),
    /// The change has begun, and goes on.
    #[error(
        "the change has begun, but still waits for a quorum or for spares to catch up: `status` shows its progress"
    )]
    Unfinished,
    /// The member has left.
    #[error(transparent)]
    Ended(#[from] Ended),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_keeps_its_bytes() {
        let body = Request { after: None, count: 5.try_into().unwrap() }.to_body();
        assert_eq!(*body, [0, 0, 0, 6, 0, 0, 0, 0, 0, 0, 0, 0, 5]);
        assert!(Request::read(&[0, 0, 0, 6, 0, 0, 0, 0, 0, 0, 0, 0, 4]).is_none());
    }
}
