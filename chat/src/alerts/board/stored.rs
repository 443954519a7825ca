//! Reads the board of alerts from the disk after a restart.
//!
//! The board is stored as records of the kind [`Record::ALERT`], whose key is an `Option<Key>`:
//!
//! | key | value |
//! | --- | --- |
//! | `Some(key)` | the [`Row`] of one alert, which the table writes |
//! | `None` | the *header*: the position in the log that the rows cover, and what they may lack |
//!
//! For example, a member with two alerts that has read 500 entries has three records. It restores the two rows, and
//! reads on from entry 501. If one record is damaged, the header would claim more than the rows hold. So the caller
//! then deletes them all, and builds the board again from the log.

use group::Record;
use overlay::decode;

use super::reader::Checkpoint;
use super::row::{Key, Row};
use super::table::Losses;

/// What an earlier process has stored. The default is an empty board at the start of the log.
#[derive(Default)]
pub(super) struct StoredBoard {
    pub(super) checkpoint: Checkpoint,
    pub(super) losses: Losses,
    pub(super) rows: Vec<Row>,
}

impl StoredBoard {
    /// Reads the board from all of a member's records. Returns `None` if one of the board's records is damaged.
    pub(super) fn read(records: &[Record]) -> Option<Self> {
        let mut stored = Self::default();
        for record in of_board(records) {
            let key: Option<Key> = decode(&record.key).ok()?;
            let value = record.value.as_ref()?;
            if key.is_none() {
                (stored.checkpoint, stored.losses) = decode(value).ok()?;
                continue;
            }
            let row: Row = decode(value).ok()?;
            // `Row::latest` would panic on such a row.
            if row.posts.is_empty() {
                return None;
            }
            stored.rows.push(row);
        }
        Some(stored)
    }
}

/// Returns the record that stores the header.
pub(super) fn header_record(checkpoint: &Checkpoint, losses: Losses) -> Record {
    Record::put(Record::ALERT, &None::<Key>, &(checkpoint, losses))
}

/// Returns the records that delete the header and all rows.
pub(super) fn delete_all(records: &[Record]) -> Vec<Record> {
    of_board(records).map(|record| Record { value: None, ..record.clone() }).collect()
}

fn of_board(records: &[Record]) -> impl Iterator<Item = &Record> {
    records.iter().filter(|record| record.kind == Record::ALERT)
}
