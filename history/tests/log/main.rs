//! The promises of a log: through random faults, and when one of its rules is broken.

mod beginning;
mod check;
mod clocks;
mod divergent_suffix;
mod faults;
mod histories;
mod lost;
mod mutations;
mod promises;
mod restoring;
mod sim;
mod statements;
mod stores;
mod succession;
mod superseded;

use bytes::Bytes;
use history::{Ballot, Entries, HistoryId, LogMessage, LogRecord, MessageId, RunningHash, Session, SyncPiece};
use testkit::start;
use uuid::Uuid;

fn record(session: u64, number: u64) -> LogRecord {
    let id = MessageId { session: Session::new(Uuid::from_u128(u128::from(session))), number };
    LogRecord {
        id,
        lamport: number + 1,
        after: None,
        heads: Vec::new(),
        body: Bytes::from_static(b"a line"),
        author: None,
    }
}

/// A leader's log from `start` on: `entries`, in the history `history_id`. `hash` is of the entries before them.
fn sync(
    ballot: Ballot<u8>,
    history_id: HistoryId<u8>,
    start: u64,
    hash: RunningHash,
    entries: impl Into<Entries<u8>>,
) -> LogMessage<u8> {
    let entries = entries.into();
    let len = start + entries.len();
    LogMessage::Sync(SyncPiece {
        ballot,
        history_id: Some(history_id),
        prior: None,
        start,
        hash: Some(hash),
        from: start,
        len,
        entries,
    })
}
