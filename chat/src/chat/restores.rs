//! The marks that a restore leaves on accounts and hooks, which may have been removed in the history that it loses.

use std::time::Instant;

use group::Timestamp;

use super::Chat;
use crate::fact::{Later, LaterFact};
use crate::record::Record;

impl Chat {
    /// Returns the record that tells all members of a restore, and of the time of its backup.
    #[doc(hidden)]
    pub fn record_of_restore_point(time: Timestamp) -> Record {
        LaterFact::new(&Later::RestoredTo(time)).record(true)
    }

    /// Returns the records that a restore adds to those of its backup. They mark every hook as restored.
    pub fn records_of_restore(&self) -> Vec<Record> {
        self.hook_marks().map(|mark| LaterFact::new(&mark).record(true)).collect()
    }

    /// Prepares the marks for what a member has on its disk at the start. A backup's accounts get theirs at once.
    pub(super) fn prepare_restore_marks(&mut self, is_backup: bool, now: Instant) {
        let accounts = self.guests().accounts.iter();
        self.restore_marks = accounts.map(|account| Later::AccountRestored(account.person())).collect();
        if is_backup {
            self.publish_restore_marks(now);
        } else {
            let hooks: Vec<_> = self.hook_marks().collect();
            self.restore_marks.extend(hooks);
        }
    }

    pub(super) fn publish_restore_marks(&mut self, now: Instant) {
        for mark in std::mem::take(&mut self.restore_marks) {
            self.publish_later(&mark, now);
        }
    }

    fn hook_marks(&self) -> impl Iterator<Item = Later> {
        let hooks = self.facts.hooks();
        hooks.ids().map(|id| Later::HookRestored(id, hooks.latest_restore(id).saturating_add(1)))
    }
}
