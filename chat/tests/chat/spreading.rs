//! Retractions and revocations reach everybody and are never undone, whatever is lost, cut or restarted.
//!
//! `CHAT_SEED` replays a run.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use chat::{Action, Annotation, Chat, Token};
use group::{Now, Record, Timestamp};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::{message, peer};

const MEMBERS: usize = 4;
const STEPS: u64 = 300;

struct Member {
    chat: Chat,
    disk: Vec<Record>,
    /// The tokens that this member has admitted, and those that it has refused after that.
    admitted: BTreeSet<Token>,
    revoked: BTreeSet<Token>,
}

struct World {
    members: Vec<Member>,
    /// Both directions of each link that works.
    links: BTreeSet<(usize, usize)>,
    /// Each message with its sender, its receiver, and whether it is about the extended facts.
    in_flight: Vec<(usize, usize, bool, Vec<u8>)>,
    tokens: Vec<Token>,
    retracted: Vec<u64>,
    now: Instant,
    random: StdRng,
}

#[test]
fn members_agree_once_they_are_in_contact_and_no_revocation_is_undone() {
    let revocations = testkit::play(&testkit::seeds("CHAT", 100, 20), |seed| {
        let mut world = World::new(seed);
        (1..=STEPS).for_each(|step| world.step(step));
        world.heal();
        let revoked: BTreeSet<_> = world.members.iter().flat_map(|member| &member.revoked).collect();
        let guests = |member: &Member| {
            let guests = member.chat.guests();
            let home_of = |token: &Token| guests.get(token.person()).map(|guest| guest.home);
            (
                guests.link(),
                world.tokens.iter().map(|token| (member.admits(*token), home_of(token))).collect::<Vec<_>>(),
            )
        };
        for member in &world.members {
            assert_eq!(guests(member), guests(&world.members[0]));
            assert!(!revoked.iter().any(|token| member.admits(**token)));
            assert!(world.retracted.iter().all(|id| member.chat.is_retracted(message(*id), &Annotation::default())));
        }
        revoked.len()
    });
    assert!(revocations.iter().any(|count| *count > 0));
}

impl Member {
    fn admits(&self, token: Token) -> bool {
        self.chat.guests().admit(token).is_some()
    }
}

fn start(number: usize, disk: &[Record], now: Instant) -> Chat {
    let mut chat = Chat::new(peer(number), disk.to_vec(), now);
    chat.set_secrets(vec![Default::default()], now);
    chat
}

impl World {
    fn new(seed: u64) -> Self {
        let now = testkit::start();
        let member = |number| Member {
            chat: start(number, &[], now),
            disk: Vec::new(),
            admitted: BTreeSet::new(),
            revoked: BTreeSet::new(),
        };
        let (links, in_flight, tokens, retracted) = Default::default();
        let (members, random) = ((0..MEMBERS).map(member).collect(), StdRng::seed_from_u64(seed));
        Self { members, links, in_flight, tokens, retracted, now, random }
    }

    fn step(&mut self, step: u64) {
        let (one, other) = (self.random.random_range(0..MEMBERS), self.random.random_range(0..MEMBERS));
        let (token, name, now) = (Token(self.random.random()), "dora".parse().expect("it is a name"), self.now);
        let guest = self.tokens.get(self.random.random_range(0..=self.tokens.len())).unwrap_or(&token).person();
        let chat = &mut self.members[one].chat;
        match (self.random.random_range(0..24), chat.guests().link()) {
            (0, _) | (1..=3, None) => _ = chat.issue_link(token, self.random.random_bool(0.4), now),
            (1..=3, Some(link)) => _ = chat.enrol(token, link, name, now).expect("there is room"),
            (4, _) if chat.guests().get(guest).is_some() => _ = chat.revoke(guest, now),
            (5, _) => _ = chat.host(guest, name, now),
            (6, _) => {
                chat.retract(message(step), &Annotation::default(), now).expect("there is room");
                self.retracted.push(step);
            }
            (7..=9, _) => self.connect(one, other),
            (10, _) => self.cut(one, other),
            (11, _) => {
                (0..MEMBERS).for_each(|other| self.cut(one, other));
                self.members[one].chat = start(one, &self.members[one].disk, now);
            }
            (12, _) => self.tick(),
            _ => (0..4).for_each(|_| self.deliver()),
        }
        if self.members[one].admits(token) {
            self.tokens.push(token);
        }
        self.collect();
    }

    fn connect(&mut self, one: usize, other: usize) {
        for (from, to) in [(one, other), (other, one)] {
            if from != to && self.links.insert((from, to)) {
                self.members[from].chat.handle_contact(peer(to), self.now);
            }
        }
    }

    fn cut(&mut self, one: usize, other: usize) {
        for (from, to) in [(one, other), (other, one)] {
            self.links.remove(&(from, to));
            self.in_flight.retain(|flight| (flight.0, flight.1) != (from, to));
            self.members[from].chat.handle_lost(peer(to));
        }
    }

    /// Delivers any one message, so that they overtake each other.
    fn deliver(&mut self) {
        if !self.in_flight.is_empty() {
            let (from, to, is_later, bytes) =
                self.in_flight.swap_remove(self.random.random_range(0..self.in_flight.len()));
            let handle = if is_later { Chat::handle_extended_message } else { Chat::handle_message };
            handle(&mut self.members[to].chat, peer(from), &bytes, self.now);
        }
    }

    fn tick(&mut self) {
        self.now += Duration::from_secs(10);
        let now = Now { instant: self.now, wall: Timestamp::from_millis(0) };
        self.members.iter_mut().for_each(|member| member.chat.handle_timeout(now));
    }

    /// Carries out the members' actions, and checks that no token has come back.
    fn collect(&mut self) {
        for (from, member) in self.members.iter_mut().enumerate() {
            while let Some(action) = member.chat.poll_action() {
                let is_later = matches!(action, Action::SendExtended(..));
                match action {
                    Action::Send(peers, bytes) | Action::SendExtended(peers, bytes) => {
                        let receivers = (0..MEMBERS).filter(|to| peers.contains(&peer(*to)));
                        self.in_flight.extend(receivers.map(|to| (from, to, is_later, bytes.clone())));
                    }
                    Action::Store(record) => {
                        member.disk.retain(|stored| (&stored.kind, &stored.key) != (&record.kind, &record.key));
                        member.disk.extend(record.value.is_some().then_some(record));
                    }
                    _ => {}
                }
            }
            for &token in &self.tokens {
                if member.admits(token) {
                    assert!(!member.revoked.contains(&token), "member {from} admits a token that it had revoked");
                    member.admitted.insert(token);
                } else if member.admitted.contains(&token) {
                    member.revoked.insert(token);
                }
            }
        }
    }

    /// Links the members in a chain, so that news must be passed on, and runs until nothing is left to do.
    fn heal(&mut self) {
        (1..MEMBERS).for_each(|number| self.connect(number - 1, number));
        for _ in 0..100_000 {
            self.collect();
            match self.members.iter().any(|member| member.chat.poll_timeout().is_some()) {
                _ if !self.in_flight.is_empty() => self.deliver(),
                true => self.tick(),
                false => return,
            }
        }
        panic!("the members never come to rest");
    }
}
