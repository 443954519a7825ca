//! Stored messages that follow a gap in their session.
//!
//! A newcomer's pool starts from a peer's baseline, which it does not store. After a restart its log may still lack the
//! messages before its stored ones, and the pool takes a session only in order. This disk may have their only copy, so
//! they wait without a deadline, unlike [early](crate::early) ones. The pool that stored them has bounded their size.

use std::collections::{BTreeMap, VecDeque};
use std::time::Instant;

use crate::placeholder::WriteFilter;
use crate::{Batch, Eraser, Message, Peer, Pool, Session};

#[derive(Clone, Debug, Default)]
pub(crate) struct Stranded(BTreeMap<Session, VecDeque<Batch>>);

impl Stranded {
    /// Keeps the messages that the pool cannot take yet. Those of a session come in order.
    pub(crate) fn among<P: Peer>(batches: Vec<Batch>, pool: &Pool<P>) -> Self {
        let mut stranded = Self::default();
        for records in batches.into_iter().filter(|records| pool.next(records.session()) < records.numbers().start) {
            stranded.0.entry(records.session()).or_default().push_back(records);
        }
        stranded
    }

    /// Erases the waiting messages.
    pub(crate) fn erase(&mut self, eraser: &dyn Eraser) {
        for batches in self.0.values_mut() {
            *batches = batches.iter().flat_map(|records| records.without_erased(eraser)).collect();
        }
    }

    /// Gives the pool of the peer `me` the chat whose turn has come. Writes are left out, because the member may have
    /// changed to another history since its start.
    pub(crate) fn release<P: Peer>(&mut self, me: P, pool: &mut Pool<P>, filter: WriteFilter, now: Instant) {
        self.0.retain(|session, batches| {
            while batches.front().is_some_and(|first| first.numbers().start <= pool.next(*session)) {
                let new = batches.pop_front().and_then(|first| first.numbered(pool.next(*session)..u64::MAX));
                if let Some(chat) = new.filter(|records| !filter.has_writes(records)) {
                    pool.handle_message(me, Message::Records(chat), now);
                }
            }
            !batches.is_empty()
        });
    }
}
