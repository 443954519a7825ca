//! Whether a disk is fast, slow or hung, judged by how long its syncs take.
//!
//! The time that a write waits in the queue is no measure: under load it is up to twice that of a sync. An idle disk says
//! nothing at all, so a member that needs to know *probes* it with a sync of its own.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The time from which a sync is slow enough to tell the operator.
const SLOW_SYNC: Duration = Duration::from_millis(100);

/// The number of slow syncs among the last eight that is no longer an exception.
const SLOW_SYNCS: u32 = 3;

/// How long that verdict lasts if nothing more is written.
const SLOW_MEMORY: Duration = Duration::from_secs(60);

/// How long a slow sync stays on record, in timeouts.
const WINDOW_TIMEOUTS: u32 = 10;

/// The most slow syncs on record, which matters only with a long timeout.
const MAX_RECORDED: usize = 128;

/// The time in stalls within the window that makes a member slow, in timeouts. A *stall* is a sync of half a timeout.
const STALL_TIMEOUTS: u32 = 2;

/// The time after which a write that has not returned counts as hung, in timeouts.
const HANG_TIMEOUTS: u32 = 5;

/// The most syncs that one write needs, which is three for a checkpoint, and one to spare.
const SYNCS_PER_WRITE: u32 = 4;

/// What a driver sees of its disk.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DiskSample {
    /// How long the current write has taken so far. `None` if the disk is idle.
    pub busy_for: Option<Duration>,
    /// True if that write is known to need several syncs.
    pub is_checkpoint: bool,
    /// How long the oldest unwritten change has waited, including its time in the queue.
    pub backlog: Duration,
    /// The longest sync that has ended since the last sample.
    pub synced_in: Option<Duration>,
    /// The reason why writes fail.
    pub error: Option<String>,
    /// The number of commits that the disk has synced in all its life.
    pub commits: u64,
}

#[derive(Clone, Debug)]
pub(crate) struct Disk {
    timeout: Duration,
    busy_since: Option<Instant>,
    is_checkpoint: bool,
    backlog: Duration,
    error: Option<String>,
    last: Option<Measurement>,
    /// The slow syncs within the window.
    recent: VecDeque<Measurement>,
    /// One bit for each of the last syncs that was slow.
    slow_syncs: u8,
    stalls_in_a_row: u32,
    is_slow: bool,
    /// The end of this process's last pause, before which nothing is the disk's fault.
    awake_since: Instant,
    probed_at: Option<Instant>,
}

#[derive(Clone, Copy, Debug)]
struct Measurement {
    ended: Instant,
    took: Duration,
}

impl Disk {
    pub(crate) fn new(timeout: Duration, now: Instant) -> Self {
        Self {
            timeout,
            busy_since: None,
            is_checkpoint: false,
            backlog: Duration::ZERO,
            error: None,
            last: None,
            recent: VecDeque::new(),
            slow_syncs: 0,
            stalls_in_a_row: 0,
            is_slow: false,
            awake_since: now,
            probed_at: None,
        }
    }

    /// Returns true if the sample may change a verdict, so that the member should review itself at once.
    pub(crate) fn handle_sample(&mut self, sample: DiskSample, now: Instant) -> bool {
        let was_doubted = self.last.is_none() || self.is_stalling(now);
        let is_news = self.error != sample.error || was_doubted && sample.synced_in.is_some();
        self.busy_since = sample.busy_for.and_then(|time| now.checked_sub(time));
        self.is_checkpoint = sample.is_checkpoint;
        self.backlog = sample.backlog;
        self.error = sample.error;
        if let Some(took) = sample.synced_in {
            self.record(Measurement { ended: now, took: took.min(now - self.awake_since) });
        }
        is_news
    }

    pub(crate) fn handle_resumed(&mut self, now: Instant) {
        self.awake_since = now;
    }

    pub(crate) fn review(&mut self, now: Instant) {
        self.recent.retain(|sync| now < sync.ended + self.timeout * WINDOW_TIMEOUTS);
        // One fast sync ends the verdict, so that nobody gives up the lead for a fault that is over.
        self.is_slow = self.is_stalling(now) && (self.is_slow || self.has_stalled_long(now));
    }

    /// Returns true if the driver should sync now. `is_asked` is true if somebody needs a fresh measurement.
    pub(crate) fn poll_probe(&mut self, is_asked: bool, now: Instant) -> bool {
        let pause = match self.stalls_in_a_row {
            0 if is_asked => self.timeout,
            0 => return false,
            // A first stall may be an accident, which should show at once. Later probes leave room for real writes.
            stalls => self.timeout * (stalls - 1).min(WINDOW_TIMEOUTS / 2),
        };
        let is_idle = self.busy_since.is_none() && self.probed_at.is_none_or(|at| at + self.timeout <= now);
        let is_due = is_idle && self.last.is_none_or(|last| last.ended + pause <= now);
        if is_due {
            self.probed_at = Some(now);
        }
        is_due
    }

    /// Returns the reason why nothing is written.
    pub(crate) fn trouble(&self, now: Instant) -> Option<String> {
        let least = self.timeout * HANG_TIMEOUTS;
        let has_hung = self.waited(now) > self.write_limit();
        let hang = || has_hung.then(|| format!("a write has hung for {least:?}: check the disk or its mount"));
        self.error.clone().or_else(hang)
    }

    /// Returns true if the disk keeps stalling, so that a member with a better one should lead.
    pub(crate) fn is_slow(&self) -> bool {
        self.is_slow
    }

