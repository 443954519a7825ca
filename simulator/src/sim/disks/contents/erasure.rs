//! Erases retracted messages on a disk. This mirrors `store::erasure`.

use std::sync::Arc;

use chat::Eraser;
use history::Entry;

use super::Contents;

impl Contents {
    pub(super) fn erase(&mut self, mut eraser: Eraser) {
        for entry in self.stored_entries().map(|(_, entry)| entry).chain(self.log.aside.iter()) {
            if let Entry::Line(say) = &*entry {
                eraser.note_annotation(say);
            }
        }
        self.displaced.values().chain(self.pool.values()).for_each(|say| eraser.note_annotation(say));

        let log = &mut self.log;
        let start = log.start.as_ref().map(|snapshot| snapshot.hash).unwrap_or_default();
        log.entries.erase(&eraser, start);
        // The hashes of entries that were set aside before the start of the log are unknown, so those stay.
        if let Some(shared) = log.fork.and_then(|fork| fork.checked_sub(log.base)) {
            log.aside.erase(&eraser, log.entries.hash_after(start, 0..shared));
        }
        for entry in self.archive.values_mut() {
            if let Entry::Line(say) = Arc::make_mut(entry) {
                say.erase(&eraser);
            }
        }
        self.displaced.values_mut().chain(self.pool.values_mut()).for_each(|say| say.erase(&eraser));
    }
}
