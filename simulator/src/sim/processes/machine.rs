//! The presence files of a world whose hosts are ports of one machine.

use member::healing::{self, Found, PresenceFile};
use overlay::{Address, PeerId};

use super::{Process, Processes};

/// The runtime directory. Each running process holds its own file, so only those of ended members are here.
#[derive(Debug, Default)]
pub(super) struct Machine {
    pub(super) unlocked_files: Vec<PresenceFile>,
}

impl Processes {
    /// Puts all hosts on one machine, where new processes keep presence files.
    pub(crate) fn share_machine(&mut self) {
        self.machine = Some(Machine::default());
    }

    /// Deletes all presence files. A running process writes its own again only when that changes.
    pub(crate) fn delete_presence_files(&mut self) {
        self.share_machine();
        for process in self.iter_mut() {
            process.presence = None;
        }
    }

    /// Returns the presence files, except that of a process which is being driven.
    pub(crate) fn presence_files(&self) -> Vec<Found> {
        let mut found = Vec::new();
        for file in self.machine.iter().flat_map(|machine| &machine.unlocked_files) {
            found.push(Found { file: file.clone(), is_running: false });
        }
        found.extend(self.iter().filter_map(Process::locked_file));
        found
    }

    /// Does with the files what a starting member does. Returns the members to dial if its seeds fail.
    pub(super) fn arrive(&mut self, own: &mut PresenceFile, seeds: &[Address]) -> Vec<(PeerId, Address)> {
        let found = self.presence_files();
        let fallbacks = healing::fallbacks(own, seeds, &found);
        own.resume(&found);
        let unneeded: Vec<_> = healing::unneeded(&found).into_iter().map(|position| found[position].file.id).collect();
        if let Some(machine) = &mut self.machine {
            machine.unlocked_files.retain(|file| file.id != own.id && !unneeded.contains(&file.id));
        }
        fallbacks
    }
}

impl Process {
    pub(crate) fn locked_file(&self) -> Option<Found> {
        Some(Found { file: self.presence.clone()?, is_running: true })
    }
}
