//! Serves decided entries from memory or from the store, and a snapshot for those that neither has.
//!
//! A peer that has been away asks for the entries after some index, and sends its running hash there. If this log has
//! the same hash, it answers with the next entries. If it has another, it sends only that, and the peer searches for
//! the point at which the two logs part.
//!
//! The log does no I/O. So for entries that have left memory, [`Server::on_fetch`] only requests a read, and
//! [`Server::on_read`] sends the result, after checking that it still holds.

use crate::HistoryId;
use crate::log::clock::Clock;
use crate::log::effects::Effects;
use crate::log::message::dropped;
use crate::log::peers::Peers;
use crate::log::replica::Replica;
use crate::log::{CatchUpBatch, Entries, LogMessage, Peer, Read, RunningHash, Snapshot};

/// This peer as a source of decided entries, while it handles an input.
pub(crate) struct Server<'a, P> {
    pub(crate) has_store: bool,
    pub(crate) clock: Clock,
    pub(crate) peers: &'a mut Peers<P>,
    pub(crate) replica: &'a Replica<P>,
    pub(crate) effects: &'a mut Effects<P>,
}

impl<P: Peer> Server<'_, P> {
    /// Answers a fetch. Entries that are no longer in memory come from the store, if there is one.
    pub(crate) fn on_fetch(&mut self, from: P, history_id: HistoryId<P>, after: u64, hash: RunningHash) {
        let prefix = self.replica.prefix();
        let decided = self.replica.decided();
        if prefix.history_id() != Some(history_id) {
            return dropped("Fetch", from, "it asks for another history");
        }
        if after.max(1) < prefix.config_index() {
            self.show_ballot(from);
        }
        match prefix.hash_at(after.min(decided)) {
            // The peer has another log, or a longer one. It gets a hash of this log, and searches for the common part.
            Some(mine) if mine != hash || after > decided => {
                let at = after.min(decided);
                let entries = Entries::default();
                self.effects.send(
                    from,
                    LogMessage::Learn(CatchUpBatch { history_id, from: at, hash: Some(mine), entries, decided }),
                );
            }
            // Without a hash to compare, the peer would append these entries to its own, or lose those to a snapshot.
            None if self.peers.divergence.has(from) => dropped("Fetch", from, "its log has diverged"),
            None if !self.has_store => self.replica.snapshots().send(from, history_id, self.effects),
            _ => {
                if let Some(after) = self.peers.pacing.handle_fetch(from, after, decided) {
                    self.serve(from, history_id, after);
                }
            }
        }
    }

    /// Sends the entries that the store has read.
    pub(crate) fn on_read(&mut self, read: Read<P>, mut entries: Entries<P>) {
        let Read { to, from, history_id, decided } = read;
        if self.replica.decided_history() != Some(history_id) {
            return;
        }
        // A store that began with a snapshot has no entries before it.
        if entries.is_empty() && from < self.replica.prefix().base() {
            return self.replica.snapshots().send(to, history_id, self.effects);
        }
        // The store's entries after `decided` were only accepted at the time of the request. Voters may have decided
        // others since.
        entries.truncate(decided.saturating_sub(from));
        // The store may still be erasing a record. Its hashes are not known here, so the answer ends before it, and the
        // peer will ask again.
        match self.replica.eraser().and_then(|eraser| entries.first_to_erase(eraser)) {
            Some(0) => return dropped("Fetch", to, "the store has yet to erase the first entry"),
            Some(first) => entries.truncate(first),
            None => {}
        }
        self.send_batch(to, CatchUpBatch { history_id, from, hash: None, entries, decided });
    }

    /// Sends the snapshot at which the stored log begins, so that the peer can fetch every entry that is still kept.
    pub(crate) fn on_trimmed(&mut self, read: Read<P>, start: &Snapshot<P>) {
        let is_current = self.replica.decided_history() == Some(read.history_id)
            && start.lineage.at(start.index) == self.replica.prefix().lineage().at(start.index);
        if is_current && read.from < start.index && start.index <= read.decided {
            start.send(read.to, read.history_id, self.effects);
        } else {
            self.on_read(read, Entries::default());
        }
    }

    /// Invariant 9: a peer hears of the ballot before it learns a configuration. Its last status of this log may be older.
    fn show_ballot(&mut self, to: P) {
        let known = self.peers.statuses().get(to).and_then(|theirs| theirs.seen);
        if let Some(promised) = self.replica.acceptor().promised().filter(|promised| known < Some(*promised)) {
            self.effects.send(to, LogMessage::Nack { promised });
        }
    }

    fn serve(&mut self, to: P, history_id: HistoryId<P>, after: u64) {
        let prefix = self.replica.prefix();
        if prefix.hash_at(after).is_none() {
            let most = self.peers.members().reachable().count().max(16);
            self.effects.read(Read { to, from: after, history_id, decided: prefix.decided() }, most);
        } else if let Some(batch) = prefix.batch(after) {
            self.send_batch(to, batch);
        }
    }

    fn send_batch(&mut self, to: P, mut batch: CatchUpBatch<P>) {
        self.peers.pacing.fit(to, &mut batch, self.clock.now);
        let CatchUpBatch { history_id, decided, .. } = batch;
        let end = batch.from + batch.entries.len();
        self.effects.send(to, LogMessage::Learn(batch));
        if end < decided && self.peers.pacing.begin_reading_ahead(to, end) {
            self.serve(to, history_id, end);
        }
    }
}
