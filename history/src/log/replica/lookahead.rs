//! A cache of the running hashes of undecided entries, so that no entry is hashed twice.
//!
//! The log is a hash chain, and computes the running hash for each entry that it decides. But a member often needs that
//! hash earlier: when the leader proposes Ana's message, it sends the hash in place of the text, and each follower
//! checks its own copy against that. Hashing is a large part of a busy member's work, so the result waits here until
//! the entry is decided.
//!
//! An undecided entry can still be replaced, and a wrong hash in the log would make this member seem to have diverged
//! from the others. So the log takes a cached hash only for the very entries and preceding hash that it came from.

use std::collections::BTreeMap;

use super::checkpoint::Checkpoint;
use crate::log::entry::{Peer, RunningHash};
use crate::log::piece::Piece;

/// The hashes that were computed for pieces which are not decided yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Lookahead<P> {
    /// The links, by the index of each piece's last entry.
    links: BTreeMap<u64, Link<P>>,
}

/// A piece, with the running hashes before and after it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Link<P> {
    before: RunningHash,
    piece: Piece<P>,
    after: RunningHash,
}

impl<P: Peer> Lookahead<P> {
    pub(super) fn new() -> Self {
        Self { links: BTreeMap::new() }
    }

    /// Returns the hash after an undecided piece that follows the hash `before` and ends at the index `end`, and
    /// remembers it.
    pub(super) fn hash(&mut self, before: RunningHash, piece: &Piece<P>, end: u64) -> RunningHash {
        if let Some(after) = self.get(before, piece, end) {
            return after;
        }
        let after = piece.hash_after(before);
        self.links.insert(end, Link { before, piece: piece.clone(), after });
        after
    }

    /// Returns the hash after a piece that is being decided, and forgets the links up to its end.
    pub(super) fn take(&mut self, before: RunningHash, piece: &Piece<P>, end: u64) -> RunningHash {
        let Some(after) = self.get(before, piece, end) else {
            // The cache did not expect this piece, so its later links may continue other entries.
            self.clear();
            return piece.hash_after(before);
        };
        while let Some(first) = self.links.first_entry()
            && *first.key() <= end
        {
            first.remove();
        }
        after
    }

    /// Returns the last cached hash at or before the index `len`.
    pub(super) fn latest(&self, len: u64) -> Option<Checkpoint> {
        let (end, link) = self.links.range(..=len).next_back()?;
        Some(Checkpoint { index: *end, hash: link.after })
    }

    pub(super) fn clear(&mut self) {
        self.links.clear();
    }

    /// Returns the cached hash at `end`, if it was computed from exactly this piece and this preceding hash.
    fn get(&self, before: RunningHash, piece: &Piece<P>, end: u64) -> Option<RunningHash> {
        let link = self.links.get(&end)?;
        if link.before == before && link.piece == *piece { Some(link.after) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::Entry;

    #[test]
    fn a_hash_is_never_taken_for_other_entries_or_another_past() {
        let [expected, other] = [1, 2].map(|tag| Piece::<u8>::from(Entry::Note { tag, body: Bytes::new() }));
        let start = RunningHash::default();
        for (before, decided) in [(start, &expected), (start, &other), (other.hash_after(start), &expected)] {
            let mut lookahead = Lookahead::new();
            lookahead.hash(start, &expected, 1);
            assert_eq!(lookahead.take(before, decided, 1), decided.hash_after(before));
            assert_eq!(lookahead.latest(1), None);
        }
    }
}
