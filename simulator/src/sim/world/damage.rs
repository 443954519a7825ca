//! Disks that rot, lose commits, or go back to an earlier state.
//!
//! The *mark* is a file beside the database that counts its synced commits, and *witnesses* are other members that
//! remember that count. Either can reveal lost commits. A revert is reported to the checks of the invariants, so that
//! they do not blame the member for what its disk forgot.

use overlay::{Incarnation, PeerId};

use super::World;
use crate::sim::disks::Contents;
use crate::sim::ids::HostId;
use crate::sim::plan::Start;

/// A copy of a member's disk.
#[derive(Clone, Debug)]
pub struct DiskImage {
    host: HostId,
    peer: PeerId,
    contents: Contents,
}

impl DiskImage {
    /// Returns the number of commits that the disk had synced.
    pub fn commits(&self) -> u64 {
        self.contents.recovered().commits
    }
}

/// What shows that a disk has lost its latest commits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Evidence {
    /// The mark is damaged, as is the write-ahead log.
    BadMark,
    /// Nothing on the disk itself, as after the revert of a virtual machine.
    WitnessesOnly,
}

impl World {
    /// Copies the disk of a host.
    ///
    /// # Panics
    ///
    /// It has none.
    pub fn copy_disk(&self, host: HostId) -> DiskImage {
        let (peer, _) = self.processes.last_identity(host).expect("a member has run on this host");
        DiskImage { host, peer, contents: self.disks.contents(peer).expect("it has a disk").clone() }
    }

    /// Cuts the power of a host, and puts its disk back to a copy.
    pub fn revert_disk(&mut self, image: &DiskImage, evidence: Evidence) {
        self.power_off(image.host);
        self.log(format_args!("the disk of {} is reverted: {evidence:?}", image.host));
        let mut contents = image.contents.clone();
        if evidence == Evidence::BadMark {
            contents.witness.doubt();
        }
        let Some(disk) = self.disks.get_mut(image.peer) else { return };
        let invariants = self.observer.invariants_mut();
        invariants.services.note_reverted(image.peer, disk.contents().log.len());
        invariants.logs.advance.note_reverted(image.peer);
        invariants.leaders.note_reverted(image.peer);
        invariants.rosters.note_reverted(image.peer);
        disk.revert(contents);
    }

    /// Starts a host's last member again, with a clock that gives its run this number.
    pub fn serve_in_run(&mut self, host: HostId, run: u64) {
        let Some((peer, _)) = self.processes.last_identity(host) else { return };
        let hosts: Vec<_> = self.processes.hosts().collect();
        self.start_as(&Start::joining(host, &hosts), peer, Incarnation(run));
    }

    /// Lets the audit of a running member find damage. Once that member has stopped, start it with an empty disk.
    pub fn rot_disk(&mut self, host: HostId) {
        self.log(format_args!("the disk of {host} has rotted"));
        self.drive(host, |driver| driver.step(|group, now| group.handle_damage("simulated".into(), now)));
    }
}
