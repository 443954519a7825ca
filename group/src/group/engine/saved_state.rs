//! The saved state of the application, and whether the log on disk continues it without a gap.

use crate::group::context::Context;

#[derive(Clone, Debug, Default)]
pub(crate) struct SavedState {
    /// The last index that the state covers; none if the application has no state machine.
    index: Option<u64>,
    /// True if the disk has all entries after that index.
    is_complete: bool,
    /// The log's count of snapshot installs and resets, which skip indexes.
    installs: u64,
    /// The index to which the last of those skipped.
    install_index: u64,
}

impl SavedState {
    pub(crate) fn handle_saved(&mut self, index: u64, is_complete: bool) {
        (self.index, self.is_complete) = (Some(index), is_complete);
    }

    /// Returns true if the application still needs the entry at this index.
    pub(crate) fn needs(&self, index: u64) -> bool {
        self.index.is_some_and(|saved| saved < index)
    }

    /// Tells the log whether the state can be rebuilt from the disk, or must be restored from a peer.
    pub(super) fn update_log(&mut self, cx: &mut Context) {
        if self.index.is_some() {
            let log = cx.timeline.history().log();
            if self.installs != log.leaps() {
                (self.installs, self.install_index) = (log.leaps(), log.first_in_memory() - 1);
            }
            let is_restoring = self.needs(self.install_index) || !self.is_complete;
            cx.timeline.history_mut().handle_restoring(is_restoring, cx.now.instant);
        }
    }
}
