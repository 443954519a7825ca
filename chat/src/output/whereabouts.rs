//! What the other members' answers establish about the shared files that this member lacks.
//!
//! That no member in reach holds a file proves little. If Ana's laptop is closed, the file may be there. And a file
//! that all its holders have deleted under `--file-expiry` is gone, but not lost. So a file counts as *lost* only if
//! everybody who could hold it has answered, nobody holds it, and nobody has let it expire.

use std::collections::{BTreeMap, BTreeSet};

use overlay::PeerId;

use crate::id::FileId;

/// The files that each peer has named in its answer. A peer that has not answered has no entry.
type Answers = BTreeMap<PeerId, BTreeSet<FileId>>;

/// What has become of some files at the other members.
#[derive(Clone, Debug, Default)]
pub struct Whereabouts {
    pub(crate) files: Vec<FileId>,
    /// The other members that could hold them: those in reach, and the absent ones with a data directory.
    pub(crate) possible_holders: BTreeSet<PeerId>,
    pub(crate) held: Answers,
    /// A member of version 0.1.6 never has an entry here, because it does not know the question.
    pub(crate) expired: Answers,
}

impl Whereabouts {
    /// Returns the files that are known to be neither held nor expired at any other member.
    pub fn lost(&self) -> Vec<FileId> {
        // A peer is asked about expiry only after it has said what it holds.
        if self.is_complete(&self.expired) { self.unaccounted() } else { Vec::new() }
    }

    /// Returns the files that no member has reported as held or as expired. Those that have not answered may hold them.
    pub fn unaccounted(&self) -> Vec<FileId> {
        let is_named = |file| self.held.values().chain(self.expired.values()).any(|named| named.contains(file));
        self.files.iter().filter(|file| !is_named(file)).copied().collect()
    }

    /// Returns true if another member has reported a copy of a file.
    pub fn is_held(&self, file: FileId) -> bool {
        !self.holders(file).is_empty()
    }

    /// Returns true if it is known that no other member holds a file.
    pub fn is_nowhere(&self, file: FileId) -> bool {
        self.is_complete(&self.held) && !self.is_held(file)
    }

    /// Counts the files of which only this peer has reported a copy. Returns `None` if it has not answered.
    pub fn count_only_at(&self, holder: PeerId) -> Option<usize> {
        if !self.held.contains_key(&holder) {
            return None;
        }
        Some(self.files.iter().filter(|file| self.holders(**file) == [holder]).count())
    }

    fn is_complete(&self, answers: &Answers) -> bool {
        self.possible_holders.iter().all(|peer| answers.contains_key(peer))
    }

    fn holders(&self, file: FileId) -> Vec<PeerId> {
        self.held.iter().filter(|(_, held)| held.contains(&file)).map(|(peer, _)| *peer).collect()
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    const ANA: PeerId = PeerId::new(Uuid::from_u128(1));
    const BEN: PeerId = PeerId::new(Uuid::from_u128(2));
    const AT_BOTH: FileId = FileId([1; 32]);
    const AT_ANA: FileId = FileId([2; 32]);
    const EXPIRED_AT_BEN: FileId = FileId([3; 32]);
    const LOST: FileId = FileId([4; 32]);

    #[test]
    fn a_file_is_lost_if_it_is_neither_held_nor_expired_anywhere() {
        let found = answered_by_all();
        assert_eq!(found.lost(), [LOST]);
        assert!(found.is_nowhere(LOST) && !found.is_nowhere(AT_ANA));
        assert_eq!([found.count_only_at(ANA), found.count_only_at(BEN)], [Some(1), Some(0)]);
    }

    #[test]
    fn an_absent_member_may_hold_any_file() {
        let mut found = answered_by_all();
        found.held.remove(&ANA);
        found.expired.remove(&ANA);
        assert!(found.lost().is_empty() && !found.is_nowhere(LOST));
        assert_eq!(found.count_only_at(ANA), None);
        assert_eq!(found.unaccounted(), [AT_ANA, LOST]);
    }

    #[test]
    fn any_file_may_have_expired_at_a_member_that_cannot_say_so() {
        let mut found = answered_by_all();
        found.expired.remove(&BEN);
        assert!(found.lost().is_empty() && found.is_nowhere(LOST));
    }

    fn answered_by_all() -> Whereabouts {
        Whereabouts {
            files: vec![AT_BOTH, AT_ANA, EXPIRED_AT_BEN, LOST],
            possible_holders: [ANA, BEN].into(),
            held: [(ANA, [AT_BOTH, AT_ANA].into()), (BEN, [AT_BOTH].into())].into(),
            expired: [(ANA, [].into()), (BEN, [EXPIRED_AT_BEN].into())].into(),
        }
    }
}
