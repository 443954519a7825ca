//! A disk: what a process has written survives it, what was under way does not.
//!
//! It does one thing at a time, in order. A write changes nothing until it is done, and then all of it at once, as a
//! transaction does; nobody is told before.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Instant;

use election::Epoch;
use group::{Register, Restored};
use history::{
    Batch, Durable, Entries, Entry, Index, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES, MessageId, Read, Say, Session, Write,
};
use overlay::PeerId;

/// The number of last lines that a process gets when it starts again.
const RECENT: usize = 100;

/// The most that an entry weighs beside its body.
const OVERHEAD: usize = 512;

/// A task for a disk.
#[derive(Clone, Debug)]
pub(super) enum Job {
    Write(Write<PeerId>),
    Read(Read<PeerId>),
    Keep(Batch),
    Forget(Session, Range<u64>),
}

/// One peer's disk.
#[derive(Clone, Debug, Default)]
pub(super) struct Disk {
    pub(super) log: Durable<PeerId>,
    /// The newest epoch that its process had seen.
    pub(super) epoch: Option<Epoch<PeerId>>,
    /// The decisions about removed peers that it knew.
    pub(super) register: Register,
    pool: BTreeMap<MessageId, Say>,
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
            Job::Write(write) => self.log.apply(write),
            Job::Keep(lines) => self.pool.extend(lines.lines().map(|say| (say.id, say))),
            Job::Forget(session, numbers) => {
                self.pool.retain(|id, _| id.session != *session || !numbers.contains(&id.number));
            }
            Job::Read(_) => {}
        }
    }

    pub(super) fn read(&self, read: &Read<PeerId>) -> Entries<PeerId> {
        // What is before its start is not there.
        let Some(from) = read.from.checked_sub(self.log.base) else { return Entries::default() };
        let from = usize::try_from(from).unwrap_or(usize::MAX);
        let mut bytes = 0;
        let fits = |entry: &std::sync::Arc<Entry<PeerId>>| {
            bytes += OVERHEAD + if let Entry::Line(say) = &**entry { say.body.len() } else { 0 };
            bytes <= MAX_MESSAGE_BYTES
        };
        self.log.entries.iter().skip(from).take(MAX_MESSAGE_ENTRIES).take_while(fits).collect()
    }
}
