//! The pages with which one disk fills the gaps of another. This mirrors `store::archive`.

use std::ops::Range;
use std::sync::Arc;

use chat::{ArchivePage, PageDraft};
use history::{Entry, Index, LogRecord};

use super::Contents;

/// The most indexes in one page: few, so that faults can strike in the middle of a backfill.
const PAGE_INDEXES: u64 = 8;

impl Contents {
    /// Returns the newest page within some indexes, unless the disk lacks the last of them.
    pub(super) fn read_page(&self, wanted: Range<u64>) -> Option<ArchivePage> {
        let mut lacking = self.gaps.clone();
        lacking.insert(self.log.len() + 1..u64::MAX);
        let start = wanted.start.max(wanted.end.saturating_sub(PAGE_INDEXES));
        let mut draft = PageDraft::begin(start..wanted.end, &lacking)?;

        let mut lines: Vec<(Index, LogRecord)> = Vec::new();
        for (index, entry) in self.stored_entries() {
            if let Entry::Record(record) = &*entry {
                lines.push((Index::new(index)?, record.clone()));
            }
        }
        for (index, record) in lines.iter().rev() {
            if draft.indexes().contains(&index.number()) && !draft.add(*index, record) {
                break;
            }
        }
        Some(draft.finish_among(lines.iter().map(|(_, record)| (record.id, &record.body[..]))))
    }

    /// Stores those lines of a page that lie in the gaps.
    pub(super) fn fill(&mut self, page: &ArchivePage) {
        for (index, record) in page.lines() {
            if self.gaps.contains(index.number()) {
                self.archive.insert(index.number(), Arc::new(Entry::Record(record.clone())));
                self.displaced.remove(&(record.lamport, record.id.session));
            }
        }
        self.gaps.remove(page.indexes());
        self.cuts += u64::from(!page.lines().is_empty());
    }
}
