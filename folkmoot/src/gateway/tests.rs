//! Tests with many clients, in a simulated group.

use std::time::Duration;

use futures::FutureExt as _;
use group::{LeftReason, Message, NameRefusal, Timestamp, Via};
use history::MessageId;
use proptest::prelude::*;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::frame::{AUTH, DIRECT, ERROR, JOIN, LEAVE, LIST, MESSAGE, Parser};
use super::*;
use crate::clients::queue::{Drain, queue};

/// A gateway, its clients' connections, and a group that admits every client with a free name.
struct Desk {
    gateway: Gateway,
    /// The number in the id of the last client.
    came: u64,
    now: Instant,
    connections: BTreeMap<PeerId, (Drain, Parser)>,
    members: BTreeMap<PeerId, Name>,
    said: Vec<(PeerId, String)>,
}

impl Desk {
    fn new() -> Self {
        Self {
            gateway: Gateway::default(),
            came: 0,
            now: Instant::now(),
            connections: BTreeMap::new(),
            members: BTreeMap::new(),
            said: Vec::new(),
        }
    }

    fn connect(&mut self) -> PeerId {
        self.connect_from([127, 0, 0, 1])
    }

    fn connect_from(&mut self, ip: [u8; 4]) -> PeerId {
        // As with a member, the ids say nothing about who came first.
        self.came = self.came.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let id = group::user_id(PeerId::new(uuid::Uuid::nil()), self.came);
        self.now += Duration::from_micros(1);
        let (queue, drain) = queue();
        self.connections.insert(id, (drain, Parser::default()));
        self.input(Input::Arrived(id, (ip, 40_312).into(), queue));
        id
    }

    fn join(&mut self, name: &str) -> PeerId {
        let id = self.connect();
        self.send(id, JOIN, name.as_bytes());
        assert_eq!(self.read(id)[1], (JOIN, "\0".into()));
        id
    }

    fn send(&mut self, id: PeerId, kind: u8, payload: &[u8]) {
        let length = (payload.len() as u16).to_be_bytes();
        self.input(Input::Bytes(id, [&[kind][..], &length, payload].concat()));
    }

    fn input(&mut self, input: Input) {
        self.gateway.handle_input(input, self.now);
        self.run();
    }

    /// Carries out the requests as the front end and its member would.
    fn run(&mut self) {
        while let Some(request) = self.gateway.poll_request() {
            match request {
                GroupRequest::Admit(id, name) => {
                    let taken = self.members.values().any(|member| member.key() == name.key());
                    let outcome = if taken { Err(NameRefusal::InUse.into()) } else { Ok(name.clone()) };
                    if !taken {
                        self.members.insert(id, name.clone());
                        let address = "h:1".parse().unwrap();
                        let joined = Event::Joined { id, name, address, via: Via::Gateway, known: true };
                        self.gateway.handle_event(&joined, self.now);
                    }
                    self.gateway.handle_admission(id, outcome, self.now);
                }
                GroupRequest::Drop(id, _) => {
                    if let Some(name) = self.members.remove(&id) {
                        let (reason, detail) = (LeftReason::Left, String::new());
                        self.gateway.handle_event(&Event::Left { id, name, reason, detail }, self.now);
                    }
                }
                GroupRequest::Say(id, text) => {
                    self.said.push((id, text.clone()));
                    let from = self.members[&id].clone();
                    self.gateway.handle_event(&Event::Message(said(id, from, &text)), self.now);
                    self.gateway.handle_done(id, Ok(()), self.now);
                }
                GroupRequest::List => {
                    let members = self.members.iter().map(|(id, name)| (*id, name.clone())).collect();
                    self.gateway.handle_members(members, self.now);
                }
                GroupRequest::Direct { from, to, text } => {
                    let Some((id, name)) = self.members.iter().find(|(_, name)| name.as_str() == to) else {
                        self.gateway.handle_done(from, Err(format!("there is no member `{to}`")), self.now);
                        continue;
                    };
                    let private = private(from, self.members[&from].clone(), name.clone(), text);
                    let is_taken = self.gateway.handle_direct(*id, &private, None);
                    self.gateway.handle_done(from, Ok(()), self.now);
                    if !is_taken {
                        self.gateway.handle_undelivered(from, &to);
                    }
                }
            }
        }
    }

