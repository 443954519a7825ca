//! What a disk stores, and the jobs that read and change it.

mod archive;
mod backup;
mod erasure;
mod inspect;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use chat::alerts::board::StoredLog;
use chat::{ArchivePage, Eraser, FileId};
use election::Epoch;
use group::body::Body;
use group::service::{InitialConfig, Level, Lineage, Origin, UpgradeRecord, WitnessRecord};
use group::{Group, Name, Record, Recovered, Register, Restored};
use history::{
    Batch, DisplacedRead, Durable, Entries, Entry, Gaps, Index, Log, LogRecord, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES,
    MessageId, Op, Read, Session, Snapshot, Write,
};
use overlay::{Incarnation, PeerId};
use services::state::Outcome;

use crate::invariants::erasure::without_text;
use crate::sim::event::Input;
use crate::sim::state::State;

/// The number of recent messages that a restarted process is given.
const RECENT: usize = 100;

/// The number of displaced lines in one read: few, so that a salvage takes several.
const PAGE: usize = 16;

/// The most that an entry weighs beside its body.
const OVERHEAD: usize = 512;

/// A task for a disk.
#[derive(Clone, Debug)]
pub(crate) enum Job {
    Write(Write<PeerId>),
    Read(Read<PeerId>),
    ReadDisplaced(DisplacedRead),
    ReadLog(u64),
    ReadArchive(PeerId, Range<u64>),
    StoreArchive(Box<ArchivePage>),
    Keep(Batch),
    Forget(Session, Range<u64>),
    InitialConfig(InitialConfig),
    Origin(Origin),
    Records(Vec<Record>),
    Witness(WitnessRecord),
    Upgrade(UpgradeRecord),
    /// Marks the log as confirmed up to this index.
    Sync(u64),
    Delete(Part),
    Erase(Eraser),
    /// Returns this barrier. Jobs run in order, so all before it is durable by then.
    Flush(chat::output::Barrier),
    /// Only syncs.
    Probe,
}

impl Job {
    /// Returns true if the job waits until the disk has it.
    pub(super) fn syncs(&self) -> bool {
        match self {
            Self::Read(_)
            | Self::ReadLog(_)
            | Self::ReadArchive(..)
            | Self::StoreArchive(_)
            | Self::ReadDisplaced(_)
            | Self::Keep(_)
            | Self::Forget(..)
            | Self::Upgrade(_)
            | Self::Witness(_) => false,
            Self::Records(records) => records.iter().any(Record::is_durable),
            _ => true,
        }
    }
}

/// The whole archive, or the part of the log up to a snapshot.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Part {
    pub(crate) index: u64,
    /// The number of times that the log had been cut. After another cut, the index means something else.
    cuts: u64,
}

/// The durable state of one peer.
#[derive(Clone, Debug, Default)]
pub(crate) struct Contents {
    pub(crate) log: Durable<PeerId>,
    /// The entries up to the base of the log that are kept for people to read.
    pub(crate) archive: BTreeMap<u64, Arc<Entry<PeerId>>>,
    /// The indexes whose messages the archive lacks.
    pub(crate) gaps: Gaps,
    /// The newest epoch that its process had seen.
    epoch: Option<Epoch<PeerId>>,
    /// The decisions about removed peers that it knew.
    register: Register,
    names: Vec<(PeerId, Name)>,
    pub(crate) initial_config: Option<InitialConfig>,
    pub(crate) origin: Option<Origin>,
    /// The highest level that a write has needed.
    pub(crate) level: Level,
    /// Without fixed voters, the level is in this record.
    pub(crate) upgrade: UpgradeRecord,
    /// The application's latest snapshot.
    pub(crate) saved: State,
    /// The log's snapshots, at which it can be trimmed.
    snapshots: BTreeMap<u64, Box<Snapshot<PeerId>>>,
    cuts: u64,
    /// The number of jobs that have synced.
    pub(super) syncs: u64,
    pub(crate) witness: WitnessRecord,
    last_run: Option<Incarnation>,
    lineage: Lineage,
    /// The chat's records by kind and key, each with the number of its write.
    records: BTreeMap<(String, Vec<u8>), (u64, Record)>,
    record_writes: u64,
    /// The shared files and their sizes.
    pub(crate) files: BTreeMap<FileId, u64>,
    pool: BTreeMap<MessageId, LogRecord>,
    displaced: BTreeMap<(u64, Session), LogRecord>,
}

impl Contents {
    /// Returns the state that a process finds when it starts again.
    pub(crate) fn restored(&self) -> Restored {
        let entries = (self.log.base + 1..=self.log.decided).zip(self.log.entries.iter());
        let lines = entries.filter_map(|(at, entry)| match &*entry {
            Entry::Record(record) => Some((Index::new(at)?, record.clone())),
            _ => None,
        });
        let lines: Vec<_> = lines.collect();
        let recent = lines[lines.len().saturating_sub(RECENT)..].to_vec();
        Restored {
            log: self.log.clone(),
            pool: self.pool.values().cloned().collect(),
            recent,
            epoch: self.epoch,
            register: self.register.clone(),
        }
    }

