//! Follows this member's own work, and judges whether the member should be given the lead for it.
//!
//! Suppose that host a has a job, which only the leader may run. When a gets the lease, the job takes a guard of it,
//! and an *attempt* begins. If the job crashes, the guard is dropped with a failure, which goes into a's [`Record`].
//! After three of them a rests, and says so in its candidacy, the announcement by which the members choose who leads.
//! Host b then gets the job.
//!
//! The operator can add two checks. While the *host check* fails, the member is barred from the work. The *job check*
//! tests the running work, and three failures of it in a row end the attempt.
//!
//! A *tenure* is one term as the leader. If the member ends it by its own doing, say because its host check fails or it
//! leaves, that is a *lapse*. Failures and lapses are the *setbacks* from which the record's waits are counted.
//!
//! The record sets three waits. The *rest* lets other members go first. Its first part is the *pause*, which holds even
//! if nobody else can work. The *hold* follows repeated lapses, and keeps this member from displacing a leader. A
//! record is *exhausted* once the work has failed even after the longest rest.
//!
//! A job that ends with success and is not to start again has *finished*. Its member then has no work, so the others
//! take their turn, until a person names it in `step-down`.
//!
//! [`Own::review`] brings all this up to date after every input, and [`Own::candidacy`] states the result.

use std::time::{Duration, Instant};

use group::delay::Delay;
use group::service::Machine;
use group::{Group, Now, Timestamp};
use history::{Ballot, Earliest as _};
use overlay::PeerId;
use tracing::info;

use super::candidacy::{Activity, Candidacy, LACKS_LOCKS, LEAVING, Tier, UNSTOPPABLE, may_lead, shorten};
use super::record::{FORGET_AFTER, Failure, Record, STEADY};
use crate::check::{Check, CheckKind, CheckRun};
use crate::guards::{Guards, LeaseState};

const LOG_TARGET: &str = "member::work::own";

/// How long a leader without work keeps the lead, so that a program does not lose it between two guards.
pub(super) const GRACE: Duration = Duration::from_secs(3);

/// How long work that has failed before must last to count as running. Otherwise a crash loop would look like work.
const SETTLE: Duration = Duration::from_secs(3);

/// The longest gap between two guards within one attempt. Otherwise a program that takes a guard for each small task
/// would change the candidacy, and cause an announcement, every time.
const MAX_GAP: Duration = Duration::from_millis(500);

/// If the work had run well for `STEADY` before it failed, it must last this many times as long as the failed attempt
/// to clear the record. Otherwise a job that always fails after two minutes would clear its record in each attempt, and
/// its member would never rest.
const OUTLAST: u32 = 4;

/// How long work must last to clear a late failure of an earlier process, whose record does not say how long it took.
const OUTLAST_UNKNOWN: Duration = Duration::from_secs(24 * 3_600);

/// The reason that is shown for a member whose job has finished.
const FINISHED: &str = "its job ended with 0, and runs there again after `step-down NAME`";

/// The settings of a member's work.
#[derive(Clone, Debug)]
pub struct WorkSetup {
    /// The file name of its job. A member with a job has work from its start, and not only while it asks for a guard.
    pub program: Option<String>,
    /// True if the driver, the code that does this member's I/O, runs a host check, which says whether this machine is
    /// fit for the work.
    pub has_host_check: bool,
    /// True if the driver runs a job check, which says whether the running work is well.
    pub has_job_check: bool,
    /// The time between the starts of two runs of a check, which is also the time limit of each.
    pub check_interval: Duration,
}

impl Default for WorkSetup {
    fn default() -> Self {
        Self { program: None, has_host_check: false, has_job_check: false, check_interval: Duration::from_secs(2) }
    }
}

/// The state of this member's own work.
#[derive(Clone, Debug)]
pub(super) struct Own {
    setup: WorkSetup,
    /// A random number that tells this process from others with the same name.
    id: u64,
    machine: Option<Machine>,
    /// The time that the work may take to stop once its lease has ended.
    stopping: Duration,
    host_check: Option<Check>,
    /// Why no work may start, apart from the host check. An example is an earlier job that cannot be killed.
    pub(super) obstruction: Option<String>,
    record: Record,
    /// The time of the record's last setback.
    setback_at: Instant,
    /// How long work must run well to clear the record.
    steady_after: Duration,
    /// How long the job took to pass its check before, or zero if it never has. It is set while a failed job check is
    /// on record.
    startup: Option<Duration>,
    /// True if another member is ready to do the work instead.
    pub(super) has_standby: bool,
    attempt: Option<Attempt>,
    /// When the application last held or wanted a guard.
    wanted_at: Option<Instant>,
    tenure: Option<Tenure>,
    /// True if the last attempt has failed, and no work has run anywhere since. The work then still counts as expected,
    /// even if its program is gone, so that the members report that it does not run.
    is_missed: bool,
    /// True from a failure until all guards are gone. The clean end of another guard must not erase that failure.
    has_failed_guard: bool,
    /// True once this process has had a setback or steady work. What an earlier process left on record is then out of
    /// date.
    has_own_record: bool,
    /// True while its job has finished.
    pub(super) has_finished: bool,
    is_leaving: bool,
}

