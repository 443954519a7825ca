//! Tests that a member ignores what a peer has no right to say.
//!
//! A *stranger* is reachable but not in the roster, and may do little more than ask to join. A member may not speak,
//! vote or answer in the name of another. The tests build such messages by hand, pass them to members on the simulated
//! network of the parent module, and check that nothing is shown, counted or answered. The last test spoils messages of
//! every kind at random, and checks that none of them stops a member.

use std::sync::Arc;

use history::{Author, Entry, LogRecord, Message as Said, Session};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::users::user;
use super::*;
use crate::body::{Body, Line};
use crate::message::golden::golden;
use crate::message::{CAST, Claim, Incoming, Join, PrivateLine, Request, Response, read_frame};
use crate::register::{Barred, Decision};

/// The number of spoilt messages of each kind, for each sender.
const MADE: usize = 150;

/// Returns the only run of a peer in these tests, as an author.
fn run(peer: PeerId) -> Author {
    Author::new(peer.uuid(), 1)
}

/// Returns a private message in the session of a sender.
fn private(sender: PeerId, number: u64, from: PeerId, to: PeerId) -> Message {
    let id = MessageId { session: run(sender).private_session(), number };
    Message::Private(PrivateLine { id, from, to, sent_at: Timestamp::default(), text: "psst".into() })
}

/// Returns a record with this author in any session.
fn line(session: Session, author: Option<Author>, body: &Body) -> LogRecord {
    let (id, body) = (MessageId { session, number: 0 }, overlay::encode(body).unwrap().into());
    LogRecord { id, lamport: 5, after: None, heads: Vec::new(), body, author }
}

/// Changes the records that a leader's message adds to the log. Returns true if there are any.
fn with_entries(frame: &mut Bytes, change: impl Fn(&mut LogRecord)) -> bool {
    let Ok(Incoming::Message(message)) = read_frame(frame.clone()) else { return false };
    let Message::Log(mut log) = *message else { return false };
    let history::LogMessage::Accept { entries, .. } = &mut *log else { return false };
    let mut changed = false;
    let altered = entries.iter().map(|mut entry| {
        if let Entry::Record(record) = Arc::make_mut(&mut entry) {
            change(record);
            changed = true;
        }
        entry
    });
    *entries = altered.collect();
    *frame = super::frame(&Message::Log(log));
    changed
}

fn text(text: &str) -> Body {
    Body::Line(Line { name: "bob".parse().unwrap(), sent_at: Timestamp::default(), text: text.into() })
}

impl Net {
    /// Hands a frame to a member, as if a peer in its reach had sent it.
    fn hand_in(&mut self, at: PeerId, from: PeerId, frame: Vec<u8>) {
        let now = self.now;
        self.minds.get_mut(&at).unwrap().group.handle_frames(from, vec![frame.into()], now);
        self.run_outputs(at);
    }

    /// Adds a peer that a member reaches, and that never asked to join.
    fn stranger(&mut self, at: PeerId) -> PeerId {
        let id = PeerId::new(Uuid::from_u128(0xbad));
        let address = "bad:1".parse().unwrap();
        let info = PeerInfo { id, incarnation: Incarnation(1), name: "bob".into(), address, priority: 9 };
        let now = self.now;
        self.minds.get_mut(&at).unwrap().group.handle_reachable(info, true, now);
        self.run_outputs(at);
        id
    }

    /// Returns the peers that a member caught speaking for others.
    fn forgers(&self, at: PeerId) -> Vec<PeerId> {
        self.minds[&at].group.engine.forgers.known.iter().copied().collect()
    }

    fn privates(&self, at: PeerId) -> Vec<(PeerId, String)> {
        let private = |event: &Event| match event {
            Event::Private(private) => Some((private.from_id, private.from.to_string())),
            _ => None,
        };
        self.minds[&at].events.iter().filter_map(private).collect()
    }
}

#[test]
fn a_stranger_says_nothing_in_a_group_and_is_answered_nothing() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    let stranger = net.stranger(ids[0]);
    let said = line(run(ids[1]).session(), Some(run(ids[1])), &text("I resign"));
    let claim = Claim::Here(Join { name: "dora".parse().unwrap(), member: false });
    let bob = Barred { id: ids[1], name: "bob".parse().unwrap() };
    let (told, sent) = (net.minds[&ids[0]].events.len(), net.in_flight.len());
    for message in [
        Message::Pool(Said::Records(said.into())),
        private(ids[1], 1, ids[1], ids[0]),
        private(stranger, 2, stranger, ids[0]),
        Message::Claims(vec![(ids[1], claim)]),
        Message::Request(1, Request::Calc("6*7".into())),
        Message::Request(2, Request::Members),
        Message::Decisions(vec![Decision { number: 1, bars: true, peer: bob }]),
    ] {
        net.hand_in(ids[0], stranger, message.to_frame().unwrap());
    }
    net.hand_in(ids[0], stranger, vec![CAST, 1, 2, 3]);
    assert_eq!((net.minds[&ids[0]].events.len(), net.in_flight.len()), (told, sent));
}

