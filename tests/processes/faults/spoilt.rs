//! A stranger that is linked and sends messages of every sort, spoilt or with members' ids in them: nobody believes it,
//! and nobody leaves, hangs or grows for it.
//!
//! It never asks to join: until links are encrypted, anybody who asks is admitted. `STRANGER_SECONDS` makes it go on
//! for longer.

use std::collections::BTreeSet;
use std::fs;
use std::time::{Duration, Instant};

use mesh_tests::places::place_of;
use mesh_tests::{Cluster, Peer, Seed, program};
use overlay::{Class, PeerId};
use rand::RngExt as _;
use rand::rngs::SmallRng;
use transport::runtime::{block_on, sleep};
use transport::{Config, Events, Mesh};

const SECONDS: u64 = 3;

/// The number of messages that each member gets between two lines of the healthy.
const BURST: usize = 200;

/// The longest time for which a line may wait for its place. Members bear the silence of a leader for as long.
const LONGEST: Duration = Duration::from_secs(1);

/// The most by which the memory of a member may grow, in KiB.
const MOST_KIB: u64 = 48 << 10;

/// The end of the sort of a message: behind its first byte and its number.
const SORT_BYTES: usize = 5;

/// The first bytes of a `Join`.
const JOIN: [u8; SORT_BYTES] = [0, 0, 0, 0, 4];

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn whatever_a_linked_stranger_sends_nobody_leaves_hangs_grows_or_believes_it() {
    let seconds = std::env::var("STRANGER_SECONDS").map_or(SECONDS, |text| text.parse().expect("a number of seconds"));
    let seed = Seed::from_env("STRANGER_SEED");
    println!("STRANGER_SEED={} STRANGER_SECONDS={seconds}", seed.number());
    let mesh = Cluster::of(["alice", "bob", "carol"]);
    let before = mesh.agree();
    mesh.all_linked();
    let sizes: Vec<_> = mesh.peers().iter().map(allocated).collect();
    let mut stranger = Stranger::link(&mesh, seed.generator());
    let (mut said, began, mut longest) = (BTreeSet::new(), Instant::now(), Duration::ZERO);
    while began.elapsed() < Duration::from_secs(seconds) {
        stranger.send_all(BURST);
        let speaker = &mesh.peers()[said.len() % 3];
        let at = Instant::now();
        let id = speaker.say(&format!("line {}", said.len()));
        place_of(speaker, &id);
        longest = longest.max(at.elapsed());
        said.insert(id);
    }
    println!("{} spoilt messages; of {} lines the longest waited {longest:?}", stranger.sent, said.len());
    testkit::timing("slowest confirmation amid corrupt messages", longest, LONGEST);
    assert_eq!(mesh.agree().name, before.name);
    for (peer, size) in mesh.peers().iter().zip(sizes) {
        believes_nothing(peer, &before.name, &said);
        let grown = allocated(peer).saturating_sub(size);
        assert!(grown < MOST_KIB, "{} has grown by {grown} KiB", peer.name());
    }
}

fn allocated(peer: &Peer) -> u64 {
    peer.allocated_kib().expect("it runs")
}

/// The events of a member tell of lines and names of members only.
fn believes_nothing(peer: &Peer, leader: &str, said: &BTreeSet<String>) {
    let members = ["alice", "bob", "carol"];
    for event in peer.events() {
        let is_true = match event.text("event").as_str() {
            "message" | "confirmed" => said.contains(&event.text("id")),
            "joined" => members.contains(&event.text("name").as_str()),
            // It may claim to lead, as the leader of another group would, and is answered with a greater epoch.
            "leader" => event.text("name") == leader,
            "private" | "left" | "renamed" | "unconfirmed" | "proposal" | "entry" | "cast" | "alarm" => false,
            _ => true,
        };
        assert!(is_true, "{} was told {:?}", peer.name(), event.fields());
    }
}

/// A mesh of one's own, that is linked to all members and is no member.
struct Stranger {
    mesh: Mesh,
    /// Kept: without a reader links are taken down.
    events: Events,
    examples: Vec<Vec<u8>>,
    members: Vec<PeerId>,
    random: SmallRng,
    sent: usize,
}

impl Stranger {
    fn link(group: &Cluster, random: SmallRng) -> Self {
        let config = Config { group: group.group().into(), ..Config::new("ghost") };
        let (mesh, events) = block_on(Mesh::listen(config)).expect("a free port");
        for peer in group.peers() {
            mesh.add_seed(peer.address().parse().expect("an address"));
        }
        let members = group.peers().iter().map(|peer| PeerId::new(peer.id().parse().expect("an id"))).collect();
        Self { mesh, events, examples: examples(), members, random, sent: 0 }
    }

    /// Sends so many messages to each member that it is linked to.
    fn send_all(&mut self, count: usize) {
        while let Some(Some(_)) = futures::FutureExt::now_or_never(futures::StreamExt::next(&mut self.events)) {}
        for _ in 0..count {
            for member in self.members.clone() {
                let message = self.spoilt();
                let class = if self.random.random() { Class::Bulk } else { Class::Urgent };
                self.sent += usize::from(self.mesh.send(member, class, &message).is_ok());
            }
        }
        block_on(sleep(Duration::from_millis(5)));
    }

    /// An example with some bytes changed, a member's id in it, cut short, or longer than it says.
    fn spoilt(&mut self) -> Vec<u8> {
        let random = &mut self.random;
        loop {
            let mut frame = self.examples[random.random_range(0..self.examples.len())].clone();
            for _ in 0..random.random_range(0..4) {
                let at = random.random_range(0..frame.len());
                match random.random_range(0..6) {
                    0 => frame.truncate(at + 1),
                    1 if at + 16 <= frame.len() => {
                        let id = self.members[random.random_range(0..self.members.len())];
                        frame[at..at + 16].copy_from_slice(id.uuid().as_bytes());
                    }
                    2 => frame[at] = 0xff,
                    3 => frame[at] = frame[at].wrapping_add(1),
                    4 => frame.extend_from_within(at..),
                    _ => frame[at] = random.random(),
                }
            }
            if !frame.starts_with(&JOIN) {
                return frame;
            }
        }
    }
}

/// An example of each message, from the documents.
fn examples() -> Vec<Vec<u8>> {
    let path = program::root().join("docs/internals/messages.txt");
    let text = fs::read_to_string(path).expect("the documents have examples");
    let digits = |hex: &str, at| u8::from_str_radix(&hex[at..at + 2], 16).expect("two digits a byte");
    let bytes = |hex: &str| (0..hex.len()).step_by(2).map(|at| digits(hex, at)).collect();
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    let examples: Vec<Vec<u8>> = lines.filter_map(|line| Some(bytes(line.split_once(' ')?.1))).collect();
    assert!(examples.len() > 40, "{}", examples.len());
    examples
}