/// The work under one or more guards in a row, all of the same lease.
#[derive(Clone, Debug)]
struct Attempt {
    /// The ballot that identifies the lease.
    ballot: Ballot<PeerId>,
    began: Instant,
    began_wall: Timestamp,
    /// The time since which the application has had no guard.
    paused_at: Option<Instant>,
    job_check: Option<Check>,
}

/// This member's present term as the leader.
#[derive(Clone, Copy, Debug)]
struct Tenure {
    since: Instant,
    /// True if it has worked in this term, and no lapse has been counted for that yet.
    has_worked: bool,
}

/// This member's fitness for the work, and what keeps it from working, if anything does.
struct Assessment {
    tier: Tier,
    reason: Option<String>,
}

impl Own {
    pub(super) fn new(
        mut setup: WorkSetup,
        id: u64,
        machine: Option<Machine>,
        stopping: Duration,
        now: Instant,
    ) -> Self {
        setup.program.iter_mut().for_each(shorten);
        Self {
            host_check: setup.has_host_check.then(|| Check::new(CheckKind::Host, setup.check_interval, now)),
            setup,
            id,
            machine,
            stopping,
            obstruction: None,
            record: Record::default(),
            setback_at: now,
            steady_after: STEADY,
            startup: None,
            has_standby: false,
            attempt: None,
            wanted_at: None,
            tenure: None,
            is_missed: false,
            has_failed_guard: false,
            has_own_record: false,
            has_finished: false,
            is_leaving: false,
        }
    }

    /// Notes how a guard has ended.
    pub(super) fn handle_guard_dropped(&mut self, lease: LeaseState, failure: Option<Failure>, now: Instant) {
        let is_current = lease == LeaseState::Current;
        // The grace between two guards counts from the drop itself.
        if is_current {
            self.wanted_at = self.wanted_at.max(Some(now));
        }
        match failure {
            // Work that fails after it has lost the lease is not to blame. The exception is a member that is leaving: a
            // program that fails and then leaves may be heard in the other order.
            Some(failure) if is_current || self.is_leaving => self.fail(failure, now),
            None if is_current && !self.has_failed_guard => self.record.succeed(),
            _ => {}
        }
    }

    pub(super) fn handle_host_check(&mut self, run: CheckRun, result: Result<(), String>, now: Instant) {
        let Some(check) = &mut self.host_check else { return };
        check.handle_result(run, result, now);
        // A check has a verdict after three failures in a row. One that flaps causes no rests, so without the lapse
        // this member would take the lead back each time that it passes.
        if check.has_verdict() {
            self.lapse(now);
        }
    }

    pub(super) fn handle_job_check(&mut self, run: CheckRun, result: Result<(), String>, now: Instant) {
        let Some(check) = self.attempt.as_mut().and_then(|attempt| attempt.job_check.as_mut()) else { return };
        // A start may rightly take longer after a failure, so it is cut short only if another host can step in.
        check.expect_startup(if self.has_standby { self.startup } else { None });
        check.handle_result(run, result, now);
        // The attempt ends only with the check's verdict, which takes three failures in a row.
        let objection = if check.has_verdict() { check.objection() } else { None };
        let Some(reason) = objection else { return };
        // Each attempt that never passes its check leaves the group without work for all the time that a job gets to
        // start.
        if !check.has_passed() {
            self.record.skip_to_longest_rest();
        }
        self.startup = Some(check.startup().or(self.startup).unwrap_or_default());
        self.fail(Failure::Fatal(reason), now);
    }

    /// Adopts the record that a peer remembers of an earlier process with this name, unless this one has a newer
    /// record.
    pub(super) fn recall(&mut self, record: Record, setback_at: Instant) {
        // Several peers may send a record, and the one with the latest setback wins. An empty record always yields,
        // because its `setback_at` may be just the start of this process.
        let is_newer = self.record == Record::default() || self.setback_at < setback_at;
        if is_newer && !self.has_own_record {
            self.steady_after = if record.may_have_failed_late() { OUTLAST_UNKNOWN } else { STEADY };
            self.record = record;
            self.setback_at = setback_at;
        }
    }

