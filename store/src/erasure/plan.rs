//! Finds the rows that still have the text of a retracted message.
//!
//! One message can be in several places. It may be in the log, and still in `pool` from before it was confirmed. A
//! change of leader may have moved it to `aside`, or a merge to `displaced` and `former`. The annotation that its
//! sender wrote just before it may hold the name of its file. And if a client sent it twice, there is a repeat, which
//! readers never saw but the disk has.
//!
//! A [`Plan`] lists all these rows. Making one only reads, and does the slow hashing, so that the writer has little
//! left to do.

use std::collections::BTreeSet;
use std::sync::Arc;

use chat::Eraser;
use history::{Entry, LogRecord, MessageId};
use overlay::PeerId;
use rusqlite::Connection;

use super::hashes::{Checkpoint, Hashes, hash_along};
use super::table::{Table, line_at};
use crate::columns;
use crate::log_bounds::LogBounds;
use crate::messages::IS_ANNOTATION;
use crate::row::decode_said;
use crate::{displaced, stranded, unsigned};

/// The rows to erase, as of one moment.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// It names all repeats that were found, so it need not see their annotations again.
    pub(crate) eraser: Arc<Eraser>,
    pub(super) places: Vec<Place>,
    /// The bounds of the log at that moment.
    pub(super) bounds: LogBounds,
}

/// A row with a message, or with its annotation.
#[derive(Clone, Copy, Debug)]
pub(super) enum Place {
    /// A row of `entries` or `aside`.
    Logged {
        id: MessageId,
        table: Table,
        index: u64,
        /// The last decided entry before it. A row from before the start of the log is never hashed, and has none.
        start: Option<Checkpoint>,
    },
    /// A row of `displaced`, which has the confirmed entries that a merge has cut from the log.
    Displaced { id: MessageId, lamport: u64 },
    /// A row of `pool`, which has the unconfirmed messages.
    Pooled(MessageId),
    /// A row of `former`, which has the texts of messages that have left the history.
    Stranded(MessageId),
}

impl Plan {
    /// Finds the rows. The caller must be in a transaction.
    pub(crate) fn new(connection: &Connection, mut eraser: Eraser, hashes: &mut Hashes) -> columns::Result<Self> {
        if eraser.may_have_repeats() {
            find_repeats(connection, &mut eraser)?;
        }
        let bounds = columns::log(connection)?.bounds;
        let mut plan = Self { eraser: Arc::new(eraser), places: Vec::new(), bounds };
        if plan.eraser.messages().next().is_some() {
            plan.add_entries(connection, hashes)?;
            plan.add_divergent_suffix(connection, hashes)?;
            plan.add_displaced(connection)?;
            plan.add_pool(connection)?;
        }
        Ok(plan)
    }

