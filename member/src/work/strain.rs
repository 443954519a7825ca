//! Whether a host is slow by itself, or because of the work that it does.
//!
//! A working host cannot be compared with idle ones, so the first move is an experiment. If the former host recovers and
//! the next one slows down in the same way, the work is to blame, and another move would only make it start over. Every
//! member sees this in the reports of fitness, so no message carries the verdict.

use std::time::{Duration, Instant};

use group::Group;
use group::fitness::{BottleneckKind, Fitness};
use overlay::PeerId;
use tracing::info;

/// How soon after a move the former host must recover for the work to be the cause, in timeouts. It tries its disk only
/// every five.
const RECOVERY_TIMEOUTS: u32 = 10;

/// How much later than its predecessor a host may slow down, beyond a quarter of that one's time.
const ONSET_MARGIN: Duration = Duration::from_secs(5);

/// Slowness that begins this soon after a move may be the work's, however quickly the predecessor slowed down.
const MIN_ONSET: Duration = Duration::from_secs(30);

/// Work that ran well for longer than this probably repeats its heavy part at once after a move, or not at all.
const MAX_ONSET: Duration = Duration::from_secs(3_600);

/// Slowness that returns after such a calm is a new case. Each further move makes that four times as long, so work
/// with several heavy phases comes to rest too.
const CALM: Duration = Duration::from_secs(30);

/// A disk that is so many times slower than the last one under the same work has a fault of its own.
const WORSE_DISK: u32 = 4;

#[derive(Clone, Debug, Default)]
pub(super) struct Strain(Option<Stay>);

/// The time that the work spends on one host.
#[derive(Clone, Debug)]
struct Stay {
    host: PeerId,
    began: Instant,
    /// When the work was last seen running there.
    seen_at: Instant,
    slowness: Option<Slowness>,
    /// The move that brought it there, if its former host was slow.
    arrival: Option<Move>,
    is_work_to_blame: bool,
}

#[derive(Clone, Copy, Debug)]
struct Slowness {
    /// The time from the start of the work until its host first became slow.
    onset: Duration,
    seen_at: Instant,
    longest_calm: Duration,
    longest_sync: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Move {
    from: PeerId,
    cause: Slowness,
    has_recovered: bool,
    /// The number of earlier moves in a row that did not help.
    repeats: u32,
}

impl Strain {
    /// Takes the leader, if its work is running.
    pub(super) fn review(&mut self, worker: Option<PeerId>, group: &Group, now: Instant) {
        let Some(host) = worker else { return };
        if self.stay_at(host).is_none() {
            // A host that is slow before its work begins cannot blame that.
            let arrival = self.0.take().and_then(|last| last.departure(group)).filter(|_| !is_slow(host, group));
            self.0 = Some(Stay { host, began: now, seen_at: now, slowness: None, arrival, is_work_to_blame: false });
        }
        if let Some(stay) = &mut self.0 {
            stay.review(group, now);
        }
    }

    /// Returns true if this host should keep the work although it is slow.
    pub(super) fn excuses(&self, host: PeerId) -> bool {
        self.stay_at(host).is_some_and(|stay| stay.is_work_to_blame)
    }

    /// Returns true if nobody should take the work from this host by rank, because the experiment has blamed the work or
    /// is not over yet.
    pub(super) fn pins(&self, host: PeerId, now: Instant) -> bool {
        self.stay_at(host).is_some_and(|stay| {
            let is_open = |arrival: Move| arrival.suspects_work() && now < stay.began + arrival.expected_onset();
            stay.is_work_to_blame || stay.arrival.is_some_and(is_open)
        })
    }

    fn stay_at(&self, host: PeerId) -> Option<&Stay> {
        self.0.as_ref().filter(|stay| stay.host == host)
    }
}

impl Stay {
    fn review(&mut self, group: &Group, now: Instant) {
        self.seen_at = now;
        if is_slow(self.host, group) {
            let slowness = self.slowness.get_or_insert(Slowness {
                onset: now - self.began,
                seen_at: now,
                longest_calm: Duration::ZERO,
                longest_sync: Duration::ZERO,
            });
            slowness.longest_calm = slowness.longest_calm.max(now - slowness.seen_at);
            slowness.longest_sync = slowness.longest_sync.max(sync_time(self.host, group));
            slowness.seen_at = now;
        }
        let Some(arrival) = &mut self.arrival else { return };
        let may_recover = now < self.began + group.patience() * RECOVERY_TIMEOUTS;
        arrival.has_recovered |= may_recover && is_well(arrival.from, group);
        let is_alike = self.slowness.is_some_and(|slowness| arrival.explains(slowness));
        let is_work_to_blame = is_alike && (may_recover || arrival.suspects_work());
        if is_work_to_blame && !self.is_work_to_blame {
            info!(host = %group.name_of(self.host), "the slowness has followed the work, which therefore stays");
        }
        self.is_work_to_blame = is_work_to_blame;
    }

    /// Returns the move that ends this stay, if the host was slow at its end.
    fn departure(&self, group: &Group) -> Option<Move> {
        let cause = self.slowness.filter(|slowness| self.seen_at <= slowness.seen_at + group.patience())?;
        let futile = self.arrival.filter(|arrival| arrival.is_on_time(cause));
        let repeats = futile.map_or(0, |arrival| arrival.repeats.saturating_add(1));
        Some(Move { from: self.host, cause, has_recovered: false, repeats })
    }
}

impl Move {
    /// A disk can take long to write out what the work has left, so a third slow host in a row counts too.
    fn suspects_work(&self) -> bool {
        self.has_recovered || self.repeats > 0
    }

    fn explains(&self, slowness: Slowness) -> bool {
        self.is_on_time(slowness)
            && slowness.longest_calm < CALM.saturating_mul(4_u32.saturating_pow(self.repeats))
            && slowness.longest_sync <= self.cause.longest_sync.saturating_mul(WORSE_DISK)
    }

    fn is_on_time(&self, slowness: Slowness) -> bool {
        slowness.onset <= self.expected_onset().max(MIN_ONSET)
    }

    /// Returns the time after which the work should have slowed its next host, if it is the cause.
    fn expected_onset(&self) -> Duration {
        let onset = self.cause.onset;
        if onset <= MAX_ONSET { onset + onset / 4 + ONSET_MARGIN } else { MIN_ONSET }
    }
}

fn is_slow(host: PeerId, group: &Group) -> bool {
    group.fitness_of(host) <= Fitness::Slow
}

/// An absent member is presumed fit, which proves nothing.
fn is_well(host: PeerId, group: &Group) -> bool {
    !is_slow(host, group) && (host == group.me().id || group.reachable().any(|peer| peer == host))
}

fn sync_time(host: PeerId, group: &Group) -> Duration {
    let disk = group.bottlenecks().into_iter().find(|it| it.member == host && it.kind == BottleneckKind::Disk);
    disk.map(|disk| disk.delay).unwrap_or_default()
}
