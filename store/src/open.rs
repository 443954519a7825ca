//! Opens a data directory, and makes sure that a member can trust what is in it.
//!
//! A voter that comes back under its old id must remember all that it has promised. Suppose that its disk has lost the
//! last ten commits: if it went on, the group could confirm two different entries at one index. So [`open`] takes these
//! steps:
//!
//! 1. It locks the directory, and refuses the remains of a failed restore.
//! 2. In one transaction, it migrates the tables, checks the database, loads the end of the log, and numbers the new
//!    run.
//! 3. It writes the file `mark`, the count of synced commits by which the next start can detect such a loss.
//!
//! A damaged store is moved aside, and the next start is a new member with another id. A damaged backup stays in place,
//! or an automatic restart would found an empty group there. A database of another program or of a newer version is
//! left as it is.

use std::fs;
use std::io::{self, Read as _};
use std::path::Path;

use bytes::Bytes;
use group::service::{InitialConfig, Level, WitnessRecord};
use group::{Record, Recovered};
use history::{Durable, Entries, Gaps, LogRecord, Write, hand_over};
use overlay::{Address, Incarnation, PeerId};
use rusqlite::config::DbConfig;
use rusqlite::{Connection, OptionalExtension as _};
use secure::Identity;
use tracing::warn;

use super::columns::{self, ENTRY, Log, Unread};
use super::commit::Database;
use super::displaced::Ledger;
use super::error::{Aside, NeverUsed, Unusable};
use super::files::Files;
use super::high_water::{HighWater, HighWaterFile};
use super::log_bounds::LogBounds;
use super::{
    archive, backup, identity, inherited, initial_config, lineage, names, observers, origin, quarantine, records,
    salvage, schema, upgrade, vacuum, witness,
};
use crate::lock::{DirectoryLock, LockError};
use crate::platform::{create_private_directory, sync_directory};

/// The state that the store kept.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Found {
    /// The identity of this peer.
    pub identity: Identity,
    /// The number of this run. It is already on disk.
    pub incarnation: Incarnation,
    /// The promises and the log of this peer. The log has only the entries after the latest snapshot, which replaces
    /// the earlier ones.
    pub durable: Durable<PeerId>,
    /// The index after which all entries are on disk, without a gap.
    pub first: u64,
    /// The indexes up to `first` whose messages the disk lacks.
    pub gaps: Gaps,
    /// The unconfirmed messages.
    pub pool: Vec<LogRecord>,
    /// The members of the group at the last run.
    pub roster: Option<Bytes>,
    /// The addresses of the members.
    pub addresses: Vec<(PeerId, Address)>,
}

/// A checked directory that belongs to this process. Its new run is already counted.
pub(super) struct Unlocked {
    pub(super) files: Files,
    pub(super) lock: DirectoryLock,
    pub(super) database: Database,
    pub(super) mark: HighWaterFile,
    pub(super) found: Found,
    pub(super) recovered: Recovered,
    pub(super) initial_config: Option<InitialConfig>,
    pub(super) level: Level,
}

/// Locks and checks a directory. Creates the directory and its files if they are missing.
pub(super) fn open(directory: &Path) -> Result<Unlocked, Unusable> {
    make_directory(directory)?;
    let files = Files { directory: directory.to_owned() };
    let lock = take_lock(&files)?;
    if backup::is_unfinished(&files) {
        let what = "a restore has not finished: run `folkmoot restore` again".into();
        return Err(Unusable::Damaged { what, aside: Aside::Stuck(io::Error::other(NeverUsed)) });
    }
    if !has_history(&files)? {
        // The other files are useless without the database, and belong to an earlier peer.
        if let Some(aside) = quarantine::move_aside(&files)? {
            warn!(moved_to = %aside.display(), "the data directory has lost its history.db: this is a new member");
        }
    }
    if is_backup_among_leftovers(&files) {
        let what = "its history.db is a backup, but other files are an earlier member's".into();
        return Err(Unusable::Damaged { what, aside: Aside::Stuck(io::Error::other(NeverUsed)) });
    }
    inherited::sync(&files);
    let explain = |trouble: Trouble| trouble.explain(&files);
    let (mut database, found) = load(&files).map_err(explain)?;
    let mut recovered = recovered(&database).map_err(explain)?;
    recovered.has_damaged_store = !quarantine::stores(&files).is_empty();
    let initial_config = initial_config::read(&database.connection).map_err(|error| explain(error.into()))?;
    let level = initial_config::level(&database.connection).map_err(|error| explain(error.into()))?;
    database.policy.keeps_snapshots = initial_config.is_some();
    let mark =
        HighWaterFile::open(&files.mark(), HighWater { id: found.identity.id(), commits: database.log.commits })?;
    if recovered.witness.is_none() {
        // From now on, a missing mark means that commits may be lost. That knowledge must outlive the write-ahead log,
        // whose loss it reveals, so a checkpoint follows.
        let record = recovered.witness.insert(WitnessRecord::default());
        witness::write(&database.connection, record)?;
        database.checkpoint()?;
    }
    Ok(Unlocked { files, lock, database, mark, found, recovered, initial_config, level })
}