    /// Returns the entries of the log that are to be erased, each with its index.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (u64, MessageId)> {
        self.places.iter().filter_map(|place| match *place {
            Place::Logged { id, table: Table::Entries, index, .. } => Some((index, id)),
            _ => None,
        })
    }

    /// Returns true if there is no row to erase.
    pub(crate) fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// Takes some of the rows out of this plan, and returns a plan for them.
    pub(crate) fn take(&mut self, rows: usize) -> Self {
        let places = self.places.split_off(self.places.len().saturating_sub(rows));
        Self { places, eraser: self.eraser.clone(), bounds: self.bounds }
    }

    /// Adds the rows of `entries`, which are looked up by the messages' ids.
    fn add_entries(&mut self, connection: &Connection, hashes: &mut Hashes) -> columns::Result<()> {
        let mut messages = connection.prepare_cached("SELECT idx FROM entries WHERE session = ? AND number = ?")?;
        let mut annotations = connection.prepare_cached(&format!("SELECT idx FROM entries WHERE {IS_ANNOTATION}"))?;
        let mut indexes = BTreeSet::new();
        for id in self.eraser.messages() {
            // An annotation has the session of its message, and the number before it. This is its key in the SQL index.
            let annotation =
                [id.session.uuid().as_bytes().as_slice(), &id.number.wrapping_sub(1).to_be_bytes()].concat();
            let of_message = messages.query_map(displaced::key(id), unsigned::first)?;
            for index in of_message.chain(annotations.query_map([annotation], unsigned::first)?) {
                indexes.insert(index?);
            }
        }
        // In this order, each hash follows from the one before.
        for index in indexes {
            self.add_entry(connection, Table::Entries, index, hashes)?;
        }
        Ok(())
    }

    fn add_divergent_suffix(&mut self, connection: &Connection, hashes: &mut Hashes) -> columns::Result<()> {
        // The next leader may need these very entries, so they must stay as they are if their hashes are unknown.
        let Some(fork) = self.bounds.fork.filter(|fork| self.bounds.base <= *fork) else { return Ok(()) };
        for index in fork + 1..=fork + self.bounds.divergent_suffix {
            self.add_entry(connection, Table::DivergentSuffix, index, hashes)?;
        }
        Ok(())
    }

    /// Adds the entry at an index if it must be erased, with the checkpoint from which the writer can hash it.
    fn add_entry(
        &mut self,
        connection: &Connection,
        table: Table,
        index: u64,
        hashes: &mut Hashes,
    ) -> columns::Result<()> {
        let Some(line) = line_at(connection, table, index)? else { return Ok(()) };
        if !self.must_erase(&line) {
            return Ok(());
        }
        let mut start = None;
        if self.bounds.base < index {
            let last_shared = if table == Table::DivergentSuffix { self.bounds.fork.unwrap_or(0) } else { index - 1 };
            let checkpoint = hashes.checkpoint(connection, last_shared.min(self.bounds.decided))?;
            // The writer leaves a row alone if it cannot hash the rest, and the same plan would then be made for ever.
            hash_along(connection, table, checkpoint, index - 1, self.bounds)?;
            start = Some(checkpoint);
        }
        self.places.push(Place::Logged { id: line.id, table, index, start });
        Ok(())
    }

    /// Adds the rows that a merge has saved.
    fn add_displaced(&mut self, connection: &Connection) -> columns::Result<()> {
        let mut statement = connection.prepare_cached("SELECT session, number, line, checksum FROM displaced")?;
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            let id = MessageId { session: displaced::session(row.get(0)?), number: unsigned::column(row, 1)? };
            if self.eraser.concerns(id) {
                let line = columns::line(row)?;
                if self.must_erase(&line) {
                    self.places.push(Place::Displaced { id, lamport: line.lamport });
                }
            }
        }
        for id in self.eraser.messages() {
            let stranded = stranded::find(connection, id)?;
            if stranded.is_some_and(|line| self.eraser.remaining_text(&line.message, None).is_some()) {
                self.places.push(Place::Stranded(id));
            }
        }
        Ok(())
    }

    fn add_pool(&mut self, connection: &Connection) -> columns::Result<()> {
        for line in columns::pool(connection)? {
            if self.must_erase(&line) {
                self.places.push(Place::Pooled(line.id));
            }
        }
        Ok(())
    }

    fn must_erase(&self, line: &LogRecord) -> bool {
        line.erased(&*self.eraser, None).is_some()
    }
}

/// Shows the eraser all annotations, whose keys reveal the repeats. No index has those keys, because it would cost
/// every message and serve few.
fn find_repeats(connection: &Connection, eraser: &mut Eraser) -> columns::Result<()> {
    let logged = "SELECT entry FROM entries INDEXED BY annotations
                  WHERE session IS NULL AND kind = 'line' AND substr(entry, 5, 24) > x''
                  UNION ALL SELECT entry FROM aside";
    let mut statement = connection.prepare_cached(logged)?;
    let mut rows = statement.query([])?;
    while let Some(row) = rows.next()? {
        if let Ok(Entry::<PeerId>::Record(line)) = decode_said(&row.get::<_, Vec<u8>>(0)?) {
            eraser.note_annotation(&line);
        }
    }
    let unlogged = "SELECT line FROM displaced WHERE kind = 'annotation' UNION ALL SELECT line FROM pool";
    let mut statement = connection.prepare_cached(unlogged)?;
    let mut rows = statement.query([])?;
    while let Some(row) = rows.next()? {
        if let Ok(line) = decode_said(&row.get::<_, Vec<u8>>(0)?) {
            eraser.note_annotation(&line);
        }
    }
    eraser.end_search();
    Ok(())
}