    /// Returns the whole frames for a client since the last call.
    fn read(&mut self, id: PeerId) -> Vec<(u8, String)> {
        let (drain, parser) = self.connections.get_mut(&id).unwrap();
        while let Some(Some(bytes)) = drain.next(&mut Vec::new()).now_or_never() {
            parser.feed(&bytes);
        }
        let frames = std::iter::from_fn(|| parser.next());
        frames.map(|frame| (frame.kind, String::from_utf8(frame.payload).unwrap())).collect()
    }

    fn is_open(&self, id: PeerId) -> bool {
        self.connections[&id].0.closed().now_or_never().is_none()
    }
}

fn message_id() -> MessageId {
    MessageId { session: history::Session::new(uuid::Uuid::nil()), number: 0 }
}

fn said(from_id: PeerId, from: Name, text: &str) -> Message {
    let (id, sent_at) = (message_id(), Timestamp::default());
    Message { id, from, from_id, text: text.into(), sent_at, earlier: false }
}

fn private(from_id: PeerId, from: Name, to: Name, text: String) -> Private {
    Private { id: message_id(), from, from_id, to, text, sent_at: Timestamp::default() }
}

fn text(kind: u8, text: &str) -> (u8, String) {
    (kind, text.to_owned())
}

#[test]
fn lists_that_are_asked_for_at_once_are_answered_at_the_pace_at_which_a_client_is_served() {
    let mut desk = Desk::new();
    let asker = desk.join("asker");
    (0..100).for_each(|n| _ = desk.join(&format!("a-user-with-a-name-{n:03}")));
    desk.read(asker);
    let list = [LIST, 0, 0];
    let asked = 1_300;
    desk.input(Input::Bytes(asker, list.repeat(asked)));
    let (mut answers, mut bytes, mut waited) = (0, 0, 0);
    while answers < asked {
        for (kind, text) in desk.read(asker) {
            assert_eq!(kind, LIST, "{text}");
            (answers, bytes) = (answers + 1, bytes + text.len());
        }
        let due = desk.gateway.poll_timeout().filter(|_| answers < asked);
        assert!(due.is_some() || answers == asked, "it is forgotten after {answers}");
        if let Some(due) = due {
            assert!(due > desk.now, "it is never busy");
            (desk.now, waited) = (desk.now + Duration::from_millis(100), waited + 1);
            desk.gateway.handle_timeout(desk.now);
            desk.run();
        }
    }
    let pace = bytes / (waited / 10 + 1);
    assert!((200 * 1024..320 * 1024).contains(&pace), "{bytes} bytes in {waited} tenths of a second");
    assert!(desk.gateway.poll_timeout().is_none());
    desk.input(Input::Bytes(asker, list.to_vec()));
    desk.now += Duration::from_secs(10);
    desk.gateway.handle_timeout(desk.now);
    desk.run();
    assert_eq!(desk.read(asker).len(), 1);
}

#[test]
fn the_first_frame_is_the_list_of_commands_and_the_newcomer_is_announced_to_itself_too() {
    let mut desk = Desk::new();
    let bob = desk.connect();
    assert_eq!(desk.read(bob), [text(MESSAGE, words::COMMANDS)]);
    desk.send(bob, JOIN, b"Bob");
    assert_eq!(desk.read(bob), [text(JOIN, "\0"), text(MESSAGE, "**Bob is joining the chat**")]);
}

