//! The members of a saved group, which come and go with their disks.

use std::collections::BTreeSet;

use group::HistoryQuery;
use history::MessageId;
use overlay::Incarnation;

use super::World;
use crate::sim::{HostId, Start};

/// More messages than any test writes.
const ALL: usize = 100_000;

impl World {
    /// Does what `folkmoot open` does: starts from the host's last disk, if any, and looks for all other hosts.
    pub fn open(&mut self, host: HostId) {
        let others: Vec<_> = self.processes.hosts().filter(|other| *other != host).collect();
        let start = Start::joining(host, &others);
        match self.processes.last_identity(host) {
            Some((id, Incarnation(last))) => self.start_as(&start, id, Incarnation(last + 1)),
            None => self.start(&start),
        }
    }

    /// Removes the member that last ran on a host, whether it is present or not.
    pub fn remove_host(&mut self, by: HostId, removed: HostId) {
        if let Some((id, _)) = self.processes.last_identity(removed) {
            self.command(by, |client| client.remove_peer(id, &removed.to_string()));
        }
    }

    /// Returns true if a host runs a member, and its lid is open.
    pub fn is_active(&self, host: HostId) -> bool {
        self.processes.get(host).is_some_and(|process| process.is_active())
    }

    /// Returns true if a running process knows that the last member on another host is removed.
    pub fn knows_removal(&self, host: HostId, removed: HostId) -> bool {
        let both = self.group(host).zip(self.processes.last_identity(removed));
        both.is_some_and(|(group, (id, _))| group.register().is_barred(id))
    }

    /// Returns the messages that a running process has in memory, confirmed or not.
    pub fn messages(&self, host: HostId) -> BTreeSet<MessageId> {
        let page = self.group(host).map(|group| group.lines(&HistoryQuery::Last(ALL)).unwrap_or_default());
        page.into_iter().flat_map(|page| page.lines).map(|line| line.message.id).collect()
    }
}
