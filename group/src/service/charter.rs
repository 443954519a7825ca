//! The founding act of a group with fixed voters.

use std::fmt;
use std::str::FromStr;

use history::MAX_VOTERS;
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// A fixed number of voters: 1, 3, 5 or 7.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(try_from = "usize", into = "usize")]
pub struct VoterCount(usize);

/// A number that cannot be that of the voters.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[error(
    "the number of voters must be 1, 3, 5 or 7: more only slow the group down, and an even number survives no \
     more failures than the one below it"
)]
#[non_exhaustive]
pub struct VoterCountError;

impl VoterCount {
    /// Returns the number.
    pub fn get(self) -> usize {
        self.0
    }
}

impl TryFrom<usize> for VoterCount {
    type Error = VoterCountError;

    fn try_from(count: usize) -> Result<Self, VoterCountError> {
        (count % 2 == 1 && count <= MAX_VOTERS).then_some(Self(count)).ok_or(VoterCountError)
    }
}

impl From<VoterCount> for usize {
    fn from(count: VoterCount) -> Self {
        count.0
    }
}

impl FromStr for VoterCount {
    type Err = VoterCountError;

    fn from_str(text: &str) -> Result<Self, VoterCountError> {
        text.trim().parse::<usize>().map_err(|_| VoterCountError)?.try_into()
    }
}

impl fmt::Display for VoterCount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The ids of a group's first voters. They determine the first entry of the log, and so identify the history.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Charter {
    pub(crate) founders: Vec<PeerId>,
    pub(crate) is_sealed: bool,
}

impl Charter {
    /// Returns the founders in the order of their ids.
    pub fn founders(&self) -> &[PeerId] {
        &self.founders
    }

    /// Returns true if all founders are known to have stored the charter, so that the group exists.
    pub fn is_sealed(&self) -> bool {
        self.is_sealed
    }

    pub(crate) fn is_sound(&self) -> bool {
        VoterCount::try_from(self.founders.len()).is_ok() && self.founders.is_sorted_by(|a, b| a < b)
    }
}
