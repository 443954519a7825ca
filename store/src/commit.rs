//! Turns a group of batches into one SQLite transaction.
//!
//! A sync takes far longer than a write. So if three batches have gathered while the disk was busy,
//! [`Database::commit`] writes them together, with any other waiting work, and syncs once (a group commit). If none of
//! them promises anything to another member, it does not sync at all.
//!
//! The writer also keeps some of the database in memory, such as the bounds of the log. A commit can fail, for example
//! on a full disk, and is then repeated. So it works on copies of those values, and adopts them only once it has
//! succeeded.

use std::time::Duration;

use group::service::{InitialConfig, Level, Origin, UpgradeRecord, WitnessRecord};
use group::{Name, Record};
use history::{Gaps, Op};
use overlay::{Incarnation, PeerId};
use rusqlite::{Connection, ErrorCode, Result, Transaction, TransactionBehavior, params};

use super::batch::Batch;
use super::columns::{self, Log};
use super::displaced::Ledger;
use super::erasure::{self, Plan};
use super::retention::{self, Expired};
use super::{
    archive, initial_config, lineage, names, observers, origin, records, schema, unsigned, upgrade, vacuum, witness,
};

/// The most peers in the address book. The one that has been absent longest goes first.
const MAX_REMEMBERED: u32 = 256;

/// A write that is not part of a batch, and goes with the next commit.
#[derive(Clone, Debug)]
pub(super) enum Chore {
    InitialConfig(InitialConfig),
    /// The deletion of the oldest entries under `--keep`.
    Delete(Expired),
    /// The replacement of retracted messages by tombstones.
    Erase(Plan),
    /// The news that this run deletes old messages.
    Limit,
    Observers(Vec<PeerId>),
    Origin(Origin),
    /// The number of a run on another copy of this directory.
    RunElsewhere(Incarnation),
    /// No change. It only makes the commit wait for the disk.
    Sync,
    Upgrade(UpgradeRecord),
    Witness(WitnessRecord),
}

impl Chore {
    /// Returns true if the commit with this chore must wait for the disk.
    fn needs_sync(&self) -> bool {
        !matches!(self, Self::Observers(_) | Self::Upgrade(_) | Self::Witness(_))
    }
}

/// What becomes of old snapshots.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Policy {
    /// True in a group with fixed voters, where `--keep` can cut the log only at a snapshot.
    pub(super) keeps_snapshots: bool,
}

/// The database, as its only writer uses it.
#[derive(Debug)]
pub(super) struct Database {
    pub(super) connection: Connection,
    /// The row of the table `log`.
    pub(super) log: Log,
    /// The indexes that the archive lacks.
    pub(super) gaps: Gaps,
    /// What is known of the decided entries that a merge has cut from the log.
    pub(super) displaced: Ledger,
    /// The names to write with the next commit.
    pub(super) names: Option<Vec<(PeerId, Name)>>,
    /// The chat's records to write with it.
    pub(super) records: Vec<Record>,
    pub(super) chores: Vec<Chore>,
    pub(super) policy: Policy,
    /// True if commits on this connection currently wait for the disk.
    synchronous: bool,
    /// True if they currently overwrite the pages that they free.
    overwrites: bool,
}

impl Database {
    /// Takes over a connection whose commits wait for the disk.
    pub(super) fn new(connection: Connection, log: Log) -> Self {
        Self {
            connection,
            gaps: Gaps::through(log.bounds.base),
            log,
            displaced: Ledger::default(),
            names: None,
            records: Vec::new(),
            chores: Vec::new(),
            policy: Policy::default(),
            synchronous: true,
            overwrites: true,
        }
    }

    /// Writes all batches or none. Returns true if they are on disk, and false if the system still has to write them
    /// there.
    pub(super) fn commit(&mut self, batches: &[Batch]) -> Result<bool> {
        let is_private = self.records.iter().any(Record::erases_private_text);
        match self.transact(batches, true) {
            // Overwriting takes as much room in the write-ahead log as it frees, and must not keep a full disk full.
            Err(error) if !is_private && error.sqlite_error_code() == Some(ErrorCode::DiskFull) => {
                let is_synced = self.transact(batches, false)?;
                tracing::warn!(
                    "the disk is too full to overwrite deleted messages, so history.db may keep their text until the next start"
                );
                Ok(is_synced)
            }
            outcome => outcome,
        }
    }

