//! The voters for whom a group waits.

use std::fmt;

use overlay::PeerId;

use crate::name::Name;

/// A voter whose vote is missing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AwaitedVoter {
    /// Its identity.
    pub id: PeerId,
    /// Its last known name.
    pub name: Name,
    /// True if it is in reach, but has a failed disk or another history.
    pub is_reachable: bool,
    /// True if the group has removed it.
    pub is_removed: bool,
    /// True if a present member has its name, as after a restart without a data directory.
    pub has_namesake: bool,
}

impl AwaitedVoter {
    /// Returns true if nothing suggests that it is gone for good.
    pub fn may_return(&self) -> bool {
        !self.is_reachable && !self.is_removed && !self.has_namesake
    }
}

/// Tells the voter from its present namesake.
impl fmt::Display for AwaitedVoter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = if self.has_namesake { "the earlier " } else { "" };
        write!(f, "{prefix}{}", self.name)
    }
}

/// What a group lacks for a quorum. It is empty while there is one.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Awaited {
    /// The missing voters, sorted by name.
    pub voters: Vec<AwaitedVoter>,
    /// The return of any so many of them is enough.
    pub needed: usize,
}