#[test]
fn everybody_hears_what_is_said_but_who_said_it_and_who_has_not_joined() {
    let mut desk = Desk::new();
    let (bob, carol, stranger) = (desk.join("Bob"), desk.join("Carol"), desk.connect());
    for id in [bob, carol, stranger] {
        desk.read(id);
    }
    desk.send(bob, MESSAGE, "Hi\u{1b}[2J".as_bytes());
    assert_eq!(desk.read(carol), [text(MESSAGE, "[Bob] Hi\\u{1b}[2J")]);
    assert_eq!((desk.read(bob).len(), desk.read(stranger).len()), (0, 0));
    desk.send(carol, DIRECT, b"Bob psst");
    assert_eq!(desk.read(bob), [text(DIRECT, "[Carol -> you] psst")]);
    desk.send(carol, DIRECT, b"nobody psst");
    assert_eq!(desk.read(carol), [text(ERROR, "there is no member `nobody`")]);
    desk.send(carol, LIST, b"");
    let mut names: Vec<_> = desk.read(carol)[0].1.lines().map(ToOwned::to_owned).collect();
    names.sort_unstable();
    assert_eq!(names, ["Bob", "Carol"]);
}

#[test]
fn who_leaves_is_told_so_and_its_connection_ends() {
    let mut desk = Desk::new();
    let (bob, carol) = (desk.join("Bob"), desk.join("Carol"));
    desk.read(bob);
    desk.send(carol, LEAVE, b"");
    assert_eq!(desk.read(bob), [text(MESSAGE, "**Carol is leaving the chat**")]);
    assert_eq!(desk.read(carol).last(), Some(&text(MESSAGE, "**Carol is leaving the chat**")));
    assert!(!desk.is_open(carol) && desk.is_open(bob));
    desk.input(Input::Ended(bob));
    assert!(desk.members.is_empty() && !desk.is_open(bob));
}

#[test]
fn who_is_renamed_is_told_by_its_host_and_the_others_whom() {
    let mut desk = Desk::new();
    let (bob, carol) = (desk.join("Bob"), desk.join("Carol"));
    desk.read(bob);
    desk.read(carol);
    let (from, to): (Name, Name) = ("Bob".parse().unwrap(), "Bob-2".parse().unwrap());
    desk.gateway.handle_event(&Event::Renamed { id: bob, from, to }, desk.now);
    assert_eq!(desk.read(bob), [text(MESSAGE, "**You are now called Bob-2**")]);
    assert_eq!(desk.read(carol), [text(MESSAGE, "**Bob is now called Bob-2**")]);
    desk.send(carol, LEAVE, b"");
    desk.send(bob, JOIN, b"x");
    assert_eq!(desk.read(bob)[1], text(ERROR, "you are in the chat already, as Bob-2"));
}

#[test]
fn a_slow_reader_is_gone_with_an_error_and_nobody_waits_for_it() {
    let mut desk = Desk::new();
    let (slow, quick, talker) = (desk.join("slow"), desk.join("quick"), desk.join("talker"));
    let line = vec![b'x'; 60_000];
    for count in 0..40 {
        desk.send(talker, MESSAGE, &line);
        let frames = desk.read(quick);
        assert!(frames.iter().any(|(_, text)| text.starts_with("[talker] x")), "line {count}");
        desk.now += Duration::from_secs(1);
    }
    assert!(!desk.is_open(slow) && !desk.members.contains_key(&slow));
    let last = desk.read(slow);
    assert!(last.len() == 1 && last[0].0 == ERROR && last[0].1.contains("too slowly"), "{last:?}");
    assert!(desk.is_open(quick) && desk.members.len() == 2);
}

#[test]
fn a_half_frame_ends_its_connection_after_thirty_seconds() {
    let mut desk = Desk::new();
    let (bob, carol) = (desk.join("Bob"), desk.join("Carol"));
    desk.input(Input::Bytes(bob, vec![MESSAGE, 0]));
    let due = desk.gateway.poll_timeout().unwrap();
    assert_eq!(due, desk.now + client::FRAME_TIMEOUT);
    desk.gateway.handle_timeout(due - Duration::from_millis(1));
    desk.run();
    assert!(desk.is_open(bob));
    desk.now = due;
    desk.gateway.handle_timeout(due);
    desk.run();
    assert!(!desk.is_open(bob) && desk.is_open(carol) && desk.gateway.poll_timeout().is_none());
    assert_eq!(desk.read(bob).last().unwrap().0, ERROR);
    assert_eq!(desk.read(carol).last(), Some(&text(MESSAGE, "**Bob is leaving the chat**")));
}