    /// Lets the work try again. The failures stay on record, so a single further one begins the next rest.
    pub(super) fn end_rest(&mut self) {
        self.record.is_resting = false;
    }

    /// Lets the work run again, whether it rests or has finished, because a person has named this member.
    pub(super) fn handle_named(&mut self) {
        self.end_rest();
        self.has_finished = false;
    }

    /// Notes that this member gives the lead up by its own doing. That counts once for a tenure in which it has worked.
    pub(super) fn lapse(&mut self, now: Instant) {
        if let Some(tenure) = self.tenure.as_mut().filter(|tenure| tenure.has_worked) {
            tenure.has_worked = false;
            self.record.lapse(now - tenure.since);
            self.setback_at = now;
            self.has_own_record = true;
        }
    }

    pub(super) fn leave(&mut self, now: Instant) {
        self.lapse(now);
        self.is_leaving = true;
    }

    /// Notes that the work runs, here or at another member.
    pub(super) fn handle_work_seen(&mut self) {
        self.is_missed = false;
    }

    /// Brings the tenure, the attempt and the record up to date with the lead, the guards and the time.
    pub(super) fn review(&mut self, guards: &Guards, group: &Group, now: Now) {
        if !group.believes_to_lead() {
            self.tenure = None;
        } else if self.tenure.is_none() {
            self.tenure = Some(Tenure { since: now.instant, has_worked: false });
            // A person who names this member as the successor wants it to try again.
            if group.is_appointed() {
                self.handle_named();
            }
        }

        self.has_failed_guard &= guards.are_out();
        self.review_attempt(guards, now);

        // Leaving has counted its lapse already, and the work that is still stopping must not earn a second one.
        let is_staying = !self.is_leaving;
        if is_staying && let Some(tenure) = &mut self.tenure {
            tenure.has_worked |= match &self.host_check {
                // A member with a host check may serve without any guard, just by holding the lease.
                Some(check) => guards.lease().is_some() && check.objection().is_none(),
                None => self.attempt.is_some(),
            };
        }
        self.review_record(guards, now.instant);
    }

    /// Returns a check that the driver should run now.
    pub(super) fn poll_check(&mut self, now: Instant) -> Option<CheckRun> {
        let job_check = self.attempt.as_mut().and_then(|attempt| attempt.job_check.as_mut());
        self.host_check.iter_mut().chain(job_check).find_map(|check| check.poll(now))
    }

    /// Returns the next moment after `now` at which a check is due, or the candidacy may change.
    pub(super) fn next_change(&self, now: Instant) -> Option<Instant> {
        let waits = self.record.waits(self.setback_at);
        let attempt = self.attempt.as_ref();
        let times = [
            attempt.and_then(|attempt| Some(attempt.paused_at? + MAX_GAP)),
            attempt.map(|attempt| attempt.began + SETTLE),
            attempt.and_then(|attempt| attempt.job_check.as_ref()?.poll_timeout()),
            self.host_check.as_ref().and_then(Check::poll_timeout),
            // While a guard is held or wanted, `wanted_at` is `now`, and the grace has not begun.
            self.wanted_at.filter(|at| *at < now).map(|at| at + GRACE),
            self.tenure.map(|tenure| tenure.since + GRACE),
            Some(waits.pause),
            Some(waits.rest),
            Some(waits.hold),
        ];
        times.iter().fold(None, |next, time| next.earliest(time.filter(|at| now < *at)))
    }

    /// Returns what this member should announce about itself.
    pub(super) fn candidacy(&self, guards: &Guards, group: &Group, now: Instant) -> Candidacy {
        let has_work = self.has_work(guards, now);
        let Assessment { tier, mut reason } = self.assess(has_work, group, now);
        reason.iter_mut().for_each(shorten);
        Candidacy {
            name: group.name().clone(),
            run: self.id,
            tier,
            reason,
            activity: self.activity(now),
            // A service may end with 0 by mistake. If it has done so on every host, that must show as a stall.
            expects_work: has_work || self.is_missed || self.has_finished,
            program: self.setup.program.clone(),
            record: self.record.clone(),
            machine: self.machine,
            is_releasing: group.is_releasing(),
        }
    }

