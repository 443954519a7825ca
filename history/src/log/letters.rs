//! Short logs for tests.
//!
//! A log is written as letters, such as `Cab`: a configuration of the voters 0, 1 and 2, and then two entries. A
//! replica is given by the round of the ballot under which it accepted its log, that log, and the prefix that it knows
//! to be decided. So `(1, "Cx", "Ca")` accepted `x` in round 1, and later learnt that `a` was decided in its place.
//! Round 0 means no ballot.

use bytes::Bytes;

use crate::log::effects::Effects;
use crate::log::replica::Replica;
use crate::log::{Config, Durable, Entries, Entry, Piece};
use crate::{Ballot, HistoryId};

/// Returns one entry for each letter. `C` is a configuration of three voters.
pub(super) fn entries(letters: &str) -> Entries<u8> {
    let entry = |letter| match letter {
        b'C' => Entry::Config(Config { voters: vec![0, 1, 2], tie_breaker: 0, fork: None }),
        _ => Entry::Note { tag: letter.into(), body: Bytes::new() },
    };
    letters.bytes().map(entry).map(Piece::from).collect()
}

pub(super) fn ballot(round: u64) -> Option<Ballot<u8>> {
    (round > 0).then_some(Ballot { history_id: HistoryId::founded(0), round, peer: 0 })
}

/// Returns a replica that has accepted a log in a round, and then learnt a prefix.
pub(super) fn replica(round: u64, log: &str, prefix: &str) -> Replica<u8> {
    let disk = Durable {
        promised: ballot(9),
        accepted: ballot(round),
        decided: 1,
        entries: entries(log),
        ..Durable::default()
    };
    let mut replica = Replica::new(0, disk, &mut Effects::new());
    replica.learn(entries(&prefix[1..]), None, &mut Effects::new());
    replica
}
