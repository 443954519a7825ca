//! A world on one machine, whose members keep presence files.

use overlay::Incarnation;

use super::World;
use crate::sim::ids::HostId;
use crate::sim::plan::Start;

impl World {
    /// Makes all hosts ports of one machine. No process may have been started yet.
    pub fn share_machine(&mut self) {
        self.processes.share_machine();
        self.network.routes_mut().is_loopback = true;
    }

    /// Deletes the runtime directory with all presence files.
    pub fn delete_presence_files(&mut self) {
        self.log(format_args!("the presence files are deleted"));
        self.processes.delete_presence_files();
    }

    /// Returns true if a process misses a voter that has no presence file.
    pub fn lacks_presence_file(&self, host: HostId) -> bool {
        let found = self.processes.presence_files();
        let missing = self.group(host).map(|group| group.voter_view().awaited().voters).unwrap_or_default();
        missing.iter().any(|voter| found.iter().all(|it| it.file.id != voter.id))
    }

    /// Repeats a command line. A member with a disk comes back as itself, and dials all hosts, as it would from memory.
    pub fn start_again(&mut self, start: &Start) {
        match self.processes.last_identity(start.host).filter(|(id, _)| self.disks.get(*id).is_some()) {
            Some((id, Incarnation(last))) => {
                let via = self.processes.hosts().filter(|host| *host != start.host).collect();
                self.start_as(&Start { via, ..start.clone() }, id, Incarnation(last + 1));
            }
            None => self.start(start),
        }
    }
}
