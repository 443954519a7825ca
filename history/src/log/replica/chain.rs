//! The running hash along the entries of a message, whether they are decided or not.

use super::Replica;
use super::prefix::Prefix;
use crate::log::entry::{Peer, RunningHash};
use crate::log::piece::Piece;

/// A position in the log with its running hash, which moves on one piece at a time.
pub(crate) struct Chain<'a, P> {
    prefix: &'a mut Prefix<P>,
    index: u64,
    hash: RunningHash,
}

impl<P: Peer> Replica<P> {
    /// Returns the chain after `len` entries, if they are decided or accepted, and the last of them is in memory.
    pub(crate) fn chain_at(&mut self, len: u64) -> Option<Chain<'_, P>> {
        let Self { prefix, acceptor, .. } = self;
        let decided = prefix.decided();
        if len <= decided {
            return Some(Chain { index: len, hash: prefix.hash_at(len)?, prefix });
        }
        if !acceptor.is_aligned() || acceptor.len() < len {
            return None;
        }
        let (index, hash) = prefix.lookahead.latest(len).unwrap_or((decided, prefix.hash()));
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

    /// Forgets the pieces, because they will not enter the log.
    pub(crate) fn abandon(self) {
        self.prefix.lookahead.clear();
    }

    fn decided_hash(&self, piece: &Piece<P>, end: u64) -> Option<RunningHash> {
        let is_same =
            self.prefix.hash_at(self.index)? == self.hash && self.prefix.between(self.index, end).next()? == *piece;
        if is_same { self.prefix.hash_at(end) } else { None }
    }
}
