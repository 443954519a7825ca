//! Parts of forged stories, to break each rule with.

use std::collections::BTreeSet;
use std::time::Instant;

use election::{Epoch, Rank};
use group::Register;
use history::{Ballot, Config, Entry, HistoryId, MessageId, RunningHash, Session};
use overlay::PeerId;
use uuid::Uuid;

use super::convergence::{Confirmed, Stand};

pub(super) fn start() -> Instant {
    Instant::now()
}

pub(super) fn peer(n: u128) -> PeerId {
    PeerId::new(Uuid::from_u128(n))
}

pub(super) fn epoch(counter: u64, leader: PeerId) -> Epoch<PeerId> {
    Epoch { counter, leader }
}

pub(super) fn history_id(founder: u128) -> HistoryId<PeerId> {
    HistoryId::founded(peer(founder))
}

/// Of the first history.
pub(super) fn ballot(round: u64, leader: u128) -> Ballot<PeerId> {
    Ballot { history_id: history_id(1), round, peer: peer(leader) }
}

pub(super) fn hash(n: u16) -> RunningHash {
    RunningHash::default().then(&Entry::<PeerId>::Note { tag: n, body: bytes::Bytes::new() })
}

pub(super) fn line(number: u64) -> MessageId {
    MessageId { session: Session::new(Uuid::from_u128(7)), number }
}

/// So many members of a group at rest, led by the first.
pub(super) fn stands(count: u128) -> Vec<Stand> {
    let all = || (1..=count).map(peer);
    let name = |n| format!("p{n}");
    let stand = |n: u128| Stand {
        run: u32::try_from(n).expect("a few"),
        id: peer(n),
        names: (name(n), Some(name(n))),
        is_member: true,
        is_working: false,
        rank: Some(Rank { priority: 0, seniority: u64::try_from(n).expect("a few"), peer: peer(n) }),
        leader: Some((peer(1), 1)),
        version: Some((epoch(1, peer(1)), 4)),
        listed: all().count(),
        partners: all().filter(|other| *other != peer(n)).collect(),
        here: (1..=count).map(|n| (peer(n), name(n))).collect(),
        users: BTreeSet::new(),
        own_users: BTreeSet::new(),
        links: all().filter(|other| *other != peer(n)).collect(),
        register: Register::default(),
        log: Confirmed {
            ballots: (None, None),
            history_id: Some(history_id(1)),
            decided: 9,
            hash: hash(1),
            configs: vec![(1, Config { voters: all().collect(), tie_breaker: peer(1), fork: None })],
            waiting: 0,
        },
    };
    (1..=count).map(stand).collect()
}
