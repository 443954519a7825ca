//! Finds out whether a host is slow by itself, or because of the work that it does.
//!
//! The group's work, such as a job, runs at the leader, and a leader that stays slow hands over to a faster member. Now
//! suppose that the job is a backup that saturates any disk. Host a turns slow, and hands over to b, where the backup
//! starts again. Then b turns slow, a looks fast, and the job moves back. It would never finish.
//!
//! A working host cannot be compared with idle ones, so the first move is an experiment. If a recovers and b slows down
//! in the same way, the work is to blame, and it stays at b: [`Strain::excuses`] keeps b from handing over, and
//! [`Strain::pins`] keeps a from taking the lead back by its rank. See `docs/decisions/031-fitness.md`.
//!
//! A *stay* is the time that the work spends on one host, and the *onset* is how far into a stay the host first turns
//! slow. Every member sees all this in the others' reports of their speed, so no message carries the verdict.

use std::time::{Duration, Instant};

use group::Group;
use group::fitness::{BottleneckKind, Fitness};
use overlay::PeerId;
use tracing::info;

const LOG_TARGET: &str = "member::work::strain";

/// How soon after a move the former host must recover for the work to be the cause, in the group's timeouts. That host
/// tries its disk only every five timeouts, so it needs this long to show that it is well. A timeout here is
/// `Group::adaptive_timeout`, the time that an answer may take.
const RECOVERY_TIMEOUTS: u32 = 10;

/// The same work does not take exactly as long on each host. So its onset may be a quarter later than on the former
/// host, and this much more.
const ONSET_MARGIN: Duration = Duration::from_secs(5);

/// Slowness that begins this soon after a move may be the work's, however quickly the predecessor slowed down.
const MIN_ONSET: Duration = Duration::from_secs(30);

/// Work that ran well for longer than this probably repeats its heavy part at once after a move, or not at all.
const MAX_ONSET: Duration = Duration::from_secs(3_600);

/// Slowness that returns after a calm of this length is a new case, and may move the work again. Each further move
/// makes the calm four times as long, so that work with several heavy phases also ends up staying on one host.
const CALM: Duration = Duration::from_secs(30);

/// A disk that is more than this many times slower than the former host's under the same work has a fault of its own.
const WORSE_DISK: u32 = 4;

/// What this member has seen of the work's effect on its hosts.
#[derive(Clone, Debug, Default)]
pub(super) struct Strain {
    /// The stay at the host where the work was last seen.
    stay: Option<Stay>,
}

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

/// How a host has been slow during one stay.
#[derive(Clone, Copy, Debug)]
struct Slowness {
    /// The time from the start of the work until its host first became slow.
    onset: Duration,
    /// When the host was last seen to be slow.
    seen_at: Instant,
    /// The longest time between two moments at which it was seen to be slow.
    longest_calm: Duration,
    /// The longest delay that was reported for its disk.
    longest_sync: Duration,
}

/// A move of the work away from a slow host.
#[derive(Clone, Copy, Debug)]
struct Move {
    from: PeerId,
    /// How the former host was slow.
    cause: Slowness,
    /// True if the former host was well again soon after the move.
    has_recovered: bool,
    /// The number of earlier moves in a row that did not help.
    repeats: u32,
}

impl Strain {
    /// Notes that the work is starting or running at `host`. The caller passes the leader, and does not call this while
    /// no work runs, so a stay outlasts a restart of the work on the same host.
    pub(super) fn review(&mut self, host: PeerId, group: &Group, now: Instant) {
        if self.stay_at(host).is_none() {
            let departure = self.stay.as_ref().and_then(|last| last.departure(group));
            // A host that is slow before its work begins cannot blame the work for that.
            let arrival = if is_slow(host, group) { None } else { departure };
            self.stay = Some(Stay { host, began: now, seen_at: now, slowness: None, arrival, is_work_to_blame: false });
        }
        if let Some(stay) = &mut self.stay {
            stay.review(group, now);
        }
    }