    /// Returns true if the saved state and the kept entries give the state after `entry`, which is at `index` in the
    /// history of `log`. The state is empty before `origin`.
    pub(crate) fn gives_state_at(&self, log: &Log<PeerId>, index: u64, entry: &Entry<PeerId>, origin: u64) -> bool {
        let base = self.log.base;
        let saved = if self.saved.progress.position().has_diverged(log) { 0 } else { self.saved.index() };
        let saved = saved.max(base.min(origin - 1));
        let kept = || self.log.entries.get(index.checked_sub(base + 1)?);
        // A voter of a takeover sets that log aside if it first hears of later entries of the old history.
        let divergent_suffix = || self.log.divergent_suffix.get(index.checked_sub(self.log.fork? + 1)?);
        let is_same = |kept: &Entry<PeerId>| kept == entry || without_text(kept) == without_text(entry);
        index <= saved || base <= saved && kept().into_iter().chain(divergent_suffix()).any(|kept| is_same(&kept))
    }

    /// Returns true if the disk has a message, confirmed or not.
    pub(crate) fn has_message(&self, id: MessageId) -> bool {
        self.pool.contains_key(&id)
            || self.displaced().any(|record| record.id == id)
            || self.logged_lines().any(|logged| logged == id)
    }

    /// Returns the entries of the archive and the log, each with its index.
    pub(crate) fn stored_entries(&self) -> impl Iterator<Item = (u64, Arc<Entry<PeerId>>)> {
        let archived = self.archive.iter().map(|(index, entry)| (*index, entry.clone()));
        archived.chain((self.log.base + 1..).zip(self.log.entries.iter()))
    }

    /// Returns the ids of the lines in the archive and the log.
    pub(crate) fn logged_lines(&self) -> impl Iterator<Item = MessageId> {
        self.stored_entries()
            .filter_map(|(_, entry)| if let Entry::Record(record) = &*entry { Some(record.id) } else { None })
    }

    /// Records the start of a run.
    pub(super) fn begin_run(&mut self, run: Incarnation) {
        let last = self.last_run.replace(run).unwrap_or(Incarnation(0));
        self.lineage.begin(run, last, self.syncs);
    }

    /// Performs a job, and returns its result for the process.
    pub(super) fn perform(&mut self, job: Job) -> Option<Input> {
        self.syncs += u64::from(job.syncs());
        match job {
            Job::Witness(record) => self.witness = record,
            Job::Upgrade(record) => self.upgrade = record,
            Job::Write(write) => {
                self.level = write.ops.iter().map(Level::needed_for).fold(self.level, Level::max);
                write.ops.iter().for_each(|op| self.apply(op));
                return Some(Input::Written(write.ticket));
            }
            Job::Read(read) => {
                return Some(match self.log.start.as_ref().filter(|_| read.from < self.log.base) {
                    Some(start) => Input::Trimmed(read, start.clone()),
                    None => Input::Read(read, self.read_after(read.from)),
                });
            }
            Job::ReadLog(after) if after < self.log.base => {
                return Some(Input::Log(StoredLog::StartsAfter(self.log.base)));
            }
            Job::ReadLog(after) => return Some(Input::Log(StoredLog::Entries(self.read_after(after)))),
            Job::ReadArchive(peer, wanted) => return Some(Input::Archive(peer, self.read_page(wanted).map(Box::new))),
            Job::StoreArchive(page) => {
                self.fill(&page);
                return Some(Input::ArchiveStored);
            }
            Job::ReadDisplaced(read) => return Some(Input::Displaced(read, self.read_displaced(read))),
            Job::InitialConfig(initial_config) => {
                self.initial_config = Some(initial_config);
                return Some(Input::Stored);
            }
            Job::Origin(origin) => {
                self.origin = Some(origin);
                return Some(Input::Stored);
            }
            Job::Sync(confirmed) => {
                self.apply(&Op::Decided(confirmed));
                return Some(Input::Outcome(Outcome::Synced(self.log.decided)));
            }
            Job::Delete(part) => {
                self.delete(part);
                return Some(Input::Deleted);
            }
            Job::Erase(eraser) => {
                self.erase(eraser);
                return Some(Input::Erased);
            }
            Job::Flush(barrier) => return Some(Input::Flushed(barrier)),
            Job::Probe => {}
            Job::Records(records) => records.into_iter().for_each(|record| {
                self.record_writes += 1;
                self.records.insert((record.kind.clone(), record.key.clone()), (self.record_writes, record));
            }),
            Job::Keep(lines) => self.pool.extend(lines.records().map(|record| (record.id, record))),
            Job::Forget(session, numbers) => {
                self.pool.retain(|id, _| id.session != session || !numbers.contains(&id.number));
            }
        }
        None
    }

    /// Stores what the program writes outside the log. The simulator does so only when a process exits.
    pub(crate) fn save_metadata(&mut self, group: &Group) {
        (self.epoch, self.names, self.register) = (group.newest_epoch(), group.names(), group.register().clone());
    }

