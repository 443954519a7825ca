//! Computes the running hash at any index of the stored log.
//!
//! Each entry's hash covers all earlier entries. To erase entry 900,000 without breaking that chain, its tombstone must
//! carry the hash up to 899,999.
//!
//! Only snapshots store that hash, and a group without `--voters` keeps just its latest one. The hash at an earlier
//! index therefore takes all entries from the start of the log, which is a second or two for a million. [`Hashes`]
//! remembers checkpoints along the way, so that only the first erasure of a run takes so long.

use std::collections::BTreeMap;

use history::{Entries, MAX_MESSAGE_BYTES, RunningHash};
use overlay::PeerId;
use rusqlite::Connection;

use super::table::Table;
use crate::columns::{self, ENTRY, Log, Unread};
use crate::log_bounds::LogBounds;
use crate::unsigned::{self, Unsigned};

/// The most checkpoints that are remembered, which take about 5 MB. At the limit, all are forgotten.
const MAX_CHECKPOINTS: usize = 65_536;

/// An index, and the running hash of the entries up to there.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Checkpoint {
    index: u64,
    hash: RunningHash,
}

/// The known hashes of decided entries.
#[derive(Debug, Default)]
pub(crate) struct Hashes {
    /// The log's number of cuts and its base when they were computed. If either changes, it may have another history.
    of_log: (u64, u64),
    known: BTreeMap<u64, RunningHash>,
}

impl Hashes {
    /// Returns the checkpoint at a decided index that is not before the start of the log.
    pub(super) fn checkpoint(&mut self, connection: &Connection, index: u64) -> columns::Result<Checkpoint> {
        let Log { bounds, history_id, .. } = columns::log(connection)?;
        if self.of_log != (bounds.cuts, bounds.base) || self.known.len() >= MAX_CHECKPOINTS {
            *self = Self { of_log: (bounds.cuts, bounds.base), known: BTreeMap::new() };
        }
        // The work begins at the nearest known hash, which is either a remembered one or that of a snapshot.
        let mut reached = match self.known.range(..=index).next_back() {
            Some((&index, &hash)) => Checkpoint { index, hash },
            None => Checkpoint::default(),
        };
        let mut latest = connection.prepare_cached("SELECT coalesce(max(idx), 0) FROM snapshot WHERE idx <= ?")?;
        let snapshot_index = latest.query_row([Unsigned(index)], unsigned::first)?;
        if reached.index < snapshot_index
            && let Some(snapshot) = columns::snapshots_at(connection, &snapshot_index.to_string(), history_id)?.pop()
        {
            reached = Checkpoint { index: snapshot.index, hash: snapshot.hash };
        }
        while reached.index < index {
            reached = advance(connection, Table::Entries, reached, index)?;
            self.known.insert(reached.index, reached.hash);
        }
        Ok(reached)
    }
}

/// Returns the hash at the index `end` of a table, from a checkpoint in `entries` that is not far before it.
pub(super) fn hash_along(
    connection: &Connection,
    table: Table,
    start: Checkpoint,
    end: u64,
    bounds: LogBounds,
) -> columns::Result<RunningHash> {
    // Entries that are set aside branch off the log at `fork`, so their chain runs through `entries` up to there.
    let last_shared = match (table, bounds.fork) {
        (Table::Entries, _) => end,
        (Table::DivergentSuffix, Some(fork)) if start.index <= fork => fork,
        (Table::DivergentSuffix, _) => {
            return Err(Unread::Damaged("entries are set aside within the decided ones".into()));
        }
    };
    let mut reached = start;
    while reached.index < last_shared {
        reached = advance(connection, Table::Entries, reached, last_shared)?;
    }
    while reached.index < end {
        reached = advance(connection, table, reached, end)?;
    }
    Ok(reached.hash)
}

/// Hashes the next few entries of a table, at least one and none after the index `end`.
fn advance(connection: &Connection, table: Table, from: Checkpoint, end: u64) -> columns::Result<Checkpoint> {
    let sql = format!("SELECT {ENTRY} FROM {} WHERE idx > ? ORDER BY idx", table.name());
    let mut count = 0;
    let mut bytes = 0;
    let entries: Entries<PeerId> = columns::entries(connection, &sql, from.index, |weight| {
        let has_room = from.index + count < end && bytes < MAX_MESSAGE_BYTES;
        count += 1;
        bytes += weight;
        has_room
    })?;
    if entries.is_empty() {
        return Err(Unread::Damaged(format!("entry {} is lost", from.index + 1)));
    }
    Ok(Checkpoint { index: from.index + entries.len(), hash: entries.hash_after(from.hash, 0..entries.len()) })
}