    /// Makes one attempt. `overwrites` says whether freed pages are overwritten. Returns true if the commit was synced.
    fn transact(&mut self, batches: &[Batch], overwrites: bool) -> Result<bool> {
        if self.overwrites != overwrites {
            schema::set_secure_delete(&self.connection, overwrites)?;
            self.overwrites = overwrites;
        }
        let is_awaited = self.records.iter().any(Record::is_durable) || self.chores.iter().any(Chore::needs_sync);
        let synchronous = is_awaited || batches.iter().any(Batch::promises);
        if self.synchronous != synchronous {
            schema::set_synchronous(&self.connection, synchronous)?;
            self.synchronous = synchronous;
        }
        let mut log = self.log.clone();
        let mut gaps = self.gaps.clone();
        let mut displaced = self.displaced.clone();
        let mut policy = self.policy;
        // A later start compares this count with the file `mark`, to notice if synced commits are lost.
        log.commits += u64::from(synchronous);
        let transaction = self.connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        if !overwrites {
            // The next start then rewrites the database, which removes the text that stays behind now.
            vacuum::note_unclean(&transaction)?;
        }
        for batch in batches {
            apply(&transaction, batch, &mut log, &mut gaps, &mut displaced, policy)?;
        }
        for chore in &self.chores {
            match chore {
                Chore::InitialConfig(founders) => {
                    initial_config::write(&transaction, founders)?;
                    policy.keeps_snapshots = true;
                }
                Chore::Delete(expired) => {
                    retention::delete(&transaction, expired, &mut log, &mut gaps, &mut displaced)?
                }
                Chore::Limit => {}
                Chore::Erase(plan) => erasure::carry_out(&transaction, plan, log.bounds)?,
                Chore::Observers(peers) => observers::write(&transaction, peers)?,
                Chore::Origin(adopted) => origin::write(&transaction, adopted)?,
                Chore::RunElsewhere(run) => lineage::note_elsewhere(&transaction, *run)?,
                Chore::Sync => {}
                Chore::Upgrade(record) => upgrade::write(&transaction, record)?,
                Chore::Witness(record) => witness::write(&transaction, record)?,
            }
        }
        if let Some(names) = &self.names {
            names::write(&transaction, names)?;
        }
        records::write(&transaction, &self.records)?;
        if log != self.log {
            columns::write_log(&transaction, &log)?;
        }
        // A log that begins anew has lost the record of its gaps to a trigger, even if they are the same as before.
        let has_begun_anew = log.bounds.base != self.log.bounds.base || log.bounds.cuts != self.log.bounds.cuts;
        if gaps != self.gaps || has_begun_anew {
            archive::write_gaps(&transaction, log.bounds.base, &gaps)?;
        }
        transaction.commit()?;
        self.log = log;
        self.gaps = gaps;
        self.displaced = displaced;
        self.names = None;
        self.policy = policy;
        self.chores.clear();
        self.records.clear();
        Ok(synchronous)
    }

    /// Gives the peer another id, and applies the changes of the log that follow, all in one transaction.
    pub(super) fn rename(&mut self, from: PeerId, to: PeerId, run: Incarnation, ops: Vec<Op<PeerId>>) -> Result<()> {
        let mut log = self.log.clone();
        log.commits += 1;
        let transaction = self.connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        let batch = Batch { ops, ..Batch::default() };
        apply(&transaction, &batch, &mut log, &mut self.gaps, &mut self.displaced, self.policy)?;
        columns::write_log(&transaction, &log)?;
        columns::write_identity(&transaction, to, run)?;
        let [from, to] = [from, to].map(|id| id.uuid().into_bytes());
        transaction.execute("UPDATE addresses SET peer = ? WHERE peer = ?", params![to, from])?;
        transaction.execute("INSERT INTO former_identity VALUES (?)", [from])?;
        transaction.commit()?;
        self.log = log;
        Ok(())
    }

