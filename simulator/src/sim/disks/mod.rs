//! The disks, which outlive their processes.
//!
//! A disk does one job at a time, in order. Like a transaction, a write takes effect all at once when it completes.
//! A slow disk does all jobs that have gathered in one commit, as the store does.

mod contents;

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::{Duration, Instant};

use group::fitness::DiskSample;
use overlay::{Incarnation, PeerId};

pub(super) use self::contents::{Contents, Job};
use super::event::{Event, Input};
use super::ids::Pid;
use super::scheduler::Scheduler;

/// How long one job takes.
const JOB_TIME: Range<Duration> = Duration::from_micros(100)..Duration::from_millis(6);

/// The probability that the job in progress still completes when its process dies.
const COMPLETES_ANYWAY: f64 = 0.3;

/// The disk of every peer that has ever had one.
#[derive(Debug, Default)]
pub(crate) struct Disks {
    disks: BTreeMap<PeerId, Disk>,
    /// The share of new peers that get a disk.
    share: f64,
}

#[derive(Debug, Default)]
pub(crate) struct Disk {
    contents: Contents,
    /// Pending jobs, with the times at which they were submitted.
    jobs: VecDeque<(Instant, Job)>,
    /// The number of batches that the log has submitted.
    pub(super) commits: u64,
    hung_until: Option<Instant>,
    /// The time that each sync takes beyond the usual.
    sync_time: Duration,
    /// The number of jobs in the current commit.
    committing: usize,
    /// When that commit began.
    busy_since: Option<Instant>,
    /// The last process that used it, if all that process's jobs were done.
    flushed_by: Option<u32>,
}

impl Disks {
    pub(super) fn set_share(&mut self, share: f64) {
        self.share = share;
    }

    /// Returns what a starting peer finds on its disk. A new peer may get an empty one.
    pub(super) fn mount(&mut self, scheduler: &mut Scheduler, peer: PeerId, run: Incarnation) -> Option<&Contents> {
        if !self.disks.contains_key(&peer) && self.share != 0.0 && scheduler.chance(self.share) {
            self.disks.insert(peer, Disk::default());
        }
        self.get_mut(peer)?.contents.begin_run(run);
        self.contents(peer)
    }

    /// Gives a new peer a disk with these contents.
    pub(super) fn insert(&mut self, peer: PeerId, contents: Contents) {
        self.disks.insert(peer, Disk { contents, ..Disk::default() });
    }

    /// Returns the peers whose disks have an initial configuration or a history.
    pub(super) fn in_groups(&self) -> impl Iterator<Item = PeerId> {
        self.disks
            .iter()
            .filter(|(_, disk)| disk.contents.initial_config.is_some() || !disk.contents.log.is_empty())
            .map(|(peer, _)| *peer)
    }

    pub(super) fn get_mut(&mut self, peer: PeerId) -> Option<&mut Disk> {
        self.disks.get_mut(&peer)
    }

    pub(super) fn get(&self, peer: PeerId) -> Option<&Disk> {
        self.disks.get(&peer)
    }

    pub(super) fn contents(&self, peer: PeerId) -> Option<&Contents> {
        self.get(peer).map(Disk::contents)
    }

    /// Returns the contents of all disks, including those of peers that are down.
    pub(super) fn all(&self) -> impl Iterator<Item = &Contents> {
        self.disks.values().map(Disk::contents)
    }
}

impl Disk {
    pub(super) fn submit(&mut self, scheduler: &mut Scheduler, owner: Pid, job: Job) {
        self.commits += u64::from(matches!(job, Job::Write(_)));
        self.jobs.push_back((scheduler.now(), job));
        if self.jobs.len() == 1 {
            self.start_job(scheduler, owner);
        }
    }

    /// Completes the current commit, and returns the inputs for the process. Returns `None` if the disk hangs or is idle.
    pub(super) fn complete(&mut self, scheduler: &mut Scheduler, owner: Pid) -> Option<Vec<Input>> {
        if self.is_hung(scheduler.now()) && !self.is_idle() {
            self.start_job(scheduler, owner);
            return None;
        }
        let took = scheduler.now() - self.busy_since.take()?;
        let mut inputs = vec![Input::DiskProgress(self.is_syncing().then_some(took))];
        inputs.extend(self.jobs.drain(..self.committing).filter_map(|(_, job)| self.contents.perform(job)));
        if !self.is_idle() {
            self.start_job(scheduler, owner);
        }
        Some(inputs)
    }

    pub(super) fn sample(&self, now: Instant) -> DiskSample {
        DiskSample {
            commits: self.contents.syncs,
            busy_for: self.busy_since.map(|since| now - since),
            backlog: self.jobs.front().map(|(since, _)| now - *since).unwrap_or_default(),
            ..DiskSample::default()
        }
    }

    pub(super) fn set_sync_time(&mut self, sync_time: Duration) {
        self.sync_time = sync_time;
    }

    pub(super) fn hang(&mut self, until: Instant) {
        self.hung_until = Some(until);
    }

    pub(super) fn unhang(&mut self, scheduler: &mut Scheduler, owner: Pid) {
        if self.hung_until.take().is_some() {
            scheduler.after(Duration::ZERO, Event::DiskDone(owner));
        }
    }

    /// Completes the pending jobs, if a process that leaves would wait for one of them.
    pub(super) fn close(&mut self, now: Instant) {
        let is_vital =
            |job: &Job| matches!(job, Job::Records(records) if records.iter().any(group::Record::delays_exit));
        if !self.is_hung(now) && self.jobs.iter().any(|(_, job)| is_vital(job)) {
            self.jobs.drain(..).for_each(|(_, job)| drop(self.contents.perform(job)));
        }
    }

    /// Drops the pending jobs of a process that has died. The first may still complete.
    pub(super) fn unmount(&mut self, scheduler: &mut Scheduler, owner: Pid) {
        self.flushed_by = self.is_idle().then_some(owner.run);
        let first = std::mem::take(&mut self.jobs).pop_front();
        if scheduler.chance(COMPLETES_ANYWAY)
            && let Some((_, job)) = first
        {
            self.contents.perform(job);
        }
        self.hung_until = None;
        self.busy_since = None;
    }

    /// Replaces the contents with earlier ones.
    pub(super) fn revert(&mut self, contents: Contents) {
        self.contents = contents;
        self.flushed_by = None;
    }

    /// Gives access to the contents for changes that take no simulated time.
    pub(super) fn contents_mut(&mut self) -> &mut Contents {
        &mut self.contents
    }

    pub(super) fn contents(&self) -> &Contents {
        &self.contents
    }

    pub(super) fn flushed_by(&self) -> Option<u32> {
        self.flushed_by
    }

    pub(super) fn is_hung(&self, now: Instant) -> bool {
        self.hung_until.is_some_and(|until| until > now)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.jobs.is_empty()
    }

    fn start_job(&mut self, scheduler: &mut Scheduler, owner: Pid) {
        let now = scheduler.now();
        self.busy_since.get_or_insert(now);
        let mut takes = scheduler.between(JOB_TIME);
        self.committing = if self.sync_time.is_zero() { 1 } else { self.jobs.len() };
        if self.is_syncing() {
            takes += self.sync_time;
        }
        let hung_until = self.hung_until.filter(|until| *until > now);
        scheduler.at(hung_until.unwrap_or(now) + takes, Event::DiskDone(owner));
    }

    fn is_syncing(&self) -> bool {
        self.jobs.iter().take(self.committing).any(|(_, job)| job.syncs())
    }
}
