//! Five members in one thread, on a network that loses and delays nothing.

use std::time::Duration;

use group::{Leader, Memory, Recovered, Restored, Settings};
use member::Setup;
use overlay::{Incarnation, PeerId, PeerInfo};
use uuid::Uuid;

use crate::clock::Clock;
use crate::driver::{Driver, Tally};
use crate::inboxes::{Inboxes, Input};

const MEMBERS: usize = 5;

/// Long enough for the group to form, choose its voters and finish what follows a start.
const SETTLING: Duration = Duration::from_secs(60);

/// Long enough for the last confirmation to reach everybody.
const DRAINING: Duration = Duration::from_secs(1);

/// Members that are still busy after so many rounds at one instant will never rest.
const MAX_ROUNDS: usize = 10_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A group that chooses its own voters.
    Chat,
    /// Fixed voters with the keyspace.
    Keyspace,
}

pub(crate) struct Cluster {
    clock: Clock,
    drivers: Vec<Driver>,
    inboxes: Inboxes,
    /// The leader of the settled group.
    leader: Option<Leader>,
}

impl Cluster {
    /// Starts the members, and lets their group settle.
    pub(crate) fn form(kind: Kind) -> Self {
        let clock = Clock::new();
        let peers: Vec<PeerInfo> = (1..=MEMBERS).map(peer).collect();
        let mut inboxes = Inboxes::new(&peers);
        let mut drivers = Vec::new();
        for (index, me) in peers.iter().enumerate() {
            drivers.push(Driver::new(index, settings(me, &peers, kind), setup(kind), clock.now()));
            for other in peers.iter().filter(|other| other.id != me.id) {
                inboxes.push(index, Input::Reachable(Box::new(other.clone())));
            }
            if kind == Kind::Keyspace {
                let founders = peers.iter().map(|peer| (peer.address.clone(), Some(peer.id))).collect();
                inboxes.push(index, Input::Listed(founders));
            }
        }
        let mut cluster = Self { clock, drivers, inboxes, leader: None };
        cluster.run_for(SETTLING);
        cluster.leader = cluster.drivers[0].group().leader().cloned();
        cluster.assert_intact();
        cluster
    }

    pub(crate) fn push(&mut self, member: usize, input: Input) {
        self.inboxes.push(member, input);
    }

    pub(crate) fn run_for(&mut self, duration: Duration) {
        let end = self.clock.now().instant + duration;
        while self.clock.now().instant < end {
            self.run_until_quiet();
            self.clock.advance_to(self.drivers.iter().filter_map(Driver::due).fold(end, Ord::min));
        }
    }

    /// Lets the work end, checks that the group is as it was, and returns what each member has seen.
    pub(crate) fn finish(mut self) -> Vec<Tally> {
        self.run_for(DRAINING);
        self.assert_intact();
        self.drivers.iter().map(Driver::tally).collect()
    }

    pub(crate) fn follower(&self) -> usize {
        let follows = |driver: &Driver| driver.group().leader().is_some_and(|leader| !leader.me);
        self.drivers.iter().position(follows).expect("a settled group has followers")
    }

    pub(crate) fn tally(&self, member: usize) -> Tally {
        self.drivers[member].tally()
    }

    fn run_until_quiet(&mut self) {
        let now = self.clock.now();
        for _ in 0..MAX_ROUNDS {
            let mut is_busy = false;
            for driver in &mut self.drivers {
                is_busy |= driver.wake(&mut self.inboxes, now);
            }
            if !is_busy {
                return;
            }
        }
        panic!("the members never come to rest");
    }

    fn assert_intact(&self) {
        let expected = self.leader.as_ref().expect("a settled group has a leader");
        for group in self.drivers.iter().map(Driver::group) {
            let leader = group.leader().map(|leader| (leader.id, leader.epoch));
            assert_eq!(leader, Some((expected.id, expected.epoch)), "everybody keeps the same leader");
            assert_eq!(group.members().len(), MEMBERS, "everybody is present");
            assert!(group.has_quorum(), "everybody has a quorum");
        }
    }
}

fn peer(number: usize) -> PeerInfo {
    PeerInfo {
        id: PeerId::new(Uuid::from_bytes([number as u8; 16])),
        incarnation: Incarnation(1),
        name: format!("member{number}"),
        address: format!("192.0.2.{number}:7000").parse().expect("this is an address"),
        priority: 0,
    }
}

/// Returns the defaults of `folkmoot::Config`, with an empty data directory.
fn settings(me: &PeerInfo, peers: &[PeerInfo], kind: Kind) -> Settings {
    // The first member founds a chat, whereas fixed voters found their group together.
    let founders = if kind == Kind::Chat { &peers[..1] } else { peers };
    Settings {
        me: me.clone(),
        name: me.name.parse().expect("this is a name"),
        seeds: founders.iter().filter(|peer| peer.id != me.id).map(|peer| peer.address.clone()).collect(),
        fallbacks: Vec::new(),
        join_timeout: Duration::from_secs(10),
        heartbeat: Duration::from_millis(250),
        timeout: Duration::from_secs(1),
        seed: me.id.uuid().as_u64_pair().0,
        memory: Memory::default(),
        disk: Some(Restored::default()),
    }
}

/// Returns what the crate `folkmoot` sets up for such a member.
fn setup(kind: Kind) -> Setup {
    let recovered = Recovered { witness: Some(Default::default()), ..Recovered::default() };
    let mut setup = Setup {
        recovered: Some(recovered),
        chat: chat::Setup { serves_devices: true, repairs_files: true, ..chat::Setup::default() },
        audits: true,
        ..Setup::default()
    };
    if kind == Kind::Keyspace {
        setup.service.voters = Some(MEMBERS.try_into().expect("a group may have five voters"));
        setup.snapshot = Some(Default::default());
        setup.keyspace = Some(Default::default());
    }
    setup
}
