//! Shared files and their copies.

use std::time::Duration;

use chat::FileId;
use history::MessageId;

use super::World;
use crate::invariants::copies::Store;
use crate::sim::{HEARTBEAT, HostId};

impl World {
    /// Makes the processes that start from here on replace lost copies of files.
    pub fn repair_files(&mut self) {
        self.processes.repairs_files = true;
    }

    /// Makes them copy every recent small file too, as the laptops of a saved group do.
    pub fn take_extra_copies(&mut self) {
        self.processes.takes_extra_copies = true;
    }

    /// Says whether a host's quota has room for further files.
    pub fn set_room_for_files(&mut self, host: HostId, has_room: bool) {
        self.log(format_args!("{host} has room for files: {has_room}"));
        self.processes.workload_mut(host).has_room_for_files = has_room;
    }

    /// Sends a file, if the process is an unpaused member. A copy takes a second for each megabyte.
    pub fn send_file(&mut self, host: HostId, size: u64) -> Option<FileId> {
        self.command(host, |client| client.send_file(size))?
    }

    /// Sends the message for a file that a host holds.
    pub fn announce_file(&mut self, host: HostId, file: FileId) -> Option<MessageId> {
        self.command(host, |client| client.announce_file(file))?
    }

    /// Deletes a host's copy, as `discard` does.
    pub fn discard_file(&mut self, host: HostId, file: FileId) {
        self.command(host, |client| client.discard_file(file));
    }

    /// Retracts the messages that bring a file.
    pub fn retract_file(&mut self, host: HostId, file: FileId) -> Option<()> {
        self.command(host, |client| client.retract_file(file))?
    }

    /// Returns the running hosts that hold a file.
    pub fn holders(&self, file: FileId) -> Vec<HostId> {
        let holders = self.processes.iter().filter(|process| process.application.files.contains_key(&file));
        holders.map(|process| process.pid.host).collect()
    }

    /// Runs until every file has its copies, and fails if that takes longer than `limit`.
    pub fn must_regain_copies(&mut self, limit: Duration) {
        let check = |world: &Self| {
            let stores = world.processes.iter().map(|process| Store {
                files: &process.application.files,
                has_room: world.workload(process.pid.host).has_room_for_files,
                has_disk: world.has_disk(process.pid.host),
                is_voter: process.group().initial_config().is_some()
                    && process.group().history().log().voters().contains(&process.info.id),
            });
            world.invariants().copies.check_at_rest(&stores.collect::<Vec<_>>())
        };
        self.run_until(limit, HEARTBEAT, |world| check(world).is_ok());
        self.check(check(self));
    }
}