/// Returns true if there is a database. Deletes an empty file, which SQLite would take for a new one.
fn has_history(files: &Files) -> io::Result<bool> {
    match fs::metadata(files.history()) {
        Ok(found) if found.len() == 0 => {
            // A failed backup leaves such a file, but so does a crash during the first start, so it cannot be refused.
            warn!("{} is empty, so this member starts without a history", files.history().display());
            fs::remove_file(files.history()).map(|()| false)
        }
        Ok(_) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Returns true if a backup lies beside another database's write-ahead log, which SQLite would apply to it, or beside
/// another's note of damage, which would have it moved aside.
fn is_backup_among_leftovers(files: &Files) -> bool {
    let has_log = fs::metadata(files.history().with_extension("db-wal")).is_ok_and(|log| log.len() > 0);
    is_backup(files) && (has_log || files.damaged().exists())
}

/// Returns true if `history.db` has the header of a backup. The database must not be open yet, because closing a file
/// releases SQLite's locks on it.
fn is_backup(files: &Files) -> bool {
    // Bytes 18 and 19 of SQLite's header are 1 in a backup, and become 2 before a database gets a log of its own.
    let mut header = [0; 20];
    let read = fs::File::open(files.history()).and_then(|mut file| file.read_exact(&mut header));
    read.is_ok() && header.ends_with(&[1, 1])
}

/// Makes sure that a member could use a directory now. Creates it if it is missing.
pub(super) fn check_free(directory: &Path) -> Result<(), Unusable> {
    make_directory(directory)?;
    take_lock(&Files { directory: directory.to_owned() }).map(drop)
}

fn take_lock(files: &Files) -> Result<DirectoryLock, Unusable> {
    DirectoryLock::take(&files.lock()).map_err(|error| match error {
        LockError::Held(by) => Unusable::Locked(by),
        LockError::Io(error) => error.into(),
    })
}

fn make_directory(path: &Path) -> Result<(), Unusable> {
    match fs::metadata(path) {
        Ok(metadata) if metadata.is_dir() => {
            crate::lock::warn_if_open(path);
            return Ok(());
        }
        Ok(_) => return Err(Unusable::NotADirectory),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) if error.kind() == io::ErrorKind::NotADirectory => return Err(Unusable::NotADirectory),
        Err(error) => return Err(error.into()),
    }
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // Only members may read the messages of the group, so other users get no access.
    match create_private_directory(path) {
        Ok(()) => Ok(sync_directory(parent)?),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(Unusable::NoParent(parent.to_owned())),
        Err(error) => Err(error.into()),
    }
}

/// The reasons why the content of a directory cannot be used.
enum Trouble {
    /// Damage, after which the store is to be moved aside.
    Damaged(String),
    Unusable(Unusable),
}

impl<E: Into<Unread>> From<E> for Trouble {
    fn from(error: E) -> Self {
        match error.into() {
            Unread::Damaged(what) => Self::Damaged(what),
            Unread::Sql(error) => Self::Unusable(error.into()),
        }
    }
}

fn unwritable(error: io::Error) -> Trouble {
    Trouble::Unusable(error.into())
}

impl Trouble {
    /// Returns the error for the caller. It first moves a damaged store aside, unless that is a backup.
    fn explain(self, files: &Files) -> Unusable {
        match self {
            // No member has run here, so this is a restore. Without the file, the next start could found an empty
            // group.
            Self::Damaged(what) if !files.mark().exists() => {
                Unusable::Damaged { what, aside: Aside::Stuck(io::Error::other(NeverUsed)) }
            }
            Self::Damaged(what) => {
                let aside = match quarantine::move_aside(files) {
                    Ok(Some(folder)) => Aside::Moved(folder),
                    Ok(None) => Aside::Moved(files.directory.clone()),
                    Err(error) => Aside::Stuck(error),
                };
                Unusable::Damaged { what, aside }
            }
            Self::Unusable(why) => why,
        }
    }
}

/// Opens and checks the database, and returns it with what the member needs to start.
fn load(files: &Files) -> Result<(Database, Found), Trouble> {
    // The last run has left this note if it found damage, perhaps in a place that a start does not check.
    if let Ok(what) = fs::read_to_string(files.damaged()) {
        return Err(Trouble::Damaged(what));
    }
    let mark = HighWater::read(&files.mark()).map_err(|error| Trouble::Unusable(Unusable::Disk(error.to_string())))?;
    let mut connection = schema::connect(&files.history())?;
    // A damaged database must stay exactly as it was found.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    let version = schema::version(&connection)?;
    let is_new = is_new(&connection, version)?;
    if connection.is_readonly("main")? {
        return Err(Trouble::Unusable(Unusable::NotWritable("history.db is read-only".into())));
    }
    if !schema::use_write_ahead_log(&connection)? {
        return Err(Trouble::Unusable(Unusable::Unsuitable));
    }
    // The migration commits only after the checks, so that the earlier version can still read what they reject.
    let checked = schema::migrate(&mut connection, schema::STEPS, |it| check_and_begin_run(it, files, mark, is_new))?;
    let Checked { log, displaced, mut durable, pool, roster, id, incarnation, key, is_clean } = checked;
    schema::stop_automatic_checkpoints(&connection)?;
    if !is_clean {
        vacuum::clean(&connection, incarnation);
    }
    let mut database = Database::new(connection, log);
    database.gaps = archive::gaps(&database.connection)?;
    database.displaced = displaced;
    let identity = match key {
        Some(key) => key,
        None => give_key(files, &mut database, &mut durable, id, incarnation)?,
    };
    let addresses = addresses(&database.connection, "addresses")?;
    database.connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, false)?;
    let first = database.log.bounds.base;
    let gaps = database.gaps.clone();
    Ok((database, Found { identity, incarnation, durable, first, gaps, pool, roster, addresses }))
}

