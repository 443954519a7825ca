//! Computes the running hash along the entries of a message, whether they are decided or not.
//!
//! Ana's member sends her text to everybody, so the leader need not send it again as an entry of the log. It only names
//! the text, and each follower fills it in from its own copy. To prove that this copy is the right one, the name
//! includes the log's running hash after that entry, which covers the entry and all before it.
//!
//! The log needs the same hash when it decides the entry, and hashing is a large part of a busy member's work. So a
//! [`Chain`] never hashes what is known. It looks up the hashes of decided entries in the log's prefix. For undecided
//! ones it leaves its results in the lookahead cache, from which the prefix takes them later.

use super::Replica;
use super::checkpoint::Checkpoint;
use super::prefix::Prefix;
use crate::log::entry::{Peer, RunningHash};
use crate::log::piece::Piece;

/// A position in the log with its running hash. It moves on by one [`Piece`] at a time.
pub(crate) struct Chain<'a, P> {
    prefix: &'a mut Prefix<P>,
    index: u64,
    hash: RunningHash,
}

impl<P: Peer> Replica<P> {
    /// Returns a chain that stands after the first `len` entries, or `None` if this peer cannot know the hash there.
    pub(crate) fn chain_at(&mut self, len: u64) -> Option<Chain<'_, P>> {
        let Self { prefix, acceptor, .. } = self;
        let decided = prefix.decided();
        if len <= decided {
            let hash = prefix.hash_at(len)?;
            return Some(Chain { prefix, index: len, hash });
        }
        // Beyond the prefix, the hash comes from the undecided entries that this peer has accepted. They must reach far
        // enough, and continue the prefix. They do not if this peer has learnt other decided entries in their place.
        if !acceptor.is_aligned() || acceptor.len() < len {
            return None;
        }
        // Starting at the last cached hash avoids going through all undecided entries for each message. The replica
        // empties the cache when a leader replaces the tail.
        let prefix_end = Checkpoint { index: decided, hash: prefix.hash() };
        let Checkpoint { index, hash } = prefix.lookahead.latest(len).unwrap_or(prefix_end);
        let mut chain = Chain { prefix, index, hash };
        for piece in acceptor.tail().range(index - decided..len - decided) {
            chain.push(&piece);
        }
        Some(chain)
    }
}

impl<P: Peer> Chain<'_, P> {
    /// Moves past a piece, and returns the hash after it.
    pub(crate) fn push(&mut self, piece: &Piece<P>) -> RunningHash {
        let end = self.index + piece.count();
        self.hash = if self.prefix.decided() < end {
            self.prefix.lookahead.hash(self.hash, piece, end)
        } else {
            self.decided_hash(piece, end).unwrap_or_else(|| piece.hash_after(self.hash))
        };
        self.index = end;
        self.hash
    }

    /// Empties the cache, because the pieces will not enter the log. The next chain would otherwise start from their
    /// hashes.
    pub(crate) fn abandon(self) {
        self.prefix.lookahead.clear();
    }

    /// Returns the hash that the prefix has at `end`, if the piece and all entries before it are the ones decided here.
    fn decided_hash(&self, piece: &Piece<P>, end: u64) -> Option<RunningHash> {
        // A message may have other entries at these indexes, and its hash must then differ from that of the prefix.
        if self.prefix.hash_at(self.index)? != self.hash {
            return None;
        }
        let decided_piece = self.prefix.between(self.index, end).next()?;
        if decided_piece == *piece { self.prefix.hash_at(end) } else { None }
    }
}