    /// Copies committed pages from the write-ahead log into the database, so that the log can start again from its
    /// beginning. Returns the number of bytes that it could not copy because a reader still sees an older state.
    pub(super) fn checkpoint(&self) -> Result<u64> {
        let pages = self.connection.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], |row| {
            let in_log: i64 = row.get(1)?;
            let copied: i64 = row.get(2)?;
            Ok(in_log.abs_diff(copied))
        })?;
        Ok(pages * self.connection.pragma_query_value(None, "page_size", unsigned::first)?)
    }

    /// Copies all committed pages into the database, and empties the write-ahead log. Returns false if a reader still
    /// uses the log.
    ///
    /// After a failed sync, the system forgets which pages are not on disk, and the next sync succeeds without them.
    /// The log could then have a hole, which would hide all later commits after a loss of power. Copying reads the
    /// pages from memory, and writes them anew.
    pub(super) fn rewrite(&self) -> Result<bool> {
        schema::empty_write_ahead_log(&self.connection)
    }

    /// Does the same without waiting for readers, so that no file keeps an old version of a page.
    pub(super) fn scrub(&self) -> Result<bool> {
        self.connection.busy_timeout(Duration::ZERO)?;
        let is_done = self.rewrite();
        self.connection.busy_timeout(schema::BUSY).and(is_done)
    }

    /// Returns true if the next commit erases text, so that a scrub and a [sweep](crate::slack) must follow.
    pub(super) fn needs_sweep(&self) -> bool {
        self.records.iter().any(chat::erases_topic) || self.chores.iter().any(|chore| matches!(chore, Chore::Erase(_)))
    }

    /// Returns true if a [scrub](Self::scrub) must follow the next commit. One also follows the start of a run with a
    /// limit, because the run before may have been killed while one was due.
    pub(super) fn needs_scrub(&self) -> bool {
        self.records.iter().any(Record::erases_private_text)
            || self.chores.iter().any(|chore| matches!(chore, Chore::Delete(_) | Chore::Limit))
    }
}

/// Writes one batch, and updates the copies of what the writer keeps in memory.
fn apply(
    transaction: &Transaction<'_>,
    batch: &Batch,
    log: &mut Log,
    gaps: &mut Gaps,
    displaced: &mut Ledger,
    policy: Policy,
) -> Result<()> {
    for op in &batch.ops {
        let before = log.bounds;
        log.bounds.apply(op).expect("a batch is checked when it is handed in");
        // Decided entries are leaving the log. They are saved before their rows go, so that they can be offered again.
        if before.cuts < log.bounds.cuts {
            let kept = if let Op::Restart { kept, .. } = op { *kept } else { log.bounds.decided };
            if kept < before.decided {
                displaced.save(transaction, kept, before.decided)?;
            }
        }
        gaps.apply(op);
        apply_op(transaction, op, log, policy)?;
        // This shares the transaction, so no crash leaves an entry where an earlier release would misread it.
        initial_config::raise_level(transaction, Level::needed_for(op))?;
        if let Op::Append { entries, .. } = op {
            displaced.watch(entries, log.bounds.last);
        }
        displaced.release(transaction, before.decided, log.bounds.decided)?;
    }
    if let Some(page) = &batch.archive {
        archive::fill(transaction, page, log.bounds.base, gaps, displaced)?;
    }
    apply_pool(transaction, batch)?;
    if let Some(roster) = &batch.roster {
        columns::write_roster(transaction, roster)?;
    }
    if let Some(addresses) = &batch.addresses {
        // The old addresses move to the address book, or a member that has been alone would forget its peers. An id
        // from before members had keys is no UUID of version 8, and never comes back.
        let keep = "INSERT OR REPLACE INTO address_book
                    SELECT peer, address FROM addresses WHERE substr(hex(peer), 13, 1) = '8'";
        transaction.execute(keep, [])?;
        let trim = "DELETE FROM address_book WHERE rowid IN
                    (SELECT rowid FROM address_book ORDER BY rowid DESC LIMIT -1 OFFSET ?)";
        transaction.execute(trim, [MAX_REMEMBERED])?;
        transaction.prepare_cached("DELETE FROM addresses")?.execute([])?;
        let mut add = transaction.prepare_cached("INSERT OR REPLACE INTO addresses (peer, address) VALUES (?, ?)")?;
        for (peer, address) in addresses {
            add.execute(params![peer.uuid().as_bytes(), address.as_str()])?;
        }
    }
    Ok(())
}

