//! Tracks whether this member could rebuild the application's state from its own disk, and keeps it from voting if not.
//!
//! An application may build a state machine from the log, and save it from time to time. After a restart it loads the
//! saved state, and applies the entries after it. So those entries must stay on the disk, without a gap.
//!
//! Suppose that c has saved its state at index 100, and is away while the others trim their logs up to 500. On its
//! return, c's log installs a snapshot: it skips to 500 without ever getting the entries between. Now c is *restoring*,
//! until it has fetched the state from a peer. If c voted meanwhile, a and c could go on while b falls behind and skips
//! too, which would leave the state on a's disk alone. So c *withholds its disk*: it acknowledges nothing, and takes no
//! seat among the voters.
//!
//! A group can gain the keyspace, the built-in state machine behind locks, at any time, so unlike an application's own
//! state machine it does not begin at the first entry, but at an index called its *origin*.

use crate::group::context::Context;

/// What the engine knows about the application's saved state.
#[derive(Clone, Debug, Default)]
pub(crate) struct SavedState {
    /// The last index that the saved state covers, or `None` if the application has no state machine.
    index: Option<u64>,
    /// True if the disk has all entries after `index`, according to the driver, which does the I/O.
    is_complete: bool,
    /// How often the log had installed a snapshot or begun anew at the last update. Both skip indexes.
    installs: u64,
    /// The index to which the log has last skipped since this member started, or else 0.
    install_index: u64,
    /// True if others in the group have a state machine.
    is_expected: bool,
    is_restoring: bool,
    /// True if this member's state machine is the keyspace.
    has_keyspace: bool,
    /// The index at which the group's keyspace begins, if it has one.
    origin: Option<u64>,
}

impl SavedState {
    pub(super) fn new(has_keyspace: bool) -> Self {
        Self { has_keyspace, ..Self::default() }
    }

    /// Takes the origin of the group's keyspace from the confirmed log.
    pub(crate) fn handle_origin(&mut self, origin: Option<u64>) {
        self.origin = origin;
        self.is_expected |= origin.is_some();
    }

    /// Notes the index up to which the state is saved, and whether the disk has all later entries.
    pub(crate) fn handle_saved(&mut self, index: u64, is_complete: bool) {
        self.index = Some(index);
        self.is_complete = is_complete;
    }

    /// Notes that another member has a state machine. Returns true if that is news.
    pub(crate) fn handle_expected(&mut self) -> bool {
        let is_news = !self.is_expected;
        self.is_expected = true;
        is_news
    }

    /// Returns true while the state must be fetched from a peer, because entries that it needs are missing.
    pub(crate) fn is_restoring(&self) -> bool {
        self.is_restoring
    }

    /// Returns true if the group has a state machine, and this member has none.
    pub(crate) fn is_lacking(&self) -> bool {
        self.is_expected && self.index.is_none()
    }

    /// Returns true if the entry at this index is still needed to rebuild the state.
    pub(crate) fn needs(&self, index: u64) -> bool {
        let is_of_keyspace = self.origin.is_some_and(|origin| origin <= index);
        // A member without a state machine keeps all entries of the group's keyspace, because it cannot save their
        // result.
        let Some(saved) = self.index else { return is_of_keyspace };
        // The keyspace is empty at its origin, so nothing before that matters to it.
        if self.has_keyspace && !is_of_keyspace {
            return false;
        }
        saved < index
    }

    /// Works out whether the state must be restored from a peer, and tells the log whether to withhold this member's
    /// disk.
    pub(super) fn update_log(&mut self, is_observer: bool, cx: &mut Context) {
        let log = cx.timeline.history().log();
        if self.index.is_some() {
            // Only a skip since this member's start counts as a gap. After a restart, the log in memory also begins at
            // a snapshot, but that is no reason to withhold votes.
            if self.installs != log.snapshot_installs() {
                self.installs = log.snapshot_installs();
                self.install_index = log.first_in_memory() - 1;
            }
            // The state cannot be rebuilt if the log has skipped an entry that it needs, or if the disk lacks one.
            self.is_restoring = self.needs(self.install_index) || !self.is_complete;
        }
        // A member that lacks the group's state machine could never pass the state on, so it takes no seat. It keeps
        // one that it already has.
        let is_stateless_spare = self.is_lacking() && !log.voters().contains(&log.me());
        // An observer, such as a laptop, keeps the log but is meant never to vote, so it must get no seat either. It
        // withholds its disk because leaders of every version understand that, whereas an older one would not apply a
        // new rule (decision 30).
        let withholds_disk = self.is_restoring || is_stateless_spare || is_observer;
        cx.timeline.history_mut().handle_restoring(withholds_disk, cx.now.instant);
    }
}