    /// Returns true if this host should keep the work although it is slow.
    pub(super) fn excuses(&self, host: PeerId) -> bool {
        self.stay_at(host).is_some_and(|stay| stay.is_work_to_blame)
    }

    /// Returns true if nobody should take the work from this host by rank, because the experiment has blamed the work
    /// or is not over yet.
    pub(super) fn pins(&self, host: PeerId, now: Instant) -> bool {
        let Some(stay) = self.stay_at(host) else { return false };
        let is_undecided = |arrival: Move| arrival.suspects_work() && now < stay.began + arrival.expected_onset();
        stay.is_work_to_blame || stay.arrival.is_some_and(is_undecided)
    }

    fn stay_at(&self, host: PeerId) -> Option<&Stay> {
        self.stay.as_ref().filter(|stay| stay.host == host)
    }
}

impl Stay {
    /// Notes how slow the host is, and judges anew whether the work is to blame.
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

        // Only a move away from a slow host gives something to compare with.
        let Some(arrival) = &mut self.arrival else { return };
        let may_recover = now < self.began + group.adaptive_timeout() * RECOVERY_TIMEOUTS;
        arrival.has_recovered |= may_recover && is_well(arrival.from, group);
        let is_alike = self.slowness.is_some_and(|slowness| arrival.explains(slowness));
        // While the former host still has time to recover, the work is blamed in advance, so that it does not move
        // again before the result is known. If that host stays slow, the blame is lifted.
        let is_work_to_blame = is_alike && (may_recover || arrival.suspects_work());
        if is_work_to_blame && !self.is_work_to_blame {
            info!(target: LOG_TARGET, host = %group.name_of(self.host), "the slowness has followed the work, which therefore stays");
        }
        self.is_work_to_blame = is_work_to_blame;
    }

    /// Returns the move that ends this stay, if the host was slow at its end. It counts as slow then if it was seen to
    /// be so within one timeout of the work's last moment there.
    fn departure(&self, group: &Group) -> Option<Move> {
        let cause = self.slowness.filter(|slowness| self.seen_at <= slowness.seen_at + group.adaptive_timeout())?;
        // If the slowness came when the work was expected to cause it, the move to this host has not helped.
        let futile_move = self.arrival.filter(|arrival| arrival.is_on_time(cause));
        let repeats = futile_move.map_or(0, |arrival| arrival.repeats.saturating_add(1));
        Some(Move { from: self.host, cause, has_recovered: false, repeats })
    }
}

impl Move {
    /// Returns true if the former host has recovered without the work. A disk can take long to write out what the work
    /// has left, so it also counts if an earlier move has not helped either.
    fn suspects_work(&self) -> bool {
        self.has_recovered || self.repeats > 0
    }

    /// Returns true if the next host's slowness resembles the one that caused this move. It must have begun when the
    /// work was expected to cause it, must not have returned after a long calm, and must not come from a far worse
    /// disk. Otherwise the host probably has a fault of its own, and may hand the work on.
    fn explains(&self, slowness: Slowness) -> bool {
        self.is_on_time(slowness)
            && slowness.longest_calm < CALM.saturating_mul(4_u32.saturating_pow(self.repeats))
            && slowness.longest_sync <= self.cause.longest_sync.saturating_mul(WORSE_DISK)
    }

    /// Returns true if the next host has slowed down early enough for the work to be the cause.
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

/// Returns true if a host is in reach and not slow. An absent member is presumed fit, which proves no recovery.
fn is_well(host: PeerId, group: &Group) -> bool {
    !is_slow(host, group) && (host == group.me().id || group.reachable().any(|peer| peer == host))
}

/// Returns the delay of a host's disk, or zero if the disk is not what slows it down.
fn sync_time(host: PeerId, group: &Group) -> Duration {
    let disk = group.bottlenecks().into_iter().find(|it| it.member == host && it.kind == BottleneckKind::Disk);
    disk.map(|disk| disk.delay).unwrap_or_default()
}