#[test]
fn casts_come_in_their_order_around_the_messages_between_them() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    let told = net.minds[&ids[0]].events.len();
    let private = private(ids[1], 1, ids[1], ids[0]).to_frame().unwrap();
    let frames = [vec![CAST, 1], vec![CAST, 2], private, vec![CAST, 3]].map(Bytes::from);
    let now = net.now;
    net.minds.get_mut(&ids[0]).unwrap().group.handle_frames(ids[1], frames.to_vec(), now);
    net.run_outputs(ids[0]);
    let come = net.minds[&ids[0]].events[told..].iter().map(|event| match event {
        Event::Cast { from, bytes } if *from == ids[1] => bytes[0],
        _ => 0,
    });
    assert!(come.eq([1, 2, 0, 3]));
}

#[test]
fn a_private_line_is_from_whoever_sent_it_whatever_it_says() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.hand_in(ids[0], ids[2], private(ids[2], 1, ids[2], ids[0]).to_frame().unwrap());
    // Carol speaks for Bob, who does not use her gateway.
    net.hand_in(ids[0], ids[2], private(ids[2], 2, ids[1], ids[0]).to_frame().unwrap());
    assert_eq!(net.privates(ids[0]), [(ids[2], "carol".into())]);
}

#[test]
fn a_private_line_does_not_take_the_place_of_one_that_another_sends() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    // Carol uses the id that Bob's first private message has.
    net.hand_in(ids[0], ids[2], private(ids[1], 0, ids[2], ids[0]).to_frame().unwrap());
    net.hand_in(ids[0], ids[1], private(ids[1], 0, ids[1], ids[0]).to_frame().unwrap());
    assert_eq!(net.privates(ids[0]), [(ids[1], "bob".into())]);
    assert_eq!(net.forgers(ids[0]), [ids[2]]);
}

#[test]
fn a_line_or_vote_in_the_name_of_another_is_neither_shown_nor_counted() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    let now = net.now;
    net.minds.get_mut(&ids[0]).unwrap().group.propose(1, "Shall we?".into(), now);
    net.run_outputs(ids[0]);
    net.run(500);
    let proposal = net.minds[&ids[0]].group.proposals()[0].id;
    let [bob, carol] = [ids[1], ids[2]].map(run);
    let vote = Body::Vote { proposal, name: "bob".parse().unwrap(), consent: false };
    let user = Author::new(ids[1].uuid(), 1).speaking_for(Author::user_id(ids[1].uuid(), 7));
    for said in [
        line(carol.session(), Some(bob), &text("I resign")),
        line(carol.session(), Some(bob), &vote),
        line(carol.session(), user, &text("I am Bob's user")),
        line(carol.session(), None, &text("I said this long ago")),
    ] {
        for at in &ids[..2] {
            net.hand_in(*at, ids[2], Message::Pool(Said::Records(said.clone().into())).to_frame().unwrap());
        }
    }
    net.run(500);
    for at in &ids[..2] {
        assert_eq!((net.heard(*at), net.forgers(*at)), (Vec::new(), vec![ids[2]]));
        assert_eq!(net.minds[at].group.proposals()[0].state, ProposalState::Open);
    }
    // What she says in her own name counts.
    net.say(ids[2], "It was a joke");
    net.run(500);
    assert_eq!(net.heard(ids[0]), ["It was a joke"]);
}

#[test]
fn a_leader_cannot_put_a_line_in_the_name_of_another_into_the_history() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    let forged = line(run(ids[1]).session(), Some(run(ids[0])), &text("I resign"));
    net.run(5_000);
    net.say(ids[0], "Hi");
    // This leader's own table refuses the record, so it puts the record into its messages.
    let changed = net
        .in_flight
        .iter_mut()
        .filter_map(|(_, _, frame)| with_entries(frame, |record| *record = forged.clone()).then_some(()));
    assert_eq!(changed.count(), 2);
    net.run(500);
    net.say(ids[1], "I stay");
    net.run(1_000);
    assert!(net.heard(ids[2]).contains(&"I stay") && !net.heard(ids[2]).contains(&"I resign"));
}

