//! Running hashes that were needed before their entries were decided, so that deciding them hashes nothing again.
//!
//! This is only a cache. The log takes a result only for the very entries and preceding hash that it came from.

use std::collections::BTreeMap;

use crate::log::entry::{Peer, RunningHash};
use crate::log::piece::Piece;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Lookahead<P> {
    /// By the index of each piece's last entry.
    links: BTreeMap<u64, Link<P>>,
}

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

    /// Returns the hash after a piece that ends at `end`, and remembers it.
    pub(super) fn hash(&mut self, before: RunningHash, piece: &Piece<P>, end: u64) -> RunningHash {
        self.get(before, piece, end).unwrap_or_else(|| {
            let after = piece.hash_after(before);
            self.links.insert(end, Link { before, piece: piece.clone(), after });
            after
        })
    }

    /// Returns the same hash for a piece that is being decided, and forgets it.
    pub(super) fn take(&mut self, before: RunningHash, piece: &Piece<P>, end: u64) -> RunningHash {
        let Some(after) = self.get(before, piece, end) else {
            // The later links continue some other entries.
            self.clear();
            return piece.hash_after(before);
        };
        while let Some(first) = self.links.first_entry().filter(|first| *first.key() <= end) {
            first.remove();
        }
        after
    }

    /// Returns the last index up to `len` that has a hash, and that hash.
    pub(super) fn latest(&self, len: u64) -> Option<(u64, RunningHash)> {
        self.links.range(..=len).next_back().map(|(end, link)| (*end, link.after))
    }

    pub(super) fn clear(&mut self) {
        self.links.clear();
    }

    fn get(&self, before: RunningHash, piece: &Piece<P>, end: u64) -> Option<RunningHash> {
        self.links.get(&end).filter(|link| link.before == before && link.piece == *piece).map(|link| link.after)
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
