//! The work's failures in a row, on whichever hosts.
//!
//! A job that gives up after a timeout runs most of the time, and so never stalls. It is in a crash loop all the same.

use std::time::{Duration, Instant};

use group::Name;

use super::candidacy::Candidacy;
use super::record::{FORGET_AFTER, STEADY};
use super::status::STALL_AFTER;

/// The failures that make a crash loop, if they also span more time than a failover. A host gets three attempts, so only
/// the fourth shows that moving the work has not helped.
const LOOP_FAILURES: u32 = 4;

/// Work has recovered once it has outlasted its last two attempts this many times.
const OUTLAST: u32 = 3;

/// The least time for that. It is shorter than a rest, so the retries of one broken host do not add up to a loop.
const MIN_RECOVERY: Duration = Duration::from_secs(4);

/// Shorter attempts soon make a stall, which says more.
const BRIEF: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Default)]
pub(crate) struct Streak {
    /// The process that was last seen leading, and its number of failures then.
    leader: Option<(u64, u32)>,
    running_since: Option<Instant>,
    failures: Option<Failures>,
    /// False while the members' records show failures that this process has not seen, and so cannot have timed.
    is_informed: bool,
}

#[derive(Clone, Debug)]
struct Failures {
    count: u32,
    first_at: Instant,
    /// How long the last two attempts counted as running.
    lasted: [Duration; 2],
    /// The last failure with its member's name, once they amount to a crash loop.
    crash_loop: Option<(Name, String)>,
}

impl Streak {
    /// Takes the leader's candidacy, and those of all members including the leader.
    pub(super) fn review<'a>(
        &mut self,
        leader: Option<&'a Candidacy>,
        mut members: impl Iterator<Item = &'a Candidacy> + Clone,
        now: Instant,
    ) {
        let on_record: u32 = members.clone().map(|member| u32::from(member.record.failures)).sum();
        let lasted = self.running_since.map(|since| now - since).unwrap_or_default();
        self.failures.take_if(|failures| failures.recovery_time() <= lasted);
        self.is_informed |= lasted >= if on_record == 0 { MIN_RECOVERY } else { FORGET_AFTER };
        if let Some((run, restarts)) = self.leader {
            // The news of a failure can arrive together with that of the next leader. So the member whose work was
            // running until now is looked at even if it leads no more.
            let was_running = self.running_since.is_some();
            let worker = if was_running { members.find(|member| member.run == run) } else { leader };
            if let Some(worker) = worker
                && worker.run == run
                && restarts < worker.record.restarts
            {
                self.is_informed = true;
                self.running_since = None;
                self.leader = Some((run, worker.record.restarts));
                self.count(worker, if lasted < FORGET_AFTER { lasted } else { Duration::ZERO }, on_record, now);
            }
        }
        if let Some(leader) = leader {
            self.leader = Some((leader.run, leader.record.restarts));
        }
        self.running_since = leader.is_some_and(Candidacy::is_running).then(|| self.running_since.unwrap_or(now));
    }

    /// Returns the host and the reason of the last failure, if the work keeps failing.
    pub(crate) fn crash_loop(&self) -> Option<&(Name, String)> {
        self.failures.as_ref()?.crash_loop.as_ref()
    }

    /// Returns true if the work has outlasted all its recent failures.
    pub(crate) fn is_over(&self) -> bool {
        self.is_informed && self.failures.is_none()
    }

    fn count(&mut self, worker: &Candidacy, lasted: Duration, on_record: u32, now: Instant) {
        let none = Failures { count: 0, first_at: now, lasted: [Duration::ZERO; 2], crash_loop: None };
        let failures = self.failures.get_or_insert(none);
        failures.count = failures.count.saturating_add(1);
        failures.lasted = [failures.lasted[1], lasted];
        let has_seen_loop = LOOP_FAILURES <= failures.count && failures.first_at + STALL_AFTER <= now;
        // Where each failure ends its member, no process lives to see that many.
        let is_slow_loop = LOOP_FAILURES <= on_record && failures.lasted.iter().all(|lasted| *lasted >= BRIEF);
        if has_seen_loop || is_slow_loop {
            failures.crash_loop = Some((worker.name.clone(), worker.record.reason.clone()));
        }
    }
}

impl Failures {
    fn recovery_time(&self) -> Duration {
        let longest = self.lasted[0].max(self.lasted[1]);
        // Attempts vary in length, and each false recovery would be announced.
        let least = if self.crash_loop.is_some() && !longest.is_zero() { STEADY / 2 } else { MIN_RECOVERY };
        (longest * OUTLAST).clamp(least, FORGET_AFTER)
    }
}
