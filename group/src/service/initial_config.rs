//! The identity of a group with a fixed number of voters.
//!
//! Two such groups must never mix, even if they share their addresses and the secret that lets members in. So each is
//! identified by its *initial configuration*, the ids of its founders, and members deal only with peers that show the
//! same one. A founder first stores the initial configuration as its bootstrap vote. It is *sealed* once all founders
//! have done so (`bootstrap.rs` has that protocol).
//!
//! Suppose that Ana restores a backup of hosts a, b and c on three spare machines, as a drill. If the copy kept that
//! identity, it would pass for the original, and could replace the history in production. So a restore derives a new
//! initial configuration from the backup. The new one also shows where it comes from ([`Relation`]), so that a new
//! member can prefer a restored group to the remains of its original, and an operator can be told which group is which.

use std::fmt;
use std::str::FromStr;

use history::{MAX_VOTERS, RunningHash, sha256};
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use thiserror::Error;
use uuid::Uuid;

use crate::timestamp::Timestamp;

/// The byte that marks the founders of a restored group. It stands where a UUID has its version, and no member's id has
/// that version.
const RESTORED: u8 = 0xf0;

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
        if count % 2 == 1 && count <= MAX_VOTERS { Ok(Self(count)) } else { Err(VoterCountError) }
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
///
/// A group that was restored from a backup has made-up founders, which tell it from the original.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct InitialConfig {
    pub(crate) founders: Vec<PeerId>,
    pub(crate) is_sealed: bool,
}

impl InitialConfig {
    /// Returns the founders in the order of their ids.
    pub fn founders(&self) -> &[PeerId] {
        &self.founders
    }

    /// Returns true if all founders are known to have stored the initial configuration, so that the group exists.
    pub fn is_sealed(&self) -> bool {
        self.is_sealed
    }

    /// Returns the initial configuration of the group that a restore founds. `hash` is the running hash at the backup's
    /// last entry. It covers all entries up to there.
    ///
    /// Once a log exists, founders matter only by their number and by equality, so their ids are free to say where the
    /// group comes from. Hosts that restore the same backup must agree on them, whichever release they run.
    ///
    /// ```text
    /// | root (3 bytes) | parent (3) | 0xf0 | digest of the backup (8) | seat (1) |
    /// ```
    #[must_use]
    pub fn restored(&self, taken_at: Timestamp, hash: RunningHash) -> Self {
        // Nothing random goes in, so hosts that each restore the same backup form one group. Other backups give others.
        let digest = sha256(&[&self.founder_bytes(), &taken_at.as_millis().to_be_bytes(), hash.bytes()]);
        let mut id = [0; 16];
        id[..3].copy_from_slice(&self.root());
        id[3..6].copy_from_slice(&self.fingerprint());
        id[6] = RESTORED;
        id[7..15].copy_from_slice(&digest[..8]);
        // The last byte counts the founders from 0, which keeps their ids distinct and in order.
        let ids = (u128::from_be_bytes(id)..).map(|id| PeerId::new(Uuid::from_u128(id)));
        Self { founders: ids.take(self.founders.len()).collect(), is_sealed: true }
    }

    /// Returns true if a restore has founded this group.
    pub(crate) fn is_restored(&self) -> bool {
        self.ancestors().is_some()
    }

    /// Returns what the group of another initial configuration is to this one. The result means nothing if the two are
    /// equal.
    pub(crate) fn relation_of(&self, other: &Self) -> Relation {
        if self.descends_from(other) {
            Relation::Original
        } else if other.descends_from(self) {
            Relation::Restored
        } else if self.root() == other.root() {
            Relation::OtherRestore
        } else {
            Relation::Unrelated
        }
    }

    /// Returns true if a peer's initial configuration is well formed. Its ids must be in order, because initial
    /// configurations are compared as lists.
    pub(crate) fn is_sound(&self) -> bool {
        VoterCount::try_from(self.founders.len()).is_ok() && self.founders.is_sorted_by(|a, b| a < b)
    }

    /// Returns true if this group is known to come from the other one. The ids have room only for the first and the
    /// last ancestor, so those in between are not recognised.
    fn descends_from(&self, other: &Self) -> bool {
        self.ancestors().is_some_and(|known| [known.root, known.parent].contains(&other.fingerprint()))
    }

    /// Returns the fingerprint of the group with which this chain of restores began, which may be this one.
    fn root(&self) -> Fingerprint {
        self.ancestors().map_or_else(|| self.fingerprint(), |known| known.root)
    }

    /// Reads the ancestors from the first founder's id, if a restore has made that up.
    fn ancestors(&self) -> Option<Ancestors> {
        let id = self.founders.first()?.uuid().into_bytes();
        let ancestors = Ancestors { root: [id[0], id[1], id[2]], parent: [id[3], id[4], id[5]] };
        // `restored` sets the mark, and gives the first founder the number 0 in the last byte.
        if id[6] == RESTORED && id[15] == 0 { Some(ancestors) } else { None }
    }

    fn fingerprint(&self) -> Fingerprint {
        let digest = sha256(&[&self.founder_bytes()]);
        [digest[0], digest[1], digest[2]]
    }

    fn founder_bytes(&self) -> Vec<u8> {
        self.founders.iter().flat_map(|founder| founder.uuid().into_bytes()).collect()
    }
}

/// What another group is to this one. It is kept out in every case.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Relation {
    /// This group was restored from a backup of that one.
    Original,
    /// That group was restored from a backup of this one, for good or as a drill.
    Restored,
    /// Different restores have founded the two, from backups that go back to one group.
    OtherRestore,
    /// It was founded separately.
    Unrelated,
}

impl fmt::Display for Relation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Original => "the group from before the restore",
            Self::Restored => "a group that was restored from a backup of this one",
            Self::OtherRestore => "a group that another restore has founded",
            Self::Unrelated => "a group with another history",
        })
    }
}

/// A digest of an initial configuration, short enough for two to fit into a founder's id. Whether two members share a
/// group is decided by their whole initial configurations.
type Fingerprint = [u8; 3];

/// The groups that a restored one comes from.
struct Ancestors {
    /// The first of its chain, which no restore founded.
    root: Fingerprint,
    /// The one whose backup it was restored from.
    parent: Fingerprint,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_release_derives_the_same_founders_and_they_show_their_descent() {
        assert_eq!(
            restore(&founded(1), 1000).founders[2].uuid().simple().to_string(),
            "0b64f40b64f4f0a2b9d1f0651e71e002"
        );
        let first = restore(&founded(1), 1000);
        let second = restore(&first, 2000);
        assert!(second.is_sound());
        assert_eq!(second.relation_of(&first), Relation::Original);
        assert_eq!(founded(1).relation_of(&second), Relation::Restored);
        assert_eq!(first.relation_of(&restore(&founded(1), 2000)), Relation::OtherRestore);
        assert_eq!(first.relation_of(&founded(4)), Relation::Unrelated);
    }

    fn founded(first: u128) -> InitialConfig {
        InitialConfig {
            founders: (first..first + 3).map(|id| PeerId::new(Uuid::from_u128(id))).collect(),
            is_sealed: true,
        }
    }

    fn restore(initial_config: &InitialConfig, millis: u64) -> InitialConfig {
        initial_config.restored(Timestamp::from_millis(millis), RunningHash::default())
    }
}
