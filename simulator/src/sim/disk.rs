//! A disk: what a process has written survives it, what was under way does not.
//!
//! It does one thing at a time, in order. A write changes nothing until it is done, and then all of it at once, as a
//! transaction does; nobody is told before.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Instant;

use election::Epoch;
use group::service::{Charter, Progress};
use group::{Name, Recovered, Register, Restored};
use history::{
    Batch, DisplacedRead, Durable, Entries, Entry, Index, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES, MessageId, Op, Read,
    Say, Session, Write,
};
use overlay::PeerId;

/// The number of last lines that a process gets when it starts again.
const RECENT: usize = 100;

/// The number of displaced lines in one read: few, so that a salvage takes several.
const PAGE: usize = 16;

/// The most that an entry weighs beside its body.
const OVERHEAD: usize = 512;

/// A task for a disk.
#[derive(Clone, Debug)]
pub(super) enum Job {
    Write(Write<PeerId>),
    Read(Read<PeerId>),
    ReadDisplaced(DisplacedRead),
    Keep(Batch),
    Forget(Session, Range<u64>),
    Charter(Charter),
}

/// One peer's disk.
#[derive(Clone, Debug, Default)]
pub(super) struct Disk {
    pub(super) log: Durable<PeerId>,
    /// The newest epoch that its process had seen.
    pub(super) epoch: Option<Epoch<PeerId>>,
    /// The decisions about removed peers that it knew.
    pub(super) register: Register,
    pub(super) names: Vec<(PeerId, Name)>,
    pub(super) charter: Option<Charter>,
    /// The application's latest snapshot: its position, and the fold up to there.
    pub(super) saved: (Progress, u64),
    pool: BTreeMap<MessageId, Say>,
    /// The decided lines that were cut from the log and are not back in it.
    pub(super) displaced: BTreeMap<(u64, Session), Say>,
    /// The tasks, each with the time since which it waits.
    pub(super) jobs: VecDeque<(Instant, Job)>,
    /// The time until which it does nothing.
    pub(super) hung_until: Option<Instant>,
    /// True if its process was told that it does not keep up.
    pub(super) is_behind: bool,
}

impl Disk {
    /// Returns the state that a process finds when it starts again.
    pub(super) fn restored(&self) -> Restored {
        let entries = (self.log.base + 1..=self.log.decided).zip(self.log.entries.iter());
        let lines = entries.filter_map(|(at, entry)| match &*entry {
            Entry::Line(say) => Some((Index::new(at)?, say.clone())),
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

    /// Returns true if the saved state and the kept entries give the state after `entry`, which is at `index`.
    pub(super) fn gives_state_at(&self, index: u64, entry: &Entry<PeerId>) -> bool {
        let (saved, base) = (self.saved.0.position().index(), self.log.base);
        let kept = || self.log.entries.get(index.checked_sub(base + 1)?);
        index <= saved || base <= saved && kept().is_some_and(|kept| *kept == *entry)
    }

    /// The process is gone, and with it what was under way; what was begun may be done all the same.
    pub(super) fn lose_power(&mut self, first_is_done: bool) {
        let jobs = std::mem::take(&mut self.jobs);
        if let Some((_, job)) = jobs.into_iter().next().filter(|_| first_is_done) {
            self.perform(&job);
        }
        (self.hung_until, self.is_behind) = (None, false);
    }

    pub(super) fn perform(&mut self, job: &Job) {
        match job {
            Job::Write(write) => write.ops.iter().for_each(|op| self.apply(op)),
            Job::Keep(lines) => self.pool.extend(lines.lines().map(|say| (say.id, say))),
            Job::Forget(session, numbers) => {
                self.pool.retain(|id, _| id.session != *session || !numbers.contains(&id.number));
            }
            Job::Charter(charter) => self.charter = Some(charter.clone()),
            Job::Read(_) | Job::ReadDisplaced(_) => {}
        }
    }

    pub(super) fn recovered(&self) -> Recovered {
        let mut recovered = Recovered::default();
        recovered.names.clone_from(&self.names);
        for MessageId { session, number } in self.displaced.values().map(|say| say.id) {
            recovered.displaced.entry(session).or_insert(number..number).end = number + 1;
        }
        recovered
    }

    pub(super) fn read_displaced(&self, read: DisplacedRead) -> Vec<Say> {
        let later = self.displaced.iter().filter(|(key, _)| Some(**key) > read.after);
        later.take(PAGE).map(|(_, say)| say.clone()).collect()
    }

    fn apply(&mut self, op: &Op<PeerId>) {
        let before = self.log.decided;
        match op {
            Op::Truncate(kept) if *kept < before => self.displaced.extend(self.decided_after(*kept)),
            Op::Restart(_) => self.displaced.extend(self.decided_after(0)),
            _ => {}
        }
        self.log.apply(&Write { ticket: 0, ops: vec![op.clone()] });
        if before < self.log.decided && !self.displaced.is_empty() {
            self.decided_after(before).iter().for_each(|(key, _)| _ = self.displaced.remove(key));
        }
    }

    fn decided_after(&self, index: u64) -> Vec<((u64, Session), Say)> {
        let entries = (self.log.base + 1..=self.log.decided).zip(self.log.entries.iter());
        let lines = entries.filter_map(|(at, entry)| match &*entry {
            Entry::Line(say) if index < at => Some(((say.lamport, say.id.session), say.clone())),
            _ => None,
        });
        lines.collect()
    }

    pub(super) fn read(&self, read: &Read<PeerId>) -> Entries<PeerId> {
        self.read_after(read.from)
    }

    pub(super) fn read_after(&self, index: u64) -> Entries<PeerId> {
        // What is before its start is not there.
        let Some(from) = index.checked_sub(self.log.base) else { return Entries::default() };
        let from = usize::try_from(from).unwrap_or(usize::MAX);
        let mut bytes = 0;
        let fits = |entry: &std::sync::Arc<Entry<PeerId>>| {
            bytes += OVERHEAD + if let Entry::Line(say) = &**entry { say.body.len() } else { 0 };
            bytes <= MAX_MESSAGE_BYTES
        };
        self.log.entries.iter().skip(from).take(MAX_MESSAGE_ENTRIES).take_while(fits).collect()
    }
}