    /// Returns the confirmed messages that a rollback cut from the log, and that are not back in it.
    pub(crate) fn displaced(&self) -> impl Iterator<Item = &LogRecord> {
        self.displaced.values()
    }

    /// Returns the chat's records, the oldest first.
    pub(crate) fn records(&self) -> Vec<Record> {
        let by_age: BTreeMap<_, _> = self.records.values().cloned().collect();
        by_age.into_values().filter(|record| record.value.is_some()).collect()
    }

    pub(crate) fn snapshot_before(&self, index: u64) -> Option<Snapshot<PeerId>> {
        let all = self.log.start.iter().chain(self.snapshots.values());
        all.filter(|snapshot| snapshot.index < index).max_by_key(|snapshot| snapshot.index).map(|it| (**it).clone())
    }

    pub(crate) fn oldest_part(&self) -> Option<Part> {
        let first_snapshot = self.snapshots.range(self.log.base + 1..).next().map(|(index, _)| index);
        let index = self.archive.keys().next_back().or(first_snapshot)?;
        Some(Part { index: *index, cuts: self.cuts })
    }

    /// Returns true if that part has entries of the application.
    pub(crate) fn has_entries(&self, part: Part) -> bool {
        (self.log.base..part.index).zip(self.log.entries.iter()).any(
            |(_, entry)| matches!(&*entry, Entry::Record(record) if matches!(Body::read(record), Some((_, Body::Entry { .. })))),
        )
    }

    pub(crate) fn recovered(&self) -> Recovered {
        let mut recovered = Recovered {
            witness: Some(self.witness.clone()),
            commits: self.syncs,
            lineage: Some(self.lineage.clone()),
            origin: self.origin.clone(),
            names: self.names.clone(),
            upgrade: self.upgrade.clone(),
            ..Recovered::default()
        };
        for MessageId { session, number } in self.displaced.values().map(|record| record.id) {
            recovered.displaced.entry(session).or_insert(number..number).end = number + 1;
        }
        recovered
    }

    fn read_displaced(&self, read: DisplacedRead) -> Vec<LogRecord> {
        let later = self.displaced.iter().filter(|(key, _)| Some(**key) > read.after);
        later.take(PAGE).map(|(_, record)| record.clone()).collect()
    }

    fn delete(&mut self, Part { index, cuts }: Part) {
        if cuts != self.cuts {
            return;
        }
        if index > self.log.base {
            let Some(snapshot) = self.snapshots.remove(&index) else { return };
            self.log.entries = self.log.entries.iter().skip((index - self.log.base) as usize).collect();
            (self.log.base, self.log.start, self.log.decided) = (index, Some(snapshot), self.log.decided.max(index));
        }
        self.archive.retain(|archived, _| *archived > index);
        self.gaps.insert_through(index);
    }

    fn apply(&mut self, op: &Op<PeerId>) {
        let before = self.log.decided;
        match op {
            Op::Truncate(kept) if *kept < before => {
                self.displaced.extend(self.decided_after(*kept));
                self.archive.retain(|index, _| index <= kept);
            }
            Op::Restart { kept, .. } => {
                self.displaced.extend(self.decided_after(*kept));
                self.archive = self.stored_entries().take_while(|(index, _)| index <= kept).collect();
            }
            _ => {}
        }
        self.gaps.apply(op);
        self.log.apply(&Write { ticket: 0, ops: vec![op.clone()] });
        if let Op::Truncate(_) | Op::Restart { .. } = op {
            self.cuts += 1;
            self.snapshots.retain(|index, _| (self.log.base..=self.log.len()).contains(index));
        }
        if let Some(snapshot) = self.log.snapshot.as_ref().filter(|_| matches!(op, Op::Snapshot(_))) {
            self.snapshots.insert(snapshot.index, snapshot.clone());
        }
        if before < self.log.decided && !self.displaced.is_empty() {
            self.decided_after(before).iter().for_each(|(key, _)| _ = self.displaced.remove(key));
        }
    }

    fn decided_after(&self, index: u64) -> Vec<((u64, Session), LogRecord)> {
        let base = self.log.base;
        let entries = (index.max(base)..self.log.decided).filter_map(|at| self.log.entries.get(at - base));
        let archived = self.archive.range(index + 1..).map(|(_, entry)| entry.clone());
        let lines = archived.chain(entries).filter_map(|entry| match &*entry {
            Entry::Record(record) => Some(((record.lamport, record.id.session), record.clone())),
            _ => None,
        });
        lines.collect()
    }

    pub(crate) fn read_after(&self, index: u64) -> Entries<PeerId> {
        // Entries before the base have been deleted.
        let Some(from) = index.checked_sub(self.log.base) else { return Entries::default() };
        let from = usize::try_from(from).unwrap_or(usize::MAX);
        let mut bytes = 0;
        let fits = |entry: &Arc<Entry<PeerId>>| {
            bytes += OVERHEAD + if let Entry::Record(record) = &**entry { record.body.len() } else { 0 };
            bytes <= MAX_MESSAGE_BYTES
        };
        self.log.entries.iter().skip(from).take(MAX_MESSAGE_ENTRIES).take_while(fits).collect()
    }
}
