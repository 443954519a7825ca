//! Backups, restores and replacement hosts, with which an operator begins another history.

use std::collections::BTreeSet;

use group::Timestamp;
use history::HistoryId;
use overlay::PeerId;
use uuid::Uuid;

use super::World;
use crate::sim::disks::Contents;
use crate::sim::ids::HostId;
use crate::sim::mutations::Mutation;

/// The file that `folkmoot backup` writes.
#[derive(Clone, Debug)]
pub struct Backup {
    taken_at: Timestamp,
    contents: Contents,
}

impl World {
    /// Makes a host list these addresses instead of the founders'.
    pub fn set_list(&mut self, host: HostId, list: &[HostId]) {
        self.processes.set_list(host, list.to_vec());
    }

    /// Backs up a host's disk, unless it lacks the history or the state.
    pub fn back_up(&mut self, host: HostId) -> Option<Backup> {
        let (id, _) = self.processes.last_identity(host)?;
        let mut contents = self.disks.contents(id)?.backup()?;
        if let Some(group) = self.group(host) {
            contents.save_metadata(group);
        }
        self.check_backup(id, &contents);
        self.log(format_args!("{host} is backed up to #{}", contents.log.decided));
        Some(Backup { taken_at: self.scheduler.skewed(0).wall, contents })
    }

    /// Stops whatever runs on a host, and replaces its disk by a backup. [`serve`](Self::serve) starts the new member.
    pub fn restore(&mut self, host: HostId, backup: &Backup) {
        self.crash(host);
        self.log(format_args!("{host} is restored to #{}", backup.contents.log.decided));
        let mut contents = backup.contents.clone();
        if !self.mutations.has(&Mutation::KeptInitialConfig) {
            let hash = contents.last_hash();
            match &mut contents.initial_config {
                Some(initial_config) => *initial_config = initial_config.restored(backup.taken_at, hash),
                None => {
                    contents.origin =
                        Some(contents.origin.unwrap_or_default().restored(self.scheduler.skewed(0).wall, hash))
                }
            }
        }
        let id = PeerId::new(Uuid::from_u128(self.scheduler.random()));
        self.observer.invariants_mut().restores.note_restored(id, backup.taken_at, self.disks.in_groups());
        self.disks.insert(id, contents);
        self.processes.install(host, id);
    }

    /// Returns the history of the entries that a process has confirmed.
    pub fn history(&self, host: HostId) -> Option<HistoryId<PeerId>> {
        self.group(host)?.history().log().history_id()
    }

    /// Fails unless the history of these members has all chat that any of them ever confirmed. They must be at rest.
    /// Nothing is checked if `--keep` has deleted entries.
    pub fn must_have_merged_chat(&self, hosts: &[HostId]) {
        if self.invariants().services.trims > 0 {
            return;
        }
        let members = || hosts.iter().filter_map(|host| self.group(*host)).map(|group| group.me().id);
        let lines: BTreeSet<_> =
            members().filter_map(|id| self.disks.contents(id)).flat_map(Contents::logged_lines).collect();
        self.check(members().try_for_each(|id| self.invariants().merged_chat.check_at_rest(id, &lines)));
    }
}