    /// Returns how long its record keeps this member from displacing a leader, even if it may work.
    pub(super) fn penalty(&self, now: Instant) -> Option<Delay> {
        let exhausted = "its work kept failing, so it waits for a vacancy or for `step-down`";
        let lapsed = "it has given the lead up repeatedly, and waits before it takes it back";
        Delay::longest([
            Delay::as_long_as(self.record.is_exhausted(), exhausted),
            Delay::until(self.record.waits(self.setback_at).hold, lapsed, now),
        ])
    }

    pub(super) fn setback_at(&self) -> Instant {
        self.setback_at
    }

    /// Returns true if this member has led for less than the [`GRACE`].
    pub(super) fn is_new_leader(&self, now: Instant) -> bool {
        self.tenure.is_some_and(|tenure| now < tenure.since + GRACE)
    }

    /// Returns true if this member has ever had work or a host check.
    pub(super) fn has_ever_worked(&self) -> bool {
        self.wanted_at.is_some() || self.setup.program.is_some() || self.host_check.is_some()
    }

    /// Returns true if this member has neither work nor a record, and the last review has seen whether it leads.
    pub(super) fn is_idle(&self, group: &Group) -> bool {
        !self.has_ever_worked() && self.record == Record::default() && self.tenure.is_some() == group.believes_to_lead()
    }

    /// Returns why its host check bars this member. It does so until it first passes, or a broken host would get the
    /// work after each restart.
    pub(super) fn host_objection(&self) -> Option<String> {
        self.host_check.as_ref()?.objection()
    }

    /// Ends the attempt with its lease or after a gap between guards, and begins one when a guard is held.
    fn review_attempt(&mut self, guards: &Guards, Now { instant: now, wall }: Now) {
        let lease = guards.lease();
        let is_held = guards.is_held();
        if is_held || guards.is_requested() {
            self.wanted_at = Some(now);
        }
        if let Some(attempt) = &mut self.attempt {
            let has_paused_too_long = attempt.paused_at.is_some_and(|at| at + MAX_GAP <= now);
            if lease != Some(attempt.ballot) || has_paused_too_long {
                self.attempt = None;
            } else {
                attempt.paused_at = if is_held { None } else { attempt.paused_at.or(Some(now)) };
            }
        }
        // Work that has failed its job check still holds its guard while it is being stopped. That is no new attempt.
        let has_begun = is_held && self.attempt.is_none() && !self.record.is_resting;
        if has_begun && let Some(ballot) = lease {
            let check = self.setup.has_job_check.then(|| Check::new(CheckKind::Job, self.setup.check_interval, now));
            self.attempt = Some(Attempt { ballot, began: now, began_wall: wall, paused_at: None, job_check: check });
        }
    }

    /// Ends a rest that is over, and clears a record that success or time has outdated.
    fn review_record(&mut self, guards: &Guards, now: Instant) {
        if self.record.is_resting && self.record.waits(self.setback_at).rest <= now {
            self.end_rest();
        }
        let is_steady = self.running_for(now).is_some_and(|lasted| lasted >= self.steady_after);
        // Time alone clears nothing during an attempt, which may yet fail as the last did, however long ago that was.
        // Nor does it clear an exhausted record, or a broken member would begin to interrupt healthy work all over
        // again.
        let is_kept = self.attempt.is_some() || (self.record.is_exhausted() && self.has_work(guards, now));
        if is_steady || (!is_kept && self.setback_at + FORGET_AFTER <= now) {
            self.record.forget();
            self.has_own_record |= is_steady;
        }
        if self.record.failures == 0 {
            self.steady_after = STEADY;
            self.startup = None;
        }
    }

    /// Ends the attempt, and puts its failure on record.
    fn fail(&mut self, failure: Failure, now: Instant) {
        match self.running_for(now) {
            Some(lasted) if lasted >= STEADY => {
                self.steady_after = self.steady_after.max(lasted * OUTLAST);
                self.record.fail_late(failure);
            }
            _ => self.record.fail(failure),
        }
        shorten(&mut self.record.reason);
        info!(target: LOG_TARGET, reason = self.record.reason, failures = self.record.failures, "the work has failed");
        self.attempt = None;
        self.setback_at = now;
        self.is_missed = true;
        self.has_failed_guard = true;
        self.has_own_record = true;
    }

    /// Returns true if this member has a job to run, or a program that holds a guard, wants one, or has only just had
    /// one.
    fn has_work(&self, guards: &Guards, now: Instant) -> bool {
        if guards.is_requested() || guards.is_held() {
            return true;
        }
        // A finished job asks for no further guard, so a grace would only keep the next host waiting.
        if self.has_finished {
            return false;
        }
        // A program that has lost its lease asks for the next guard only once it has stopped, so it gets that time too.
        let grace = if guards.are_out() { GRACE + self.stopping } else { GRACE };
        // Only a leader gets the grace, whose purpose is to keep the lead where it is until the next guard.
        let is_between_guards = self.tenure.is_some() && self.wanted_at.is_some_and(|at| now < at + grace);
        self.setup.program.is_some() || is_between_guards
    }

