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
    /// True if others in the group have a state machine.
    is_expected: bool,
    is_restoring: bool,
    has_keyspace: bool,
    /// The index at which the group's keyspace begins, if it has one.
    origin: Option<u64>,
}

impl SavedState {
    pub(super) fn new(has_keyspace: bool) -> Self {
        Self { has_keyspace, ..Self::default() }
    }

    pub(crate) fn handle_origin(&mut self, origin: Option<u64>) {
        self.origin = origin;
        self.is_expected |= origin.is_some();
    }

    pub(crate) fn handle_saved(&mut self, index: u64, is_complete: bool) {
        (self.index, self.is_complete) = (Some(index), is_complete);
    }

    /// Returns true the first time.
    pub(crate) fn handle_expected(&mut self) -> bool {
        !std::mem::replace(&mut self.is_expected, true)
    }

    /// Returns true while the state waits for a peer's snapshot.
    pub(crate) fn is_restoring(&self) -> bool {
        self.is_restoring
    }

    /// Returns true if the group has a state machine, and this member has none.
    pub(crate) fn is_lacking(&self) -> bool {
        self.is_expected && self.index.is_none()
    }

    /// Returns true if the application still needs the entry at this index. A member without the group's keyspace
    /// keeps all its entries, because it cannot save their result.
    pub(crate) fn needs(&self, index: u64) -> bool {
        let is_of_keyspace = self.origin.is_some_and(|origin| origin <= index);
        self.index.map_or(is_of_keyspace, |saved| saved < index && (is_of_keyspace || !self.has_keyspace))
    }

    /// Tells the log whether the state can be rebuilt from the disk, or must be restored from a peer. A member that
    /// lacks the group's state machine could never pass the state on, so it takes no seat, although it keeps one that it has.
    /// An observer withholds its disk in the same way, which leaders of every version understand.
    pub(super) fn update_log(&mut self, is_observer: bool, cx: &mut Context) {
        let log = cx.timeline.history().log();
        if self.index.is_some() {
            if self.installs != log.leaps() {
                (self.installs, self.install_index) = (log.leaps(), log.first_in_memory() - 1);
            }
            self.is_restoring = self.needs(self.install_index) || !self.is_complete;
        }
        let is_stateless_spare = self.is_lacking() && !log.voters().contains(&log.me());
        let withholds_disk = self.is_restoring || is_stateless_spare || is_observer;
        cx.timeline.history_mut().handle_restoring(withholds_disk, cx.now.instant);
    }
}
