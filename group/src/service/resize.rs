//! Changes to the number of fixed voters, as the log records them.
//!
//! Any member logs a [`Request`]. Whoever leads then proposes the new voters, and once they are in force, a [`NOTE`]. The
//! new voters confirm that note, which proves that they can go on without the old ones.

use bytes::Bytes;
use history::MessageId;
use overlay::wording::{DATA_DIR, LEADER, UPGRADE, VOTERS};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::charter::{VoterCount, VoterCountError};
use crate::error::Ended;
use crate::name::Name;

/// The beginning of a [`Request`] in the history: variant 6 of [`Body`](crate::body::Body), from level 2 on.
const IN_HISTORY: [u8; 4] = [0, 0, 0, 6];

/// The tag of the note that completes a change. Its body is the id of the request.
pub(crate) const NOTE: u16 = 5;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Request {
    /// The latest request that its author knew of. Of two that follow the same one, only the first counts.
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
    pub(crate) latest: Option<(MessageId, VoterCount)>,
    pub(crate) is_complete: bool,
    pub(crate) requested: CountSet,
}

impl Resizes {
    pub(crate) fn request(&mut self, id: MessageId, Request { after, count }: Request) {
        if after == self.latest_id() {
            *self = Self { latest: Some((id, count)), is_complete: false, requested: self.requested.with(count.get()) };
        }
    }

    pub(crate) fn complete(&mut self, id: MessageId) {
        self.is_complete |= self.latest_id() == Some(id);
    }

    pub(crate) fn latest_id(&self) -> Option<MessageId> {
        self.latest.map(|(id, _)| id)
    }
}

/// A set of numbers of voters, with bit N for the number N.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub(crate) struct CountSet(u8);

impl CountSet {
    pub(crate) fn with(self, count: usize) -> Self {
        Self(self.0 | 1 << count)
    }

    pub(crate) fn contains(self, count: usize) -> bool {
        self.with(count) == self
    }

    pub(crate) fn has_several(self) -> bool {
        self.0.count_ones() > 1
    }
}

/// What a member tells the others about the number of voters, ahead of its stance.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Counts {
    pub(crate) current: VoterCount,
    /// The numbers that a member may name: that of the founders, and each requested since.
    pub(crate) accepted: CountSet,
    /// True if the sender has another address than its own to join through, and so would never found a group alone.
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
    /// The group is at level 1.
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