    /// Returns true if the disk is slow enough to tell the operator, which takes less.
    pub(crate) fn is_notable(&self, now: Instant) -> bool {
        let is_often_slow = self.slow_syncs.count_ones() >= SLOW_SYNCS && self.has_synced_within(SLOW_MEMORY, now);
        self.is_slow || is_often_slow || self.has_stalled_long(now)
    }

    /// Returns true if the last sync was a stall, or the current one is.
    pub(crate) fn is_stalling(&self, now: Instant) -> bool {
        self.stalls_in_a_row > 0 || self.is_stall(self.waited(now))
    }

    pub(crate) fn has_synced_within(&self, time: Duration, now: Instant) -> bool {
        self.last.is_some_and(|last| now - last.ended < time)
    }

    /// Returns true if more is written than the disk can take. Otherwise a change waits for two writes at most.
    pub(crate) fn is_overwhelmed(&self) -> bool {
        self.backlog > self.write_limit() * 2
    }

    /// Returns the longest recent sync, or zero if none was slow.
    pub(crate) fn sync_time(&self, now: Instant) -> Duration {
        let times = self.times(now).chain(self.last.map(|last| last.took));
        times.max().filter(|time| *time >= SLOW_SYNC).unwrap_or_default()
    }

    fn record(&mut self, sync: Measurement) {
        let is_slow = sync.took >= SLOW_SYNC;
        self.slow_syncs = self.slow_syncs << 1 | u8::from(is_slow);
        self.stalls_in_a_row = if self.is_stall(sync.took) { self.stalls_in_a_row.saturating_add(1) } else { 0 };
        self.last = Some(sync);
        if is_slow {
            self.recent.truncate(MAX_RECORDED - 1);
            self.recent.push_front(sync);
        }
    }

    /// Returns how long the current write may take, if none of its syncs hangs.
    fn write_limit(&self) -> Duration {
        let hang = self.timeout * HANG_TIMEOUTS;
        let last = self.last.map(|last| last.took).unwrap_or_default();
        let sync = if self.is_checkpoint { hang } else { last.min(hang) };
        hang.max(sync * SYNCS_PER_WRITE)
    }

    fn has_stalled_long(&self, now: Instant) -> bool {
        self.times(now).filter(|time| self.is_stall(*time)).sum::<Duration>() >= self.timeout * STALL_TIMEOUTS
    }

    fn is_stall(&self, time: Duration) -> bool {
        time >= SLOW_SYNC.max(self.timeout / 2)
    }

    fn times(&self, now: Instant) -> impl Iterator<Item = Duration> {
        self.recent.iter().map(|sync| sync.took).chain([self.waited(now)])
    }

    fn waited(&self, now: Instant) -> Duration {
        self.busy_since.map(|since| now - since.max(self.awake_since)).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// Returns a disk whose syncs have taken so many milliseconds, and the time at which the last has ended.
    fn after(syncs: &[u64]) -> (Disk, Instant) {
        let mut now = testkit::start();
        let mut disk = Disk::new(SECOND, now);
        for took in syncs.iter().copied().map(Duration::from_millis) {
            now += took;
            disk.handle_sample(DiskSample { synced_in: Some(took), ..DiskSample::default() }, now);
            disk.review(now);
        }
        (disk, now)
    }

    fn begin_write(disk: &mut Disk, now: Instant) {
        disk.handle_sample(DiskSample { busy_for: Some(Duration::ZERO), ..DiskSample::default() }, now);
    }

    #[test]
    fn the_operator_hears_of_less_than_moves_the_lead() {
        for (syncs, is_notable, is_slow) in [
            (&[1_500][..], false, false),
            (&[100, 1, 100, 1, 100], true, false),
            (&[400; 20], true, false),
            (&[700; 3], true, true),
            (&[700, 700, 700, 1], true, false),
        ] {
            let (disk, now) = after(syncs);
            assert_eq!((disk.is_notable(now), disk.is_slow()), (is_notable, is_slow), "{syncs:?}");
        }
    }

    #[test]
    fn a_verdict_that_no_probe_renews_is_forgotten() {
        let (disk, now) = after(&[200; 4]);
        assert!(disk.is_notable(now + SECOND * 59) && !disk.is_notable(now + SECOND * 60));
    }

    #[test]
    fn a_disk_that_is_known_to_be_slow_may_need_several_syncs_for_one_write() {
        for (last, limit) in [(1, 5), (3_000, 12), (60_000, 20)] {
            let (mut disk, now) = after(&[last]);
            begin_write(&mut disk, now);
            assert!(disk.trouble(now + SECOND * limit).is_none() && disk.trouble(now + SECOND * (limit + 1)).is_some());
        }
    }

    #[test]
    fn a_checkpoint_may_be_the_first_write_to_meet_a_slow_disk() {
        let (mut disk, now) = after(&[1]);
        let busy = SECOND * 14;
        let sample = DiskSample { busy_for: Some(busy), backlog: busy, is_checkpoint: true, ..DiskSample::default() };
        disk.handle_sample(sample, now + busy);
        assert!(disk.trouble(now + busy).is_none() && !disk.is_overwhelmed());
    }

    #[test]
    fn a_pause_of_the_process_is_not_held_against_the_disk() {
        let (mut disk, began) = after(&[1]);
        let now = began + SECOND * 20;
        begin_write(&mut disk, began);
        disk.handle_resumed(now);
        assert_eq!(disk.trouble(now), None);
        disk.handle_sample(DiskSample { synced_in: Some(now - began), ..DiskSample::default() }, now);
        assert!(!disk.is_stalling(now));
    }
}