/// What the transaction that opens the database has read.
struct Checked {
    log: Log,
    displaced: Ledger,
    durable: Durable<PeerId>,
    pool: Vec<LogRecord>,
    roster: Option<Bytes>,
    id: PeerId,
    /// The number of the run that begins.
    incarnation: Incarnation,
    /// The key of `id`, unless that is a random id of an earlier version.
    key: Option<Identity>,
    /// True if the free pages are known to hold no deleted text.
    is_clean: bool,
}

/// Checks the content of the database and records the new run, within the caller's transaction.
fn check_and_begin_run(
    connection: &Connection,
    files: &Files,
    mark: Option<HighWater>,
    is_new: bool,
) -> Result<Checked, Trouble> {
    connection.execute_batch(schema::ADDITIONS)?;
    if is_new {
        columns::write_log(connection, &Log::default())?;
    }
    let lost_records = check_structure(connection, connection.table_exists(None, "backup")?)?;
    // A peer that lost its history must not return under its old id, so a new or restored database has a new one.
    let is_new = is_new || backup::claim(connection, &files.directory)?;
    if is_new {
        let new = identity::create(&files.identity()).map_err(unwritable)?;
        columns::write_identity(connection, new.id(), Incarnation(0))?;
    }
    let mut log = columns::log(connection)?;
    let (id, last_run) = columns::identity(connection)?;
    let mark_to_check = if is_new { None } else { mark };
    check_mark(mark_to_check, id, log.commits)?;
    if mark.is_none() {
        note_missing_mark(connection, &mut log)?;
    }
    let durable = load_log(connection, &mut log)?;
    let key = read_key(files, id)?;
    let pool = columns::pool(connection)?;
    let roster = columns::roster(connection)?;
    let displaced = Ledger::open(connection, log.bounds.last)?;
    if let Some(rows) = lost_records {
        let folder = salvage::set_aside(files, &rows).map_err(unwritable)?;
        warn!(moved_to = %folder.display(), "the chat's records are damaged: the log stays, but guests and hooks are gone");
    }
    // The incarnation must be on disk before the first hello: if two runs claim this id, peers believe the
    // later one.
    let incarnation = lineage::begin_run(connection, id, last_run, log.commits)?;
    let is_clean = is_new || vacuum::was_clean(connection, last_run)?;
    if is_clean {
        vacuum::note_clean(connection, incarnation)?;
    }
    Ok(Checked { log, displaced, durable, pool, roster, id, incarnation, key, is_clean })
}

