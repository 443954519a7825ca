//! The messages of a hostile member, for a fuzzer and for the test that replays its corpus.

use std::time::Duration;

use bytes::Bytes;
use overlay::{Incarnation, PeerId, PeerInfo};
use uuid::Uuid;

use crate::message::{Join, Message};
use crate::{Group, Memory, Now, Output, Settings, Timestamp};

/// Admits a member to a group, and lets it send the input. Each message has its length before it, in two bytes.
pub fn frames(mut input: &[u8], mut now: Now) {
    let me = peer(1);
    let hostile = peer(2);
    let from = hostile.id;
    let mut group = Group::new(founder(me), now);
    group.handle_reachable(hostile, true, now);
    let join = Message::Join(Join { name: "eve".parse().expect("this is a name"), member: true });
    let join = join.to_frame().expect("a join fits a frame").into();
    group.handle_frames(from, vec![join], now);
    while let Some(([high, low], rest)) = input.split_first_chunk() {
        let (frame, rest) = rest.split_at(usize::from(u16::from_be_bytes([*high, *low])).min(rest.len()));
        group.handle_frames(from, vec![Bytes::copy_from_slice(frame)], now);
        now.instant += Duration::from_millis(50);
        now.wall = Timestamp::from_millis(now.wall.as_millis() + 50);
        group.handle_timeout(now);
        while let Some(output) = group.poll_output() {
            assert!(!matches!(output, Output::Refused(_)), "a member made another leave");
        }
        input = rest;
    }
}

fn peer(number: u8) -> PeerInfo {
    let id = PeerId::new(Uuid::from_u128(number.into()));
    let name = format!("p{number}");
    PeerInfo { id, incarnation: Incarnation(1), name, address: "h:9".parse().expect("this is an address"), priority: 0 }
}

fn founder(me: PeerInfo) -> Settings {
    Settings {
        name: me.name.parse().expect("this is a name"),
        me,
        seeds: Vec::new(),
        fallbacks: Vec::new(),
        join_timeout: Duration::from_secs(10),
        heartbeat: Duration::from_millis(250),
        timeout: Duration::from_secs(1),
        seed: 7,
        memory: Memory::default(),
        disk: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_corpus_finds_nothing() {
        let now = || Now { instant: crate::clock::start(), wall: Timestamp::from_millis(1_000_000) };
        testkit::replay("frames", |input| frames(input, now()));
    }
}
