//! Erases retracted messages on a disk. This mirrors `store::erasure`.

use std::sync::Arc;

use chat::Eraser;
use history::Entry;

use super::Contents;

impl Contents {
    pub(super) fn erase(&mut self, mut eraser: Eraser) {
        for entry in self.stored_entries().map(|(_, entry)| entry).chain(self.log.divergent_suffix.iter()) {
            if let Entry::Record(record) = &*entry {
                eraser.note_annotation(record);
            }
        }
        self.displaced.values().chain(self.pool.values()).for_each(|record| eraser.note_annotation(record));

        let log = &mut self.log;
        let start = log.start.as_ref().map(|snapshot| snapshot.hash).unwrap_or_default();
        log.entries.erase(&eraser, start);
        // The hashes of entries that were set aside before the start of the log are unknown, so those stay.
        if let Some(shared) = log.fork.and_then(|fork| fork.checked_sub(log.base)) {
            log.divergent_suffix.erase(&eraser, log.entries.hash_after(start, 0..shared));
        }
        for entry in self.archive.values_mut() {
            if let Entry::Record(record) = Arc::make_mut(entry) {
                record.erase(&eraser);
            }
        }
        self.displaced.values_mut().chain(self.pool.values_mut()).for_each(|record| record.erase(&eraser));
    }
}