/// Applies one change of the log. The bounds in `log` already include it.
fn apply_op(transaction: &Transaction<'_>, op: &Op<PeerId>, log: &mut Log, policy: Policy) -> Result<()> {
    match op {
        Op::Promised(ballot) => log.promised = Some(*ballot),
        Op::Accepted(ballot) => log.accepted = *ballot,
        Op::Abandon(ballot) => log.abandoned = Some(*ballot),
        Op::Decided(_) => {}
        Op::Truncate(len) => cut(transaction, *len)?,
        Op::Append { after, entries } => columns::write_entries(transaction, *after, entries)?,
        Op::KeepDivergentSuffix(fork) => {
            execute_at(transaction, "DELETE FROM aside WHERE idx > ?", 0)?;
            let columns = columns::ENTRY;
            let copy = format!("INSERT INTO aside ({columns}) SELECT {columns} FROM entries WHERE idx > ?");
            execute_at(transaction, &copy, *fork)?;
            cut(transaction, *fork)?;
        }
        Op::DropDivergentSuffix => execute_at(transaction, "DELETE FROM aside WHERE idx > ?", 0)?,
        Op::Snapshot(snapshot) if policy.keeps_snapshots => {
            columns::write_snapshot(transaction, snapshot)?;
            execute_at(transaction, "UPDATE snapshot SET taken_at = unixepoch() WHERE idx = ?", snapshot.index)?;
        }
        Op::Snapshot(snapshot) => {
            // The first snapshot stays: the log begins after it, and may need it again.
            execute_at(transaction, "DELETE FROM snapshot WHERE idx > ?", log.bounds.base)?;
            columns::write_snapshot(transaction, snapshot)?;
        }
        Op::Restart { snapshot, kept } => {
            execute_at(transaction, "DELETE FROM entries WHERE idx > ?", *kept)?;
            execute_at(transaction, "DELETE FROM snapshot WHERE idx > ?", 0)?;
            columns::write_snapshot(transaction, snapshot)?;
        }
    }
    Ok(())
}

fn apply_pool(transaction: &Transaction<'_>, batch: &Batch) -> Result<()> {
    for record in &batch.pool_add {
        columns::write_pool_line(transaction, record)?;
    }
    let mut remove = transaction.prepare_cached("DELETE FROM pool WHERE session = ? AND number = ?")?;
    for id in &batch.pool_remove {
        remove.execute(params![id.session.uuid().as_bytes(), id.number.cast_signed()])?;
    }
    Ok(())
}

/// Deletes the entries after an index, and the snapshots that depend on them.
fn cut(transaction: &Transaction<'_>, index: u64) -> Result<()> {
    execute_at(transaction, "DELETE FROM entries WHERE idx > ?", index)?;
    execute_at(transaction, "DELETE FROM snapshot WHERE idx > ?", index)
}

/// Runs a statement whose only parameter is an index of the log.
fn execute_at(transaction: &Transaction<'_>, sql: &str, index: u64) -> Result<()> {
    // SQLite's numbers are signed, so no stored index is higher than that.
    let index = i64::try_from(index).unwrap_or(i64::MAX);
    transaction.prepare_cached(sql)?.execute([index])?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    #[test]
    fn a_commit_waits_for_the_disk_exactly_if_it_promises_something() {
        let directory = tempfile::tempdir().unwrap();
        let mut connection = schema::connect(&directory.path().join("history.db")).unwrap();
        assert!(schema::use_write_ahead_log(&connection).unwrap());
        schema::migrate(&mut connection, schema::STEPS, |c| columns::write_log(c, &Log::default())).unwrap();
        let mut database = Database::new(connection, Log::default());
        let lazy = Batch { roster: Some(Bytes::new()), ..Batch::default() };
        let promise = Batch { ops: vec![Op::Accepted(None)], ..Batch::default() };
        let mut commits = 0;
        for (batches, waits) in [
            (vec![promise.clone()], true),
            (vec![lazy.clone()], false),
            (vec![lazy.clone(), promise.clone()], true),
            (vec![lazy.clone(), lazy], false),
            (vec![promise], true),
        ] {
            assert_eq!(database.commit(&batches), Ok(waits));
            assert!(database.connection.pragma_query_value(None, "fullfsync", |row| row.get::<_, bool>(0)).unwrap());
            let level: i64 = database.connection.pragma_query_value(None, "synchronous", |row| row.get(0)).unwrap();
            assert_eq!(level, if waits { 2 } else { 1 }, "2 is FULL, 1 is NORMAL");
            commits += u64::from(waits);
            assert_eq!(columns::log(&database.connection).unwrap().commits, commits);
        }
    }
}
