//! Tests of whole groups on a simulated network, without a socket or a clock.
//!
//! A [`Net`] holds one [`Group`] for each peer, and plays their driver. A test starts peers, kills or pauses them, or
//! splits the network, and calls `run` to let some milliseconds pass. That goes in steps of 5 ms, each of which makes
//! links, fires timers and delivers frames in a fixed order, so every run is the same. The test then checks the events
//! and outputs that each peer's [`Mind`] has collected. This file is the harness, and the submodules have the tests.

mod authority;
mod cases;
mod entries;
mod homes;
mod levels;
mod names;
mod races;
mod removing;
mod skipping;
mod stopping;
mod strangers;
mod together;
mod users;
mod versions;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use overlay::Incarnation;
use uuid::Uuid;

use super::*;
use crate::envelope::{Envelope, Hello};
use crate::error::NameRefusal;
use crate::event::{Event, LeftReason};
use crate::message::{Incoming, Message, read_frame};
use crate::proposals::ProposalState;
use crate::roster::Roster;
use crate::service::Level;
use crate::service::level::Levels;
use crate::timestamp::Timestamp;

const TICK: Duration = Duration::from_millis(5);

/// The state machines, the links between them, and their outputs.
struct Net {
    now: Now,
    minds: BTreeMap<PeerId, Mind>,
    /// The pairs that cannot connect.
    cut: BTreeSet<(PeerId, PeerId)>,
    links: BTreeSet<(PeerId, PeerId)>,
    /// The peers that each member bars, with the numbers of their bans. It refuses them when they dial.
    barred: BTreeMap<PeerId, Vec<(PeerId, u64)>>,
    /// The peers whose hellos claim another version, or are lost.
    hellos: BTreeMap<PeerId, Option<&'static str>>,
    /// The kind of message that is lost although its link works.
    loses: Option<&'static str>,
    in_flight: VecDeque<(PeerId, PeerId, Bytes)>,
    next_id: u128,
}

struct Mind {
    group: Group,
    /// The peers that it dials: its seeds, and the members to which it was to keep a link.
    dials: BTreeSet<PeerId>,
    events: Vec<Event>,
    /// The number of outputs that have brought a program's entries.
    entry_outputs: usize,
    outputs: Vec<Output>,
    paused: bool,
}

/// Returns the roster of a member.
fn roster(group: &Group) -> Roster {
    group.engine.members.roster().cloned().expect("it is a member")
}

fn frame(message: &Message) -> Bytes {
    message.to_frame().unwrap().into()
}

fn pair(a: PeerId, b: PeerId) -> (PeerId, PeerId) {
    (a.min(b), a.max(b))
}

