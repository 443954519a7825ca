//! Encodes the log's snapshots as bytes. This module does no I/O.
//!
//! A snapshot stands for all entries up to an index, so that a start need not read them. It includes a deduplication
//! table with a row for each sender's session. That table can outgrow the encoding that peers share, which is limited
//! to the length of a message. So the bytes consist of several pieces, each after its length:
//!
//! ```text
//! | length | head | length | up to 8,192 sessions | length | more sessions | ...
//! ```
//!
//! The application's state is not included, because it has a column of its own.

use bytes::Bytes;
use history::{Config, DedupTable, HistoryId, Lineage, RunningHash, SessionRow, Snapshot};
use overlay::{DecodeError, PeerId};

/// The most sessions in one piece, at 40 bytes each.
const PIECE_SESSIONS: usize = 8_192;

/// The fields outside the session rows: index, hash, configuration, index of the configuration, floor of the table,
/// number of rows, and lineage.
type Head = (u64, RunningHash, Config<PeerId>, u64, u64, u64, Lineage<PeerId>);

/// The same fields as older versions wrote them, without the lineage.
type OldHead = (u64, RunningHash, Config<PeerId>, u64, u64, u64);

/// Encodes a snapshot as pieces, each after its length (4 bytes, big-endian).
pub(super) fn encode(snapshot: &Snapshot<PeerId>) -> Result<Vec<u8>, DecodeError> {
    let Snapshot { index, hash, lineage, config, config_index, applied, .. } = snapshot;
    let mut bytes = Vec::new();
    let rows: Vec<SessionRow> = applied.rows().collect();
    let head = (index, hash, config, config_index, applied.floor(), rows.len() as u64, lineage);
    push(&mut bytes, &overlay::encode(&head)?);
    for piece in rows.chunks(PIECE_SESSIONS) {
        push(&mut bytes, &overlay::encode(piece)?);
    }
    Ok(bytes)
}

/// Decodes a snapshot. Returns `None` if the bytes are invalid. If they do not name the history, `history_id` is that
/// history.
pub(super) fn decode(
    mut bytes: &[u8],
    state: Bytes,
    history_id: Option<HistoryId<PeerId>>,
) -> Option<Snapshot<PeerId>> {
    let (index, hash, config, config_index, floor, count, lineage) = head(pop(&mut bytes)?, history_id)?;
    let mut rows = Vec::new();
    while !bytes.is_empty() {
        rows.extend(overlay::decode::<Vec<SessionRow>>(pop(&mut bytes)?).ok()?);
    }
    let applied = DedupTable::from_rows(floor, rows);
    let snapshot = Snapshot { index, hash, lineage, config, config_index, applied, state };
    // Bytes that are cut off between two pieces decode without an error, so only the count reveals that.
    (snapshot.applied.len() as u64 == count).then_some(snapshot)
}

/// Decodes the first piece, in its present form or in that of older versions.
fn head(bytes: &[u8], history_id: Option<HistoryId<PeerId>>) -> Option<Head> {
    if let Ok(head) = overlay::decode::<Head>(bytes) {
        return Some(head);
    }
    let (index, hash, config, config_index, floor, count): OldHead = overlay::decode(bytes).ok()?;
    let history_id = history_id?;
    // A founder's history (number 0) covers the log from its first index on.
    let from = if history_id.number == 0 { 1 } else { index };
    Some((index, hash, config, config_index, floor, count, Lineage::known_from(from, history_id)))
}

fn push(bytes: &mut Vec<u8>, piece: &[u8]) {
    let length = u32::try_from(piece.len()).expect("no piece is longer than a message");
    bytes.extend(length.to_be_bytes());
    bytes.extend(piece);
}

/// Takes the next piece off the front of the bytes.
fn pop<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (length, rest) = bytes.split_first_chunk()?;
    let (piece, rest) = rest.split_at_checked(usize::try_from(u32::from_be_bytes(*length)).ok()?)?;
    *bytes = rest;
    Some(piece)
}

#[cfg(test)]
mod tests {
    use history::{LogRecord, MAX_APPLIED_SESSIONS, MessageId, Session};
    use uuid::Uuid;

    use super::*;

    fn snapshot(sessions: u64) -> Snapshot<PeerId> {
        let peer = PeerId::new(Uuid::from_u128(9));
        let mut applied = DedupTable::default();
        for index in 1..=sessions {
            let id = MessageId { session: Session::new(Uuid::from_u128(u128::from(index * 7919 % 65_537))), number: 0 };
            applied.apply(
                &LogRecord { id, lamport: index, after: None, heads: vec![], body: Bytes::new(), author: None },
                index,
            );
        }
        let config = Config { voters: vec![peer], tie_breaker: peer, fork: None };
        let state = Bytes::from_static(b"of a program");
        let (hash, lineage) = (RunningHash::default(), Lineage::known_from(1, HistoryId::founded(peer)));
        Snapshot { index: sessions, hash, lineage, config, config_index: 1, applied, state }
    }

    #[test]
    fn a_snapshot_of_any_size_comes_back_as_it_was() {
        for sessions in [0, 1, 8_192, 8_193, MAX_APPLIED_SESSIONS as u64 + 9] {
            let snapshot = snapshot(sessions);
            let decoded = decode(&encode(&snapshot).unwrap(), snapshot.state.clone(), None);
            assert!(decoded.unwrap() == snapshot, "{sessions}");
        }
    }

    #[test]
    fn what_is_cut_off_is_no_snapshot() {
        let bytes = encode(&snapshot(3)).unwrap();
        for length in 0..bytes.len() {
            assert!(decode(&bytes[..length], Bytes::new(), None).is_none(), "{length}");
        }
    }

    #[test]
    fn a_snapshot_of_an_older_version_is_of_the_history_that_its_log_was_of() {
        let snapshot = snapshot(3);
        let Snapshot { index, hash, config, config_index, applied, state, lineage } = &snapshot;
        let rows: Vec<SessionRow> = applied.rows().collect();
        let mut bytes = Vec::new();
        let head = (index, hash, config, config_index, applied.floor(), rows.len() as u64);
        push(&mut bytes, &overlay::encode(&head).unwrap());
        push(&mut bytes, &overlay::encode(&rows).unwrap());
        assert!(decode(&bytes, state.clone(), lineage.history_id()).unwrap() == snapshot);
    }
}
