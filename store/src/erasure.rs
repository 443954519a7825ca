//! Replaces the rows of retracted messages by tombstones.
//!
//! A retracted password may be in several tables: in the log, among the unconfirmed messages, or among those that a
//! merge has cut from the log. A [`Plan`] lists those rows, and this module rewrites each of them. The log is a hash
//! chain, so a tombstone in it carries the running hashes around the entry. Otherwise this member would seem to have
//! diverged.
//!
//! In a running store, the plan is made on another thread, and the tables may have changed since. So each row is read
//! again, and left alone if it no longer fits the plan. [`erasing`](crate::erasing) then makes another plan.

mod hashes;
mod plan;
mod table;

use chat::Eraser;
use history::{Entries, Entry, Piece};
use rusqlite::{Connection, OptionalExtension as _, params};

pub(super) use self::hashes::Hashes;
use self::hashes::{Checkpoint, hash_along};
use self::plan::Place;
pub(super) use self::plan::Plan;
use self::table::{Table, line_at};
use crate::columns::{self, Unread};
use crate::log_bounds::LogBounds;
use crate::{displaced, stranded};

/// Erases messages in a database that nobody else uses. Returns true if it had any.
pub(super) fn erase_at_once(connection: &Connection, eraser: Eraser) -> columns::Result<bool> {
    let plan = Plan::new(connection, eraser, &mut Hashes::default())?;
    for place in &plan.places {
        erase(connection, *place, &plan, plan.bounds)?;
    }
    Ok(!plan.places.is_empty())
}

/// Replaces the rows of a plan in the writer's transaction, in which the log has these `bounds` by now.
pub(super) fn carry_out(connection: &Connection, plan: &Plan, bounds: LogBounds) -> rusqlite::Result<()> {
    for place in &plan.places {
        match erase(connection, *place, plan, bounds) {
            Err(Unread::Sql(error)) => return Err(error),
            // The next plan finds the damage and reports it. The batches in this transaction need not fail for it.
            Err(Unread::Damaged(_)) | Ok(()) => {}
        }
    }
    Ok(())
}

/// Erases the row at an index, if that still has a message to erase.
fn erase(connection: &Connection, place: Place, plan: &Plan, bounds: LogBounds) -> columns::Result<()> {
    let eraser = &*plan.eraser;
    match place {
        // After a cut, the plan's hashes may be those of another history.
        Place::Logged { .. } if (bounds.cuts, bounds.base) != (plan.bounds.cuts, plan.bounds.base) => {}
        Place::Logged { table, index, start, .. } => erase_entry(connection, table, index, start, eraser, bounds)?,
        Place::Displaced { id, lamport } => {
            let (session, _) = displaced::key(id);
            let key = params![lamport.cast_signed(), session];
            let sql = "SELECT session, number, line, checksum FROM displaced WHERE lamport = ? AND session = ?";
            let Some(line) = connection.query_row(sql, key, |row| Ok(columns::line(row))).optional()? else {
                return Ok(());
            };
            if let Some(tombstone) = line?.erased(eraser, None) {
                let (line, sum) = columns::encode_line(&tombstone)?;
                let sql = "UPDATE displaced SET line = ?, checksum = ? WHERE lamport = ? AND session = ?";
                connection.execute(sql, params![line, sum, lamport.cast_signed(), session])?;
            }
        }
        Place::Pooled(id) => {
            let sql = "SELECT session, number, line, checksum FROM pool WHERE session = ? AND number = ?";
            let line = connection.query_row(sql, displaced::key(id), |row| Ok(columns::line(row))).optional()?;
            if let Some(tombstone) = line.transpose()?.and_then(|line| line.erased(eraser, None)) {
                columns::write_pool_line(connection, &tombstone)?;
            }
        }
        Place::Stranded(id) => {
            let stranded = stranded::find(connection, id)?;
            if let Some(text) = stranded.and_then(|line| eraser.remaining_text(&line.message, None)) {
                let (session, number) = displaced::key(id);
                let sql = "UPDATE former SET text = ? WHERE session = ? AND number = ?";
                connection.execute(sql, params![text, session, number])?;
            }
        }
    }
    Ok(())
}

/// Erases an entry, whose hashes follow from the checkpoint `start`. An entry without one is no part of the chain.
fn erase_entry(
    connection: &Connection,
    table: Table,
    index: u64,
    start: Option<Checkpoint>,
    eraser: &Eraser,
    bounds: LogBounds,
) -> columns::Result<()> {
    let Some(line) = line_at(connection, table, index)? else { return Ok(()) };
    let before = match start {
        // The plan has hashed only the decided entries, because the others may have changed since.
        Some(start) => Some(hash_along(connection, table, start, index - 1, bounds)?),
        None => None,
    };
    if let Some(tombstone) = line.erased(eraser, before) {
        let entries = Entries::from_iter([Piece::from(Entry::Record(tombstone))]);
        columns::replace_entries(connection, table.name(), index - 1, &entries)?;
    }
    Ok(())
}