    /// Judges this member. The first rule that applies decides.
    fn assess(&self, has_work: bool, group: &Group, now: Instant) -> Assessment {
        if let Some(reason) = self.why_barred(group) {
            Assessment { tier: Tier::Barred, reason: Some(reason) }
        } else if !has_work && self.has_finished {
            Assessment { tier: Tier::Idle, reason: Some(FINISHED.into()) }
        } else if !has_work && self.host_check.is_none() {
            // A member that only votes is not expected to work, so the troubles below are not held against it.
            Assessment { tier: Tier::Idle, reason: self.why_missed() }
        } else if !may_lead(self.machine, group) {
            // The leader runs the timers of the group's locks, which a member without `--locks` cannot do.
            Assessment { tier: Tier::Barred, reason: Some(LACKS_LOCKS.into()) }
        } else if let Some(reason) = self.why_unfit(group, now) {
            Assessment { tier: Tier::Unfit, reason: Some(reason) }
        } else if !has_work {
            Assessment { tier: Tier::Checked, reason: self.why_missed() }
        } else if self.record.is_resting {
            let tier = if now < self.record.waits(self.setback_at).pause { Tier::Resting } else { Tier::Due };
            Assessment { tier, reason: self.last_failure() }
        } else {
            Assessment { tier: Tier::Ready, reason: self.why_not_running(group, now) }
        }
    }

    fn why_barred(&self, group: &Group) -> Option<String> {
        if group.has_unstoppable_work() {
            return Some(UNSTOPPABLE.into());
        }
        let describe = |why| format!("its state machine has stopped and needs a restart ({why})");
        group.machine_fault().map(describe).or_else(|| self.obstruction.clone()).or_else(|| self.host_objection())
    }

    fn why_unfit(&self, group: &Group, now: Instant) -> Option<String> {
        if self.is_leaving {
            Some(LEAVING.into())
        } else if let Some(voter) = group.voter_view().refused_by() {
            Some(format!("{} has removed it", group.name_of(voter)))
        } else if !group.is_fit() {
            Some("its disk hangs or has failed".into())
        } else if group.is_machine_blocked() {
            Some("its state machine is blocked".into())
        } else if group.is_behind(now) {
            Some("it is catching up".into())
        } else {
            None
        }
    }

    /// Returns why a member that is ready for the work is held back from the lead, or leads without proven work. A
    /// follower may be held back by its record, or by the group's *probation*, the time for which a member that was
    /// slow or broken displaces no leader. A leader gives its job check's objection, or else its last failure until the
    /// new attempt has proved itself.
    fn why_not_running(&self, group: &Group, now: Instant) -> Option<String> {
        if self.tenure.is_none()
            && let Some(delay) = Delay::longest([self.penalty(now), group.probation(now)])
        {
            return Some(delay.reason.into());
        }
        let objection = self.attempt.as_ref().and_then(|attempt| attempt.job_check.as_ref()?.objection());
        let is_retrying = self.tenure.is_some() && self.record.failures > 0 && self.running_for(now).is_none();
        if objection.is_none() && is_retrying { self.last_failure() } else { objection }
    }

    /// Returns the failure with which this member's work went away, as long as no other work has replaced it.
    fn why_missed(&self) -> Option<String> {
        if self.is_missed { self.last_failure() } else { None }
    }

    fn last_failure(&self) -> Option<String> {
        if self.record.reason.is_empty() { None } else { Some(self.record.reason.clone()) }
    }

    fn activity(&self, now: Instant) -> Activity {
        let Some(attempt) = &self.attempt else { return Activity::None };
        // A job check is the best proof. Without one, only work that has failed before must prove itself, by lasting.
        let has_lasted = self.record.failures == 0 || attempt.began + SETTLE <= now;
        let is_proved = attempt.job_check.as_ref().map_or(has_lasted, Check::has_passed);
        if is_proved { Activity::Running(attempt.began_wall) } else { Activity::Starting(attempt.began_wall) }
    }

    /// Returns how long the work has run, if it runs well as far as anybody can tell.
    fn running_for(&self, now: Instant) -> Option<Duration> {
        let attempt = self.attempt.as_ref()?;
        if matches!(self.activity(now), Activity::Running(_)) { Some(now - attempt.began) } else { None }
    }
}
