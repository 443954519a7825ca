//! The promises of a log: through random faults, and when one of its rules is broken.

mod aside;
mod beginning;
mod check;
mod clocks;
mod faults;
mod lost;
mod mutations;
mod promises;
mod regimes;
mod restoring;
mod sim;
mod statements;
mod stores;
mod succession;
mod superseded;

use bytes::Bytes;
use history::{Ballot, Entries, LogMessage, MessageId, Regime, RunningHash, Say, Session, SyncPiece};
use testkit::start;
use uuid::Uuid;

fn line(session: u64, number: u64) -> Say {
    let id = MessageId { session: Session::new(Uuid::from_u128(u128::from(session))), number };
    Say { id, lamport: number + 1, after: None, heads: Vec::new(), body: Bytes::from_static(b"a line"), author: None }
}

/// A leader's log from `start` on: `entries`, in the history `regime`. `hash` is of the entries before them.
fn sync(
    ballot: Ballot<u8>,
    regime: Regime<u8>,
    start: u64,
    hash: RunningHash,
    entries: impl Into<Entries<u8>>,
) -> LogMessage<u8> {
    let entries = entries.into();
    let len = start + entries.len();
    LogMessage::Sync(SyncPiece {
        ballot,
        regime: Some(regime),
        prior: None,
        start,
        hash: Some(hash),
        from: start,
        len,
        entries,
    })
}
