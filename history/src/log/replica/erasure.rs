//! Erases records in one peer's copy of the log, and keeps their text from coming back.
//!
//! Members learn of a retraction at different times. Suppose that b has erased Ana's message, and that the leader a has
//! not heard of that yet. If a sends its log, b must not write the text to its disk again. So b puts
//! [tombstones](crate::erasure) into all entries on their way in, before it stores them or passes them on.
//!
//! A tombstone has the hash of the record that it replaces, so to Paxos the two are the same value. That makes it safe
//! to erase even the entries that this peer has accepted and does not know to be decided.
//!
//! Nothing here changes what the disk has already. The application erases that, since most of it has left memory.

use std::sync::Arc;

use super::Replica;
use crate::Eraser;
use crate::log::{Entries, Peer};

impl<P: Peer> Replica<P> {
    pub(crate) fn set_eraser(&mut self, eraser: Arc<dyn Eraser>) {
        self.eraser.0 = Some(eraser);
    }

    pub(crate) fn eraser(&self) -> Option<&dyn Eraser> {
        self.eraser.0.as_deref()
    }

    /// Erases the entries in memory.
    pub(crate) fn erase(&mut self, eraser: &dyn Eraser) {
        self.prefix.erase(eraser);
        // A tail that is set aside may begin before the entries in memory. Without its hash it must stay as it is,
        // because the next leader may need exactly these entries.
        if let Some(before) = self.prefix.hash_at(self.acceptor.tail_start()) {
            self.acceptor.erase(eraser, before);
        }
    }

    /// Erases entries that are about to follow the index `after`. That must be the end of the prefix, or an index in a
    /// tail that continues the prefix.
    pub(super) fn erase_incoming(&self, after: u64, entries: &mut Entries<P>) {
        let Some(eraser) = self.eraser() else { return };
        if entries.first_to_erase(eraser).is_some() {
            let before = self.acceptor.tail().hash_after(self.prefix.hash(), 0..after - self.prefix.decided());
            entries.erase(eraser, before);
        }
    }
}