/// Reads the key from which an id follows. Earlier versions had random ids, which have none.
fn read_key(files: &Files, id: PeerId) -> Result<Option<Identity>, Trouble> {
    // An id that follows from a key is a UUID of version 8.
    if id.uuid().get_version_num() != 8 {
        return Ok(None);
    }
    let unreadable = |error| Trouble::Unusable(Unusable::Disk(format!("its file `identity`: {error}")));
    match identity::read(&files.identity(), id).map_err(unreadable)? {
        Ok(key) => Ok(Some(key)),
        Err(what) => Err(Trouble::Damaged(what)),
    }
}

/// Reads what the store keeps beside the log.
fn recovered(Database { connection, displaced, log, .. }: &Database) -> Result<Recovered, Trouble> {
    let former_id = connection.query_row("SELECT id FROM former_identity", [], |row| row.get(0)).optional()?;
    Ok(Recovered {
        absent: addresses(connection, "address_book WHERE peer NOT IN (SELECT peer FROM addresses) ORDER BY rowid")?,
        witness: witness::read(connection)?,
        commits: log.commits,
        lineage: lineage::read(connection)?,
        origin: origin::read(connection)?,
        names: names::read(connection)?,
        observers: observers::read(connection)?,
        upgrade: upgrade::read(connection)?.unwrap_or_default(),
        displaced: displaced.sessions.clone(),
        former_id: former_id.map(|id| PeerId::new(uuid::Uuid::from_bytes(id))),
        ..Recovered::default()
    })
}

/// Gives a key to the peer of an earlier version, and with it another id. The peer keeps its history.
fn give_key(
    files: &Files,
    database: &mut Database,
    durable: &mut Durable<PeerId>,
    former: PeerId,
    incarnation: Incarnation,
) -> Result<Identity, Trouble> {
    let identity = identity::create(&files.identity()).map_err(unwritable)?;
    let id = identity.id();
    let ops = hand_over(durable, former, id);
    if ops.is_empty() && !durable.is_empty() {
        warn!(
            %former, %id,
            "this upgrade gives members new ids: messages are confirmed again once all former voters are back"
        );
    }
    // The mark names the former id. After a crash before the next one, that would look like damage.
    files.forget_mark().map_err(unwritable)?;
    database.rename(former, id, incarnation, ops.clone())?;
    durable.apply(&Write { ticket: 0, ops });
    Ok(identity)
}

/// Returns true if the database is empty. Refuses the databases of other programs and of newer versions.
fn is_new(connection: &Connection, version: i64) -> Result<bool, Trouble> {
    let tables: i64 = connection.query_row("SELECT count(*) FROM sqlite_schema", [], |row| row.get(0))?;
    match (schema::application_id(connection)?, version, tables) {
        (0, 0, 0) => Ok(true),
        (schema::APPLICATION_ID, version, _) if (0..=schema::LATEST).contains(&version) => Ok(false),
        (schema::APPLICATION_ID, version, _) => Err(Trouble::Unusable(Unusable::Newer(version))),
        _ => Err(Trouble::Unusable(Unusable::Foreign)),
    }
}

/// Checks the structure of the database and the records of the chat. Returns the rows that a sole voter has given up.
fn check_structure(connection: &Connection, is_backup: bool) -> Result<Option<Vec<Record>>, Trouble> {
    let lost = match records::check(connection) {
        Err(Unread::Damaged(_)) if !is_backup && salvage::is_sole_voter(connection)? => {
            Some(salvage::rebuild(connection)?)
        }
        checked => checked.map(|()| None)?,
    };
    schema::check(connection, "quick_check(1)")?;
    records::add_checksums(connection)?;
    Ok(lost)
}