#[test]
fn when_the_peer_leaves_its_clients_are_told() {
    let mut desk = Desk::new();
    let bob = desk.join("Bob");
    desk.gateway.close();
    assert_eq!(desk.read(bob).last(), Some(&text(ERROR, CLOSING)));
    assert!(!desk.is_open(bob));
}

/// Returns random bytes, most of which are frames.
fn noise(random: &mut SmallRng) -> Vec<u8> {
    let mut bytes = Vec::new();
    for _ in 0..random.random_range(1..6) {
        let kind = if random.random_bool(0.9) { random.random_range(0..7) } else { random.random() };
        let length = match random.random_range(0..50) {
            0 => random.random_range(0..70_000),
            1..10 => 0,
            _ => random.random_range(0..40_usize),
        };
        let words = ["Bob", "Carol ", "alice Hi", "é", "\u{1b}", " ", "x"];
        let mut payload = Vec::new();
        while payload.len() < length {
            match random.random_range(0..10) {
                0 => payload.push(random.random()),
                _ => payload.extend(words[random.random_range(0..words.len())].bytes()),
            }
        }
        payload.truncate(length.min(65_535));
        bytes.push(kind);
        bytes.extend((payload.len() as u16).to_be_bytes());
        bytes.extend(payload);
    }
    if random.random_bool(0.02) {
        bytes.truncate(bytes.len() / 2);
    }
    bytes
}

