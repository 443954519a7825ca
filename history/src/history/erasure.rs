//! Erases records wherever a history keeps them, confirmed or not.
//!
//! Ana pastes a password while there is no quorum, and retracts it at once. Her record has no index yet, and so no
//! running hashes. Its [tombstone](crate::erasure) goes without them, and is then confirmed like any other record. So
//! her session has no hole, and whoever waits for the confirmation gets it.
//!
//! The leader may not have heard of the retraction, and propose the original. Each log then erases that entry for
//! itself. The two never compete for an index, because only what the leader proposes counts.

use std::sync::Arc;
use std::time::Instant;

use super::History;
use crate::log::Peer;
use crate::{Batch, Eraser, Offer};

impl<P: Peer> History<P> {
    /// Erases the `news` among the records in memory, and from now on `all` of them in the records that arrive.
    pub fn erase(&mut self, news: &dyn Eraser, all: Arc<dyn Eraser>, now: Instant) {
        self.log.erase(news, all);
        self.pool.erase(news);
        self.early.erase(news);
        self.stranded.erase(news);
        self.pump(now);
    }

    /// Returns unconfirmed records with tombstones in place of those that must be erased.
    pub fn erase_unconfirmed(&self, records: Batch) -> impl Iterator<Item = Batch> + use<P> {
        // Nearly all batches stay as they are, and then nothing is allocated.
        let erased = self.erased(&records);
        let same = if erased.is_none() { Some(records) } else { None };
        erased.into_iter().flatten().chain(same)
    }

    /// Does the same for the offers of a salvage, which may have been read from the disk before it was erased.
    pub fn erase_offers(&self, offers: Vec<Offer>) -> Vec<Offer> {
        let mut erased = Vec::new();
        for offer in offers {
            match offer {
                Offer::Records(records) => erased.extend(self.erase_unconfirmed(records).map(Offer::Records)),
                Offer::Withheld(..) => erased.push(offer),
            }
        }
        erased
    }

    /// Returns `None` if no record must be erased.
    pub(super) fn erased(&self, records: &Batch) -> Option<Vec<Batch>> {
        records.erased(self.log.eraser()?, || None)
    }
}
