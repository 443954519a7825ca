//! Fixed quorum, for one history: its latest state is on a majority of the disks that confirmed it.

use std::collections::BTreeMap;
use std::sync::Arc;

use history::Entry;
use overlay::PeerId;

use super::Verdict;

/// The last entry that any member has confirmed in one history.
#[derive(Debug, Default)]
pub(super) struct Floor {
    pub(super) index: u64,
    /// The entry, unless the history has lost a majority of its disks.
    entry: Option<Arc<Entry<PeerId>>>,
    /// The number of voters that confirmed it.
    deciders: usize,
    /// The number of voters after it.
    pub(super) voters: Option<usize>,
    /// The last index that each disk had stored before it dropped entries. Its votes up to there may still be on their way.
    dropped: BTreeMap<PeerId, u64>,
}

impl Floor {
    pub(super) fn note_confirmed(&mut self, index: u64, entry: Arc<Entry<PeerId>>, voters: usize) {
        if self.index < index {
            // The previous voters confirm a configuration.
            let before = self.voters.replace(voters).filter(|_| matches!(*entry, Entry::Config(_)));
            self.deciders = before.unwrap_or(voters);
            self.index = index;
            self.entry = Some(entry);
        }
    }

    pub(super) fn note_disaster(&mut self) {
        self.index = u64::MAX;
        self.entry = None;
    }

    /// Notes that a disk with a log of this length was reverted, or has left for another history.
    pub(super) fn note_dropped(&mut self, id: PeerId, len: u64) {
        let known = self.dropped.entry(id).or_default();
        *known = len.max(*known);
    }

    pub(super) fn is_lost(&self) -> bool {
        self.index == u64::MAX
    }

    pub(super) fn latest(&self) -> Option<(u64, &Entry<PeerId>)> {
        self.entry.as_deref().map(|entry| (self.index, entry))
    }

    /// Checks the number of disks that give the latest state.
    pub(super) fn check(&self, disks: usize) -> Verdict {
        let excused = self.dropped.values().filter(|len| self.index <= **len).count();
        if 2 * (disks + excused) <= self.deciders {
            return Err(format!("fixed quorum: the latest state is on {disks} disks of {}", self.deciders));
        }
        Ok(())
    }
}