#[test]
fn whatever_clients_send_nobody_is_lost_and_nothing_is_kept() {
    let frames = std::env::var("FUZZ_FRAMES").ok().and_then(|frames| frames.parse().ok()).unwrap_or(20_000);
    let seed = std::env::var("FUZZ_SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or(7);
    let mut random = SmallRng::seed_from_u64(seed);
    let mut desk = Desk::new();
    let witness = desk.join("witness");
    let mut noisy: Vec<_> = (0..8).map(|_| desk.connect()).collect();
    let mut sent = 0;
    while sent < frames {
        let chosen = random.random_range(0..noisy.len());
        let bytes = noise(&mut random);
        sent += 3;
        for part in bytes.chunks(random.random_range(1..5_000)) {
            desk.input(Input::Bytes(noisy[chosen], part.to_vec()));
        }
        if random.random_bool(0.01) {
            desk.input(Input::Ended(noisy[chosen]));
        }
        if random.random_bool(0.01) {
            desk.now += Duration::from_secs(40);
            desk.gateway.handle_timeout(desk.now);
            desk.run();
        }
        for id in noisy.iter().chain([&witness]).copied().collect::<Vec<_>>() {
            desk.read(id);
        }
        for id in &mut noisy {
            if !desk.is_open(*id) {
                desk.connections.remove(id);
                *id = desk.connect();
            }
        }
    }
    desk.send(witness, LIST, b"");
    assert!(desk.read(witness).iter().any(|(kind, names)| *kind == LIST && names.contains("witness")), "seed {seed}");
    for id in noisy {
        desk.input(Input::Ended(id));
    }
    assert_eq!(desk.gateway.seats.len(), 1, "seed {seed}");
    assert!(desk.gateway.dues.is_empty() && desk.members.len() == 1);
}

#[test]
fn whoever_joins_nothing_makes_room_and_a_member_does_not() {
    let mut desk = Desk::new();
    let idle = desk.connect();
    let members: Vec<_> = (1..MAX_CLIENTS).map(|n| desk.join(&format!("member{n}"))).collect();
    let late = desk.join("late");
    let last = desk.read(idle).pop().expect("a last word");
    assert!(last.0 == ERROR && last.1.contains("no place left"), "{last:?}");
    let refused = desk.connect();
    assert!(desk.read(refused).iter().all(|(kind, why)| *kind == ERROR && why.contains("1000 clients")));
    assert_eq!((desk.gateway.seats.len(), desk.members.len()), (MAX_CLIENTS, members.len() + 1));
    assert!(desk.members.contains_key(&late));
}

#[test]
fn a_flood_of_strangers_from_one_place_pushes_out_nobody_from_another() {
    let mut desk = Desk::new();
    let slow = desk.connect_from([192, 0, 2, 1]);
    let flood: Vec<_> = (0..500).map(|_| desk.connect_from([192, 0, 2, 2])).collect();
    let (early, late) = flood.split_at(flood.len() + 1 - MAX_STRANGERS);
    assert!(early.iter().all(|id| !desk.is_open(*id)) && late.iter().all(|id| desk.is_open(*id)), "the oldest go");
    desk.send(slow, JOIN, b"slow");
    assert!(desk.members.contains_key(&slow));
}

#[test]
fn where_a_token_is_asked_for_only_who_says_it_may_join_and_a_wrong_one_ends_the_connection() {
    let token = "a token that nobody guesses";
    let mut desk = Desk { gateway: Gateway::new(Some(token.into())), ..Desk::new() };
    let (bob, eve) = (desk.connect(), desk.connect());
    desk.send(bob, JOIN, b"Bob");
    let refused = desk.read(bob).split_off(2);
    assert!(refused[0] == text(JOIN, "\u{1}") && refused[1].1.contains("asks for a token"), "{refused:?}");
    desk.send(bob, AUTH, token.as_bytes());
    desk.send(bob, JOIN, b"Bob");
    assert_eq!(desk.read(bob)[..2], [text(AUTH, "\0"), text(JOIN, "\0")]);

    desk.send(eve, AUTH, &token.as_bytes()[1..]);
    desk.send(eve, AUTH, token.as_bytes());
    desk.send(eve, JOIN, b"Eve");
    assert!(desk.is_open(eve) && desk.members.len() == 1, "the answer to a guess takes a while");
    desk.now += client::WRONG_TOKEN_PAUSE;
    desk.gateway.handle_timeout(desk.now);
    let last = desk.read(eve).split_off(2);
    assert!(!desk.is_open(eve) && last[0] == text(AUTH, "\u{1}") && last[1].1.contains("token is wrong"), "{last:?}");
}

#[test]
fn another_protocol_is_told_by_two_bytes_even_if_they_come_singly() {
    for (start, is_frame) in [(b"X\0\0", true), (b"GET", false)] {
        let mut desk = Desk::new();
        let client = desk.connect();
        start.iter().for_each(|byte| desk.input(Input::Bytes(client, vec![*byte])));
        assert_eq!(desk.is_open(client), is_frame, "{start:?}");
    }
}

proptest! {
    #[test]
    fn it_does_not_matter_how_a_conversation_is_cut(cuts in prop::collection::vec(1usize..40, 1..20), seed in 0u64..1000) {
        let mut random = SmallRng::seed_from_u64(seed);
        let conversation: Vec<u8> = (0..10).flat_map(|_| noise(&mut random)).take(20_000).collect();
        let mut heard = Vec::new();
        for cuts in [vec![conversation.len().max(1)], cuts] {
            let mut desk = Desk::new();
            let (witness, client) = (desk.join("witness"), desk.connect());
            let (mut rest, mut cuts) = (&conversation[..], cuts.iter().cycle());
            let mut answers = Vec::new();
            while !rest.is_empty() {
                let (part, later) = rest.split_at((*cuts.next().unwrap()).min(rest.len()));
                desk.input(Input::Bytes(client, part.to_vec()));
                answers.extend(desk.read(client));
                rest = later;
            }
            let said: Vec<_> = desk.said.iter().map(|(_, text)| text.clone()).collect();
            heard.push((answers, desk.read(witness), said));
        }
        prop_assert_eq!(&heard[0], &heard[1]);
    }
}

#[path = "release_tests.rs"]
mod releases;