/// Records that the member may have lost commits, so that it recovers before it votes again. That is on disk before a
/// new mark hides the loss. A database without a row in `witness` has never had a synced mark, and so misses none.
fn note_missing_mark(connection: &Connection, log: &mut Log) -> Result<(), Trouble> {
    if let Some(mut record) = witness::read(connection)? {
        warn!("the file `mark` is damaged or gone, so nothing shows whether history.db has lost commits");
        record.doubt();
        witness::write(connection, &record)?;
        log.commits += 1;
        columns::write_log(connection, log)?;
    }
    Ok(())
}

/// Fails if the mark shows that the database is another member's, or has lost commits. The mark is written after each
/// commit, so it may well be behind.
fn check_mark(mark: Option<HighWater>, id: PeerId, commits: u64) -> Result<(), Trouble> {
    let damaged = |what: String| Err(Trouble::Damaged(what));
    match mark {
        Some(mark) if mark.id != id => damaged(format!("its history.db is of peer {id}, not of {}", mark.id)),
        Some(mark) if mark.commits > commits => {
            damaged(format!("the last {} commits to history.db are lost", mark.commits - commits))
        }
        _ => Ok(()),
    }
}

/// Reads all entries after the latest snapshot one by one, because the member is responsible for them.
fn load_log(connection: &Connection, log: &mut Log) -> Result<Durable<PeerId>, Trouble> {
    let mut snapshots = columns::snapshots(connection, log.history_id)?;
    let LogBounds { last, decided, base, fork, divergent_suffix, .. } = log.bounds;
    if base > 0 && snapshots.first().is_none_or(|first| first.index != base) {
        return Err(Trouble::Damaged(format!("the snapshot at {base} is lost")));
    }
    let snapshot = snapshots.pop().map(Box::new);
    let folded = snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
    log.bounds.folded = folded;
    Ok(Durable {
        promised: log.promised,
        accepted: log.accepted,
        abandoned: log.abandoned,
        // No write waits for the decided length, so the stored number may be old.
        decided: decided.max(folded),
        snapshot: snapshot.clone(),
        base: folded,
        entries: load_entries(connection, "entries", folded, last)?,
        fork,
        divergent_suffix: load_entries(
            connection,
            "aside",
            fork.unwrap_or(0),
            fork.unwrap_or(0).saturating_add(divergent_suffix),
        )?,
        start: snapshot,
    })
}

/// Reads all entries of a table after an index. The last one must be at the index `last`.
fn load_entries(connection: &Connection, table: &str, after: u64, last: u64) -> Result<Entries<PeerId>, Trouble> {
    let sql = format!("SELECT {ENTRY} FROM {table} WHERE idx > ? ORDER BY idx");
    let entries = columns::entries(connection, &sql, after, |_| true)?;
    // The read stops at the first gap, so a row beyond its end shows a lost entry.
    let most: Option<i64> = connection.query_row(&format!("SELECT max(idx) FROM {table}"), [], |row| row.get(0))?;
    let end = after.saturating_add(entries.len() as u64);
    let damaged = |what: String| Err(Trouble::Damaged(what));
    match most.map_or(after, i64::cast_unsigned).max(after) {
        most if most > end => damaged(format!("entry {} is lost", end + 1)),
        most if most != last => damaged(format!("the log ends at {most}, not at {last}")),
        _ => Ok(entries),
    }
}

/// Reads the members' addresses. They are only hints, so invalid ones are ignored.
fn addresses(connection: &Connection, rows: &str) -> Result<Vec<(PeerId, Address)>, Trouble> {
    let mut statement = connection.prepare(&format!("SELECT peer, address FROM {rows}"))?;
    let mut rows = statement.query([])?;
    let mut addresses = Vec::new();
    while let Some(row) = rows.next()? {
        let peer = PeerId::new(uuid::Uuid::from_bytes(row.get(0)?));
        let text: String = row.get(1)?;
        if let Ok(address) = text.parse() {
            addresses.push((peer, address));
        }
    }
    Ok(addresses)
}
