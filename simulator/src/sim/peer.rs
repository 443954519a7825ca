//! One process: the production state machines of a member, and the ends of its connections.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::{Duration, Instant};

use group::{Done, Group};
use history::{Entries, Read};
use overlay::{Address, DialFailure, DialId, Overlay, PeerId, PeerInfo, Peering};

use super::application::Application;
use super::disk::Disk;
use super::link::{LinkId, Payload};

/// Something that one process is told, sooner or later.
#[derive(Clone, Debug)]
pub(super) enum Input {
    /// Over a link, at this end of it.
    Arrival(LinkId, usize, Payload),
    /// The outcome of a connection that it dialled.
    Dialled(DialId, Result<PeerId, DialFailure>),
    /// The time for a connection is up.
    DialExpired(DialId),
    /// Everything up to this ticket is on the disk.
    Written(u64),
    /// The entries that it read.
    Read(Read<PeerId>, Entries<PeerId>),
    /// The patience of each of its links.
    Patience(BTreeMap<PeerId, Duration>),
    /// The disk keeps up, or no longer does.
    DiskFit(bool),
    /// A page of the lines that its disk saved from a cut.
    Displaced(history::DisplacedRead, Vec<history::Say>),
    /// The outcome of a request that it served as the leader.
    Done(PeerId, u64, Done),
    /// Its charter is on the disk.
    Stored,
    /// The job of this ballot has stopped.
    JobStopped(history::Ballot<PeerId>),
}

#[derive(Debug)]
pub(super) struct Peer {
    /// The number of the process, of all that ever ran.
    pub(super) run: u32,
    pub(super) info: Rc<PeerInfo>,
    pub(super) overlay: Overlay,
    pub(super) peering: Peering,
    pub(super) group: Group,
    pub(super) application: Application,
    /// The links that are up at this end.
    pub(super) links: BTreeMap<PeerId, LinkId>,
    /// Those and the ones that are on their way up or down.
    pub(super) connections: BTreeSet<LinkId>,
    /// Every member that it has ever been told to dial, whatever its address book has kept.
    pub(super) known: BTreeMap<PeerId, Address>,
    pub(super) paused: bool,
    pub(super) paused_at: Option<Instant>,
    /// The inputs that came while it was paused.
    pub(super) held: VecDeque<Input>,
    pub(super) wake_at: Option<Instant>,
    /// The disk, which survives it, if it has one.
    pub(super) disk: Option<Disk>,
    /// The error of its wall clock, in milliseconds.
    pub(super) clock_ms: i64,
}

impl Peer {
    /// Returns the time at which something is due.
    pub(super) fn due(&self) -> Option<Instant> {
        let links = self.overlay.poll_timeout().into_iter().chain(self.peering.poll_timeout());
        links.chain(self.group.poll_timeout()).min()
    }
}
