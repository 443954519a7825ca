//! What a member writes into its presence file, and what the others on its machine find there.
//!
//! A member locks its file for as long as it runs, and the system releases that lock when the process ends. So a file
//! that nobody has locked proves that its member has ended. A refused connection proves no such thing, because a
//! firewall or a closed tunnel causes one too.

use group::{Name, Timestamp};
use overlay::{Address, PeerId, PeerInfo};
use serde::{Deserialize, Serialize};

/// What the members of one group have in common, whichever of them were present at the same time. A group's name
/// would not do, because most groups on one machine are called `default`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Family {
    /// The member that began the history.
    pub founder: PeerId,
    /// The time of the last restore from a backup. A trial restore has the founder of the live group, and this keeps
    /// the two from dialling each other.
    pub restored_at: Option<Timestamp>,
}

/// The place of a set of voters in a family's history. A later one compares as greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct ConfigPosition {
    /// The number of the latest takeover, or 0.
    pub takeovers: u64,
    /// The index of the entry that names the voters.
    pub index: u64,
}

/// The content of a presence file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PresenceFile {
    /// The member's id.
    pub id: PeerId,
    /// The name of its group.
    pub group: String,
    /// The name with which it was started.
    pub name: String,
    /// The port on which it listens.
    pub port: u16,
    /// The address at which others dial it.
    pub address: Address,
    /// The ports of its seeds on this machine. It keeps dialling those, and joins whoever answers there.
    pub seed_ports: Vec<u16>,
    /// True if it has a data directory, and so can come back with its vote.
    pub has_disk: bool,
    /// True if it listens beyond loopback, or has ever known a member that does. The presence files of one machine may
    /// then lack some members of the group.
    pub is_networked: bool,
    /// Its family, or `None` until it has a history.
    pub family: Option<Family>,
    /// The position of the last set of voters that it knows to be decided.
    pub config: ConfigPosition,
    /// The voters that it may be waiting for. Their files must stay.
    pub voters: Vec<PeerId>,
    /// The members that it knew last, if it has no disk to remember them on.
    pub peers: Vec<(PeerId, Address)>,
    /// The time of the last change.
    pub written_at: Timestamp,
}

/// A presence file as it was found.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Found {
    /// Its content.
    pub file: PresenceFile,
    /// True if it was locked. The process may be paused.
    pub is_running: bool,
}

impl PresenceFile {
    /// Returns the file of a member that has only just begun to listen on `port`.
    pub fn new(me: &PeerInfo, group: &str, port: u16, seeds: &[Address], has_disk: bool, now: Timestamp) -> Self {
        Self {
            id: me.id,
            group: group.to_owned(),
            name: me.name.clone(),
            port,
            address: me.address.clone(),
            seed_ports: seeds.iter().filter(|seed| seed.is_local()).map(|seed| seed.host_and_port().1).collect(),
            has_disk,
            is_networked: !me.address.is_local(),
            family: None,
            config: ConfigPosition::default(),
            voters: Vec::new(),
            peers: Vec::new(),
            written_at: now,
        }
    }

    /// Takes over what the last run on the same data directory wrote about its history. If the file named no voters
    /// while the member starts, another start could delete the proof that one of them has ended.
    pub fn resume(&mut self, found: &[Found]) {
        if let Some(Found { file: earlier, .. }) = found.iter().find(|it| it.file.id == self.id) {
            self.family = earlier.family;
            self.config = earlier.config;
            self.voters.clone_from(&earlier.voters);
        }
    }

    pub(crate) fn has_name(&self, name: &str) -> bool {
        Name::key_of(&self.name) == Name::key_of(name)
    }
}

impl Found {
    /// Returns true if the member has ended for good. Without a disk, its next run is another member.
    pub(crate) fn is_gone(&self) -> bool {
        !self.is_running && !self.file.has_disk
    }
}
