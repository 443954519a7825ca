//! Detects a crash loop: work that keeps failing, on whichever hosts.
//!
//! Members report a stall when the leader's job has not run for a while, but that misses one kind of trouble. Suppose
//! that the job waits 20 s for a database that is down, gives up, and starts again, first on host a and then on b. It
//! runs most of the time, so it never stalls, and yet it achieves nothing.
//!
//! So every member counts the failures that it sees in the leader's candidacy, the announcement in which a member
//! reports on its work. The *streak* of failures ends only when the work has clearly outlasted its last attempts. The
//! chat uses [`Streak::crash_loop`] to say that the job keeps failing, and [`Streak::is_over`] to say that it runs
//! again.
//!
//! A candidacy includes the member's record, which has two counts: `failures` are those in a row, and `restarts` is the
//! total, which success does not reset. If a member restarts, the others give its new process that record back.

use std::time::{Duration, Instant};

use group::Name;

use super::candidacy::Candidacy;
use super::record::{FORGET_AFTER, STEADY};
use super::status::STALL_AFTER;

/// The failures that make a crash loop, if they also span more time than a failover. A host gets three attempts, so
/// only the fourth shows that moving the work has not helped.
const LOOP_FAILURES: u32 = 4;

/// Work has recovered once it has run this many times as long as the longer of its last two attempts.
const OUTLAST: u32 = 3;

/// The least time for which work must run to have recovered. It is shorter than the back-off of a host whose work has
/// failed, so the healthy work in between ends the streak, and the retries of one broken host do not add up to a loop.
const MIN_RECOVERY: Duration = Duration::from_secs(4);

/// Attempts that are shorter than this soon make a stall, whose report says more than that of a crash loop.
const BRIEF: Duration = Duration::from_secs(1);

/// What this member has seen of the work's recent failures.
#[derive(Clone, Debug, Default)]
pub struct Streak {
    last_leader: Option<SeenLeader>,
    /// The time since which this member has seen the work run without a break.
    running_since: Option<Instant>,
    /// The failures since the work last recovered.
    failures: Option<Failures>,
    /// False while the members' records show failures that this process has not seen, and so cannot have timed.
    is_informed: bool,
}

/// The process that was last seen leading.
#[derive(Clone, Copy, Debug)]
struct SeenLeader {
    /// The random number by which its candidacies identify it.
    process: u64,
    /// Its total of failures at that time. A greater total later on reveals a new failure.
    restarts: u32,
}

#[derive(Clone, Debug)]
struct Failures {
    count: u32,
    first_at: Instant,
    /// How long the last two attempts counted as running, the older one first.
    lasted: [Duration; 2],
    /// Present once the failures amount to a crash loop.
    crash_loop: Option<CrashLoop>,
}

/// Where and why work that keeps failing has failed last.
#[derive(Clone, Debug)]
pub struct CrashLoop {
    /// The member at which the work has failed last.
    pub host: Name,
    /// Why it has failed there.
    pub reason: String,
}

impl Streak {
    /// Takes the leader's candidacy, and those of all members including the leader.
    pub(super) fn review<'a>(
        &mut self,
        leader: Option<&'a Candidacy>,
        members: impl Iterator<Item = &'a Candidacy> + Clone,
        now: Instant,
    ) {
        let on_record: u32 = members.clone().map(|member| u32::from(member.record.failures)).sum();
        let lasted = self.running_since.map(|since| now - since).unwrap_or_default();
        if self.failures.as_ref().is_some_and(|failures| failures.recovery_time() <= lasted) {
            self.failures = None;
        }
        // A process that has missed the failures cannot know how long the work must run to outlast them. So it waits
        // for the longest time that a recovery can take.
        let informed_after = if on_record == 0 { MIN_RECOVERY } else { FORGET_AFTER };
        self.is_informed |= lasted >= informed_after;

        if let Some(worker) = self.find_new_failure(leader, members) {
            self.is_informed = true;
            self.running_since = None;
            self.last_leader = Some(SeenLeader { process: worker.run, restarts: worker.record.restarts });
            // An attempt that has lasted this long belongs to no loop, and the next one need not outlast it.
            let to_outlast = if lasted < FORGET_AFTER { lasted } else { Duration::ZERO };
            self.count(worker, to_outlast, on_record, now);
        }

        if let Some(leader) = leader {
            self.last_leader = Some(SeenLeader { process: leader.run, restarts: leader.record.restarts });
        }
        let is_running = leader.is_some_and(Candidacy::is_running);
        self.running_since = if is_running { self.running_since.or(Some(now)) } else { None };
    }

    /// Returns the host and the reason of the last failure, if the work keeps failing.
    pub fn crash_loop(&self) -> Option<&CrashLoop> {
        self.failures.as_ref()?.crash_loop.as_ref()
    }

    /// Returns true if the work has outlasted all its recent failures.
    pub fn is_over(&self) -> bool {
        self.is_informed && self.failures.is_none()
    }

    /// Returns the candidacy of the process that was last seen leading, if its work has failed since.
    fn find_new_failure<'a>(
        &self,
        leader: Option<&'a Candidacy>,
        mut members: impl Iterator<Item = &'a Candidacy>,
    ) -> Option<&'a Candidacy> {
        let seen = self.last_leader?;
        // The news of a failure can arrive together with that of the next leader. So the member whose work was running
        // until now is looked at even if it leads no more.
        let was_running = self.running_since.is_some();
        let worker = if was_running { members.find(|member| member.run == seen.process) } else { leader };
        // Totals are compared only within one process, because another one's total may consist of old failures.
        worker.filter(|worker| worker.run == seen.process && seen.restarts < worker.record.restarts)
    }

    /// Counts one failure. `on_record` is the sum of the failures in a row that the members report of themselves.
    fn count(&mut self, worker: &Candidacy, lasted: Duration, on_record: u32, now: Instant) {
        let no_failures = Failures { count: 0, first_at: now, lasted: [Duration::ZERO; 2], crash_loop: None };
        let failures = self.failures.get_or_insert(no_failures);
        failures.count = failures.count.saturating_add(1);
        failures.lasted = [failures.lasted[1], lasted];
        let has_seen_loop = LOOP_FAILURES <= failures.count && failures.first_at + STALL_AFTER <= now;
        // Where each failure also ends its member, no process lives to see that many. The records survive restarts, so
        // they count too.
        let is_slow_loop = LOOP_FAILURES <= on_record && failures.lasted.iter().all(|lasted| *lasted >= BRIEF);
        if has_seen_loop || is_slow_loop {
            failures.crash_loop = Some(CrashLoop { host: worker.name.clone(), reason: worker.record.reason.clone() });
        }
    }
}

impl Failures {
    /// Returns how long the work must run to end the streak.
    fn recovery_time(&self) -> Duration {
        let longest = self.lasted[0].max(self.lasted[1]);
        // Attempts vary in length, and each false recovery from a crash loop would be announced. So that takes more
        // proof. If the last two attempts never counted as running, a short run already outlasts them clearly.
        let least = if self.crash_loop.is_some() && !longest.is_zero() { STEADY / 2 } else { MIN_RECOVERY };
        (longest * OUTLAST).clamp(least, FORGET_AFTER)
    }
}
