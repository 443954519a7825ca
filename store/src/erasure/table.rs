//! Lets an erasure treat the two tables of the log's hash chain alike.
//!
//! `entries` is the log itself. `aside` has the divergent suffix: entries that this member has accepted, and has then
//! moved out of the way of decided ones, for the next leader to settle. They may return to the log, so a retracted text
//! must be erased there too, and with the right hashes.

use history::{Entry, LogRecord};
use rusqlite::{Connection, OptionalExtension as _};

use crate::columns::{self, ENTRY, Unread};
use crate::unsigned::Unsigned;

/// A table of entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Table {
    Entries,
    /// The accepted entries that follow the index `fork` of the other table.
    DivergentSuffix,
}

impl Table {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Entries => "entries",
            Self::DivergentSuffix => "aside",
        }
    }
}

/// Returns the entry at an index, if there is one and an author has sent it.
pub(super) fn line_at(connection: &Connection, table: Table, index: u64) -> columns::Result<Option<LogRecord>> {
    let mut statement = connection.prepare_cached(&format!("SELECT {ENTRY} FROM {} WHERE idx = ?", table.name()))?;
    let Some(row) = statement.query_row([Unsigned(index)], |row| Ok(columns::entry(row))).optional()? else {
        return Ok(None);
    };
    let entry = row?.decode().map_err(|error| Unread::Damaged(format!("entry {index}: {error}")))?;
    Ok(if let Entry::Record(line) = &*entry { Some(line.clone()) } else { None })
}
