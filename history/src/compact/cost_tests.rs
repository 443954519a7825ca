//! Counts how often the members of a group hash a message.

use std::time::{Duration, Instant};

use uuid::Uuid;

use crate::sha256::HASHED;
use crate::{History, Limits, LogConfig, Session, To};

const MESSAGES: usize = 12;
const MESSAGE_BYTES: usize = 40_000;

/// The first three vote, and the first leads.
const MEMBERS: [u8; 4] = [0, 1, 2, 3];

#[test]
fn each_member_hashes_a_message_once() {
    for author in MEMBERS {
        assert_eq!(passes(author), MEMBERS.len());
    }
}

/// Returns how often each message of an author is hashed in the whole group.
fn passes(author: u8) -> usize {
    let mut group = Group::new();
    let before = group.members[0].log().decided();
    HASHED.set(0);
    for _ in 0..MESSAGES / 3 {
        for _ in 0..3 {
            group.members[usize::from(author)].say(None, vec![7; MESSAGE_BYTES].into(), group.now).unwrap();
            // Further messages follow before any follower has acknowledged this one.
            group.send(author);
            group.send(0);
        }
        group.run();
    }
    for member in &group.members {
        assert_eq!(member.log().decided(), before + MESSAGES as u64);
        assert_eq!(member.log().hash(), group.members[0].log().hash());
    }
    HASHED.get() / (MESSAGES * MESSAGE_BYTES)
}

struct Group {
    members: [History<u8>; 4],
    now: Instant,
}

impl Group {
    fn new() -> Self {
        let now = testkit::start();
        let members = MEMBERS.map(|me| {
            let session = Session::new(Uuid::from_u128(me.into()));
            let mut member = History::join(me, session, Limits::default(), LogConfig::default(), 1, now);
            member.log_mut().fix_voters(&MEMBERS[..3], now);
            member.begin(now);
            MEMBERS.into_iter().filter(|peer| *peer != me).for_each(|peer| member.handle_reachable(peer, now));
            member.handle_members(&MEMBERS, now);
            member.handle_leader(Some(0), now);
            member
        });
        let mut group = Self { members, now };
        group.run();
        group.members[0].lead(group.now);
        group
    }

    fn run(&mut self) {
        for _ in 0..100 {
            self.now += Duration::from_millis(10);
            MEMBERS.into_iter().for_each(|member| self.send(member));
        }
    }

    fn send(&mut self, from: u8) {
        let Self { ref mut members, now } = *self;
        let sender = usize::from(from);
        members[sender].handle_timeout(now);
        while let Some(write) = members[sender].poll_write() {
            members[sender].handle_written(write.ticket, now);
        }
        while let Some(transmit) = members[sender].poll_pool_transmit() {
            for to in MEMBERS.into_iter().filter(|to| *to != from && [To::All, To::One(*to)].contains(&transmit.to)) {
                members[usize::from(to)].handle_pool_message(from, transmit.message.clone(), now);
            }
        }
        while let Some(mut transmit) = members[sender].poll_log_transmit() {
            if let Some((to, accept)) = members[sender].split_accept(&mut transmit, now) {
                to.into_iter().for_each(|to| members[usize::from(to)].handle_compact(from, accept.clone(), now));
            }
            if let Some((to, catch_up_batch)) = members[sender].split_catch_up_batch(&mut transmit, now) {
                to.into_iter()
                    .for_each(|to| members[usize::from(to)].handle_catch_up_batch(from, catch_up_batch.clone(), now));
            }
            for to in transmit.to {
                assert!(format!("{:?}", transmit.message).len() < MESSAGE_BYTES, "a message has travelled twice");
                members[usize::from(to)].handle_log_message(from, transmit.message.clone(), now);
            }
        }
    }
}