#[test]
fn members_notice_that_the_leader_changed_a_line() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.run(5_000);
    net.say(ids[1], "I stay");
    for (from, to, frame) in std::mem::take(&mut net.in_flight) {
        net.hand_in(to, from, frame.to_vec());
    }
    let resign = Bytes::from(overlay::encode(&text("I resign")).unwrap());
    let entries = net.in_flight.iter_mut().filter(|(from, ..)| *from == ids[0]);
    let changed =
        entries.filter_map(|(_, _, frame)| with_entries(frame, |record| record.body = resign.clone()).then_some(()));
    assert_eq!(changed.count(), 2);
    net.run(500);
    let is_alarm = |event: &Event| matches!(event, Event::Alarm(what) if what.contains("not what its author said"));
    assert!(ids[1..].iter().all(|id| net.told(*id, is_alarm) == 1));
}

#[test]
fn an_answer_is_taken_from_whom_was_asked_alone() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    let (asker, now) = (ids[1], net.now);
    net.minds.get_mut(&asker).unwrap().group.calc(7, "6*7".into(), now);
    net.run_outputs(asker);
    net.hand_in(asker, ids[2], Message::Response(7, Response::Value(Ok(1.0))).to_frame().unwrap());
    net.run(50);
    let answer = |output: &Output| match output {
        Output::Calculated(id, answer) => Some((*id, answer.clone())),
        _ => None,
    };
    let answers: Vec<_> = net.minds[&asker].outputs.iter().filter_map(answer).collect();
    assert_eq!(answers, [(7, Ok(42.0))]);
}

#[test]
fn only_the_leader_refuses_a_users_name() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.admit(ids[1], user(1), "dora");
    let refused = Message::Refused { user: user(1), name: "dora".parse().unwrap(), refusal: NameRefusal::TooManyUsers };
    net.hand_in(ids[1], ids[2], refused.to_frame().unwrap());
    net.run(100);
    assert_eq!(net.outcomes(ids[1]), [(user(1), Ok("dora".into()))]);
}

#[test]
fn whoever_claims_the_address_of_a_member_that_lives_does_not_get_its_name() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    let address = net.minds[&ids[1]].group.me().address.clone();
    let claims = net.start_at("bob", address, &ids[..1]);
    net.run(500);
    assert!(net.minds[&claims].outputs.is_empty(), "it may be right, if the end of the other was not noticed yet");
    net.run(2_000);
    assert!(matches!(net.minds[&claims].outputs[..], [Output::Refused(NameRefusal::InUse)]));
    assert_eq!(net.names(ids[0]), ["alice", "bob"]);
}

/// Returns a message with some bytes changed, with the id of a member in it, or cut short.
fn spoilt(frame: &[u8], ids: &[PeerId], random: &mut SmallRng) -> Vec<u8> {
    let mut frame = frame.to_vec();
    for _ in 0..random.random_range(1..4) {
        let at = random.random_range(1..frame.len());
        match random.random_range(0..5) {
            0 => frame.truncate(at + 1),
            1 if at + 16 <= frame.len() => {
                let id = ids[random.random_range(0..ids.len())];
                frame[at..at + 16].copy_from_slice(id.uuid().as_bytes());
            }
            2 => frame[at] = 0xff,
            3 => frame[at] = frame[at].wrapping_add(1),
            _ => frame[at] = random.random(),
        }
    }
    frame
}

#[test]
fn nothing_that_a_peer_makes_of_any_message_stops_a_member() {
    let seed = testkit::seed("FUZZ_SEED");
    println!("to replay: FUZZ_SEED={seed}");
    let mut random = SmallRng::seed_from_u64(seed);
    for (message, _) in golden() {
        let mut net = Net::new();
        let mut ids = net.founder_and(&["bob"]);
        ids.push(net.stranger(ids[0]));
        let frame = message.to_frame().unwrap();
        for _ in 0..MADE {
            for from in [ids[1], ids[2]] {
                let spoilt = spoilt(&frame, &ids, &mut random);
                // Any member may remove another.
                let names_it = spoilt.windows(16).any(|bytes| bytes == ids[0].uuid().as_bytes());
                if !(from == ids[1] && message.kind() == "Decisions" && names_it) {
                    net.hand_in(ids[0], from, spoilt);
                }
            }
            net.run(20);
        }
        assert!(net.minds[&ids[0]].group.is_member(), "{}", message.kind());
    }
}