impl Net {
    fn new() -> Self {
        let now = Now { instant: crate::clock::start(), wall: Timestamp::from_millis(1_000_000) };
        let (minds, cut, links) = (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
        let (barred, hellos) = (BTreeMap::new(), BTreeMap::new());
        Self { now, minds, cut, links, barred, hellos, loses: None, in_flight: VecDeque::new(), next_id: 1 }
    }

    /// Starts a peer that joins through others, or founds a group.
    fn start(&mut self, name: &str, priority: u16, seeds: &[PeerId]) -> PeerId {
        let address = format!("{name}:{}", self.next_id).parse().unwrap();
        self.start_as(name, priority, address, seeds)
    }

    /// Starts a peer at an address that another peer had or has.
    fn start_at(&mut self, name: &str, address: Address, seeds: &[PeerId]) -> PeerId {
        self.start_as(name, 0, address, seeds)
    }

    fn start_as(&mut self, name: &str, priority: u16, address: Address, seeds: &[PeerId]) -> PeerId {
        let id = PeerId::new(Uuid::from_u128(self.next_id));
        self.start_run(PeerInfo { id, incarnation: Incarnation(1), name: name.into(), address, priority }, seeds);
        id
    }

    /// Starts a run of a peer, under the name in its hello.
    fn start_run(&mut self, me: PeerInfo, seeds: &[PeerId]) {
        self.start_from(None, me, seeds);
    }

    /// Starts a run of a peer that may have a disk.
    fn start_from(&mut self, disk: Option<Restored>, me: PeerInfo, seeds: &[PeerId]) {
        let (id, name) = (me.id, me.name.parse().unwrap());
        let settings = Settings {
            disk,
            me,
            name,
            seeds: seeds.iter().map(|_| "seed:1".parse().unwrap()).collect(),
            fallbacks: Vec::new(),
            join_timeout: Duration::from_secs(10),
            heartbeat: Duration::from_millis(250),
            timeout: Duration::from_secs(1),
            seed: 7,
            memory: Memory::default(),
        };
        self.next_id += 1;
        let group = Group::new(settings, self.now);
        let dials = seeds.iter().copied().collect();
        let mind = Mind { group, dials, events: Vec::new(), entry_outputs: 0, outputs: Vec::new(), paused: false };
        self.minds.insert(id, mind);
        self.run_outputs(id);
    }

    fn founder_and(&mut self, names: &[&str]) -> Vec<PeerId> {
        let mut ids = vec![self.start("alice", 0, &[])];
        for name in names {
            let id = self.start(name, 0, &ids[..1]);
            self.run(500);
            ids.push(id);
        }
        ids
    }

    fn kill(&mut self, id: PeerId, why: Unreachable) {
        self.minds.remove(&id);
        let lost: Vec<_> = self.links.iter().filter(|(a, b)| *a == id || *b == id).copied().collect();
        for (a, b) in lost {
            self.links.remove(&(a, b));
            self.unreachable(if a == id { b } else { a }, id, why);
        }
    }

    fn unreachable(&mut self, at: PeerId, peer: PeerId, why: Unreachable) {
        let now = self.now;
        if let Some(mind) = self.minds.get_mut(&at) {
            mind.group.handle_unreachable(peer, why, now);
            self.run_outputs(at);
        }
    }

    fn split(&mut self, left: &[PeerId], right: &[PeerId]) {
        for (a, b) in left.iter().flat_map(|a| right.iter().map(|b| (*a, *b))) {
            self.cut.insert(pair(a, b));
            if self.links.remove(&pair(a, b)) {
                self.unreachable(a, b, Unreachable::Silent);
                self.unreachable(b, a, Unreachable::Silent);
            }
        }
    }

    fn heal(&mut self) {
        self.cut.clear();
    }

    fn run(&mut self, ms: u64) {
        let end = self.now.instant + Duration::from_millis(ms);
        while self.now.instant < end {
            self.now.instant += TICK;
            self.now.wall = Timestamp::from_millis(self.now.wall.as_millis() + 5);
            self.connect();
            for id in self.minds.keys().copied().collect::<Vec<_>>() {
                let now = self.now;
                let Some(mind) = self.minds.get_mut(&id).filter(|mind| !mind.paused) else { continue };
                if mind.group.poll_timeout().is_some_and(|due| due <= now.instant) {
                    mind.group.handle_timeout(now);
                    self.run_outputs(id);
                }
            }
            self.deliver();
        }
    }

    fn connect(&mut self) {
        let wanted = self.minds.iter().flat_map(|(id, mind)| mind.dials.iter().map(|peer| pair(*id, *peer)));
        let wanted: Vec<_> = wanted.filter(|pair| !self.links.contains(pair) && !self.cut.contains(pair)).collect();
        for (a, b) in wanted {
            let both_there = self.minds.contains_key(&a) && self.minds.contains_key(&b);
            if a == b || !both_there || self.refuse(a, b) || !self.links.insert((a, b)) {
                continue;
            }
            for (at, peer) in [(a, b), (b, a)] {
                let info = self.minds[&peer].group.me().clone();
                let now = self.now;
                self.minds.get_mut(&at).unwrap().group.handle_reachable(info, true, now);
                self.run_outputs(at);
            }
        }
    }

    /// Lets a member refuse a peer that it bars. Returns true if one of the two did.
    fn refuse(&mut self, a: PeerId, b: PeerId) -> bool {
        let mut has_refused = false;
        for (at, peer) in [(a, b), (b, a)] {
            let mut bans = self.barred.get(&at).into_iter().flatten();
            let Some(&(_, ban)) = bans.find(|(barred, _)| *barred == peer) else { continue };
            let now = self.now;
            self.minds.get_mut(&peer).unwrap().group.handle_barred(Some(at), Some(ban), now);
            self.run_outputs(peer);
            has_refused = true;
        }
        has_refused
    }

    fn deliver(&mut self) {
        let mut kept = VecDeque::new();
        while let Some((from, to, frame)) = self.in_flight.pop_front() {
            let now = self.now;
            match self.minds.get_mut(&to) {
                Some(mind) if mind.paused => kept.push_back((from, to, frame)),
                Some(mind) if self.links.contains(&pair(from, to)) => {
                    mind.group.handle_frames(from, vec![frame], now);
                    self.run_outputs(to);
                }
                _ => {}
            }
        }
        self.in_flight = kept;
    }

    fn run_outputs(&mut self, id: PeerId) {
        let mind = self.minds.get_mut(&id).unwrap();
        let mut barred = None;
        while let Some(output) = mind.group.poll_output() {
            match output {
                Output::Send(to, message) => {
                    let mut frame = Bytes::from(message.to_frame().unwrap());
                    if let Some(version) = self.hellos.get(&id)
                        && let Ok(Incoming::Message(message)) = read_frame(frame.clone())
                        && let Message::Envelope(Envelope::Hello(hello)) = *message
                    {
                        let Some(version) = *version else { continue };
                        let forged = Envelope::Hello(Hello { version: version.into(), ..hello });
                        frame = self::frame(&Message::Envelope(forged));
                    }
                    let mut linked: Vec<_> = to.into_iter().filter(|to| self.links.contains(&pair(id, *to))).collect();
                    // A peer that claims version 0.1.6 also acts the part: it knows nothing of level 4.
                    let is_older = |peer: PeerId| self.hellos.get(&peer) == Some(&Some("0.1.6"));
                    if let Ok(Incoming::Message(message)) = read_frame(frame.clone()) {
                        match *message {
                            _ if self.loses == Some(message.kind()) => linked.clear(),
                            Message::Envelope(Envelope::Upgrade(_)) => {
                                linked.retain(|to| !is_older(id) && !is_older(*to));
                            }
                            Message::Envelope(Envelope::Levels(levels)) if is_older(id) => {
                                let older = Envelope::Levels(Levels { understood: Level::THREE, ..levels });
                                frame = self::frame(&Message::Envelope(older));
                            }
                            _ => {}
                        }
                    }
                    self.in_flight.extend(linked.into_iter().map(|to| (id, to, frame.clone())));
                }
                Output::Dial { peer, .. } => {
                    mind.dials.insert(peer);
                }
                Output::News(news) => {
                    mind.entry_outputs += usize::from(news.entries().next().is_some());
                    mind.events.extend(news);
                }
                Output::Bar(peers) => barred = Some(peers),
                other => mind.outputs.push(other),
            }
        }
        let Some(barred) = barred else { return };
        self.barred.insert(id, barred.clone());
        for (peer, _) in barred {
            if self.links.remove(&pair(id, peer)) {
                self.unreachable(id, peer, Unreachable::Barred);
                self.unreachable(peer, id, Unreachable::Ended);
            }
        }
    }

    fn say(&mut self, id: PeerId, text: &str) {
        let now = self.now;
        self.minds.get_mut(&id).unwrap().group.say(id, text.into(), now).unwrap();
        self.run_outputs(id);
    }

    fn heard(&self, id: PeerId) -> Vec<&str> {
        let texts = self.minds[&id].events.iter();
        texts
            .filter_map(|event| if let Event::Message(message) = event { Some(&*message.text) } else { None })
            .collect()
    }

    fn names(&self, id: PeerId) -> Vec<String> {
        self.minds[&id].group.members().into_iter().map(|member| member.name.to_string()).collect()
    }

    fn leader(&self, id: PeerId) -> Option<PeerId> {
        self.minds[&id].group.leader().map(|leader| leader.id)
    }

    fn told(&self, id: PeerId, what: impl Fn(&Event) -> bool) -> usize {
        self.minds[&id].events.iter().filter(|event| what(event)).count()
    }

    fn assert_agreed(&self, leader: PeerId, names: &[&str]) {
        for id in self.minds.keys() {
            assert_eq!(self.leader(*id), Some(leader), "leader at {id}");
            assert_eq!(self.names(*id), names, "members at {id}");
        }
        let rosters: Vec<_> = self.minds.values().map(|mind| roster(&mind.group)).collect();
        assert!(rosters.windows(2).all(|two| two[0] == two[1]), "{rosters:#?}");
    }
}
