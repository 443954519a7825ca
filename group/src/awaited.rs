//! The voters for whom a group without a quorum waits, in words for people.
//!
//! Suppose that Ana's laptop is the only one of three that is open. She can chat, but nothing is confirmed, and
//! [`Awaited::outlook`] tells her that "messages get their numbers when ben or cy is back". It names only voters that
//! can come back with their votes. One that had no data directory, or was removed, cannot, and she would wait for it in
//! vain.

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
    /// True if it has a data directory. Without one, its vote ends with its process.
    pub has_disk: bool,
}

impl AwaitedVoter {
    /// Returns true if it can come back with its vote, and nothing suggests that it is gone for good.
    pub(crate) fn may_return(&self) -> bool {
        self.has_disk && !self.is_reachable && !self.is_removed && !self.has_namesake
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

impl Awaited {
    /// Says whose return ends the wait. Returns `None` if too few of the voters can be expected back.
    pub fn outlook(&self) -> Option<String> {
        let expected = self.voters.iter().filter(|voter| voter.may_return());
        let names: Vec<_> = expected.map(|voter| voter.name.as_str()).collect();
        if names.len() < self.needed {
            return None;
        }
        let (last, others) = names.split_last()?;
        let others = others.join(", ");
        let who = match self.needed {
            _ if others.is_empty() => format!("{last} is"),
            1 => format!("{others} or {last} is"),
            needed if needed == names.len() => format!("{others} and {last} are"),
            needed => format!("{needed} of {others} and {last} are"),
        };
        Some(format!("chat works; messages get their numbers when {who} back"))
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn the_outlook_counts_only_on_voters_that_may_return() {
        for (names, needed, who) in [
            ("ben", 1, Some("ben is")),
            ("ben cy", 1, Some("ben or cy is")),
            ("ben cy", 2, Some("ben and cy are")),
            ("ben cy dee", 2, Some("2 of ben, cy and dee are")),
            ("ben removed", 1, Some("ben is")),
            ("ben removed", 2, None),
            ("restarted", 1, None),
            ("diskless", 1, None),
            ("ben diskless", 1, Some("ben is")),
            ("ben diskless", 2, None),
        ] {
            let awaited = Awaited { voters: names.split(' ').map(voter).collect(), needed };
            let expected = who.map(|who| format!("chat works; messages get their numbers when {who} back"));
            assert_eq!(awaited.outlook(), expected);
        }
    }

    fn voter(name: &str) -> AwaitedVoter {
        AwaitedVoter {
            id: PeerId::new(Uuid::nil()),
            name: name.parse().unwrap(),
            is_reachable: false,
            is_removed: name == "removed",
            has_namesake: name == "restarted",
            has_disk: name != "diskless",
        }
    }
}
