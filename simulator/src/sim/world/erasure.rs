//! Secrets, and their erasure. The commands return `None` if their member is down or paused, or refuses.

use std::collections::BTreeMap;
use std::time::Duration;

use chat::{Annotation, Chat, MessageKey, Person};
use group::service::Level;
use history::MessageId;
use overlay::PeerId;

use super::World;
use crate::invariants::Verdict;
use crate::sim::disks::Contents;
use crate::sim::{HEARTBEAT, HostId};

/// The longest time for facts to spread, holes to be filled and secrets to be erased.
const TIMEOUT: Duration = Duration::from_secs(60);

impl World {
    /// Sends a message with a secret.
    pub fn say_secret(&mut self, host: HostId) -> Option<MessageId> {
        self.command(host, |client| client.say_secret(&Annotation::default()))?
    }

    /// Sends a message with a secret and a key through two members at once. Returns the id at the first.
    pub fn say_secret_twice(&mut self, host: HostId, other: HostId) -> Option<MessageId> {
        let mut annotation = Annotation::default();
        annotation.key = Some((Person([0; 6]), MessageKey(self.scheduler.random())));
        let first = self.command(host, |client| client.say_secret(&annotation))??;
        self.command(other, |client| client.repeat_secret(first));
        Some(first)
    }

    /// Retracts a message with a secret in all its versions.
    pub fn retract_secret(&mut self, host: HostId, id: MessageId) -> Option<()> {
        self.command(host, |client| client.retract_secret(id))?
    }

    /// Begins to replace the secret of a message by another, and returns the correction.
    pub fn edit_secret(&mut self, host: HostId, original: MessageId) -> Option<MessageId> {
        self.command(host, |client| client.edit_secret(original))?
    }

    /// Makes a secret the topic of a room, or of the chat.
    pub fn set_secret_topic(&mut self, host: HostId, room: Option<&str>) -> Option<()> {
        self.command(host, |client| match room {
            Some(room) => client.set_secret_room_topic(room),
            None => client.set_secret_topic(),
        })?
    }

    /// Counts the secrets on the disk of the last member on a host.
    pub fn secrets_on_disk(&self, host: HostId) -> usize {
        let disk = self.processes.last_identity(host).and_then(|(id, _)| self.disks.contents(id));
        disk.map_or(0, |disk| disk.secrets(&disk.rows(0)).len())
    }

    /// Waits until the members of one group have erased all that any of them knows to be obsolete, and have the same
    /// other messages on their disks.
    pub fn must_finish_erasing(&mut self, hosts: &[HostId]) {
        self.run_until(TIMEOUT, HEARTBEAT, |world| world.check_erased(hosts).is_ok());
        self.check(self.check_erased(hosts));
    }

    /// Checks that a backup has nothing that its own facts make obsolete, if its member's disk is at level 4.
    pub(super) fn check_backup(&self, member: PeerId, backup: &Contents) {
        let erasure = &self.invariants().erasure;
        if !erasure.has_secrets() || backup.level.max(backup.upgrade.level) < Level::FOUR {
            return;
        }
        let facts = Chat::new(member, backup.records(), self.scheduler.now());
        if let Some(secret) = erasure.obsolete(&backup.secrets(&backup.rows(0)), &facts).first() {
            self.fail(&format!("unsent secret: the backup of {member} has secret {secret}"));
        }
    }

    fn check_erased(&self, hosts: &[HostId]) -> Verdict {
        let members: Vec<_> = hosts.iter().filter_map(|host| self.processes.get(*host)).collect();
        let mut disks = BTreeMap::new();
        for member in &members {
            let (host, log) = (member.pid.host, member.group().history().log());
            let Some(disk) = self.disks.contents(member.info.id) else { continue };
            let rows = disk.rows(log.decided());
            let secrets = disk.secrets(&rows);
            for other in &members {
                if let Some(secret) = self.invariants().erasure.obsolete(&secrets, other.member().chat()).first() {
                    let level = member.group().level();
                    let why = if level < Level::FOUR { format!(", because it is at {level:?}") } else { String::new() };
                    return Err(format!("timely erasure: at rest, {host} still has secret {secret}{why}"));
                }
            }
            if disk.log.len() != log.decided() || disk.last_hash() != log.hash() {
                return Err(format!("unchanged lines: the log on the disk of {host} is not the one in its memory"));
            }
            disks.insert(member.info.id, rows);
        }
        // Each member fills holes only as far as its own `--keep` allows.
        if self.processes.trims_logs() { Ok(()) } else { self.invariants().archive.check_at_rest(&disks) }
    }
}
