//! This member's own work: whether it has any, how that is going, and the candidacy that follows.

use std::time::{Duration, Instant};

use group::delay::Delay;
use group::service::Machine;
use group::{Group, Now, Timestamp};
use history::{Ballot, Earliest as _};
use overlay::PeerId;
use tracing::info;

use super::candidacy::{Activity, Candidacy, LACKS_LOCKS, Tier, may_lead, shorten};
use super::record::{FORGET_AFTER, Failure, Record, STEADY};
use crate::check::{Check, CheckKind, CheckRun};
use crate::guards::Guards;

/// How long a leader without work keeps the lead, so that a program between two guards loses nothing.
pub(super) const GRACE: Duration = Duration::from_secs(3);

/// How long work that has failed before must last to count as running. Otherwise a crash loop would look like work.
const SETTLE: Duration = Duration::from_secs(3);

/// The longest gap between two guards within one run, so that a busy loop of guards is not announced each time.
const MAX_GAP: Duration = Duration::from_millis(500);

/// After a late failure, work must outlast the failed attempt this many times to clear the record.
const OUTLAST: u32 = 4;

/// The time that it must last if an earlier process made that attempt, since the record does not say how long it took.
const OUTLAST_UNKNOWN: Duration = Duration::from_secs(24 * 3_600);

/// The settings of a member's work.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct WorkSetup {
    /// The file name of its job. A member with a job has work from its start, and not only while it asks for a guard.
    pub program: Option<String>,
    /// True if the driver runs this kind of check.
    pub has_host_check: bool,
    /// The same for the other kind.
    pub has_job_check: bool,
    /// The time between the starts of two runs of a check, and the limit of each.
    pub check_interval: Duration,
}

impl Default for WorkSetup {
    fn default() -> Self {
        Self { program: None, has_host_check: false, has_job_check: false, check_interval: Duration::from_secs(2) }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Own {
    setup: WorkSetup,
    id: u64,
    machine: Option<Machine>,
    stopping: Duration,
    host_check: Option<Check>,
    /// Why no work may start, apart from the host check.
    obstruction: Option<String>,
    record: Record,
    /// The time of the record's last setback.
    setback_at: Instant,
    /// How long work must run well to clear the record.
    steady_after: Duration,
    /// While a failed job check is on record: how long the job took to pass it before, or zero if it never has.
    startup: Option<Duration>,
    /// True if another member is ready to do the work instead.
    pub(super) has_standby: bool,
    run: Option<Run>,
    /// When the application last held or wanted a guard.
    wanted_at: Option<Instant>,
    /// When this member became the leader, and true if it has worked since.
    tenure: Option<(Instant, bool)>,
    /// True if the work's last run has failed, and no work has run anywhere since.
    is_missed: bool,
    /// True from a failure until all guards are gone. The others that were out then prove no success.
    has_failed_guard: bool,
    /// True once the record is no longer the one that this run began with.
    has_own_record: bool,
    is_leaving: bool,
}

/// The work under one or more guards in a row.
#[derive(Clone, Debug)]
struct Run {
    ballot: Ballot<PeerId>,
    began: Instant,
    began_wall: Timestamp,
    /// The time since which the application has had no guard.
    paused_at: Option<Instant>,
    check: Option<Check>,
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
            run: None,
            wanted_at: None,
            tenure: None,
            is_missed: false,
            has_failed_guard: false,
            has_own_record: false,
            is_leaving: false,
        }
    }

    /// Notes how a guard has ended. Work that fails after it has lost the lease is not to blame, unless the member is
    /// leaving: a program that fails and then leaves may be heard in the other order.
    pub(super) fn handle_guard_dropped(&mut self, is_current: bool, failure: Option<Failure>, now: Instant) {
        self.wanted_at = self.wanted_at.max(is_current.then_some(now));
        match failure {
            Some(failure) if is_current || self.is_leaving => self.fail(failure, now),
            None if is_current && !self.has_failed_guard => self.record.succeed(),
            _ => {}
        }
    }

    pub(super) fn handle_check(&mut self, run: CheckRun, result: Result<(), String>, now: Instant) {
        let check = match run.kind {
            CheckKind::Host => self.host_check.as_mut(),
            CheckKind::Job => self.run.as_mut().and_then(|run| run.check.as_mut()),
        };
        let Some(check) = check else { return };
        if run.kind == CheckKind::Job {
            // A start may rightly take longer after a failure, so it is cut short only if another host can step in.
            check.expect_startup(self.startup.filter(|_| self.has_standby));
        }
        check.handle_result(run, result, now);
        match (run.kind, check.objection().filter(|_| check.has_verdict())) {
            (CheckKind::Job, Some(reason)) => {
                // Each such attempt costs the group a whole start period without work.
                if !check.has_passed() {
                    self.record.skip_to_longest_rest();
                }
                self.startup = Some(check.startup().or(self.startup).unwrap_or_default());
                self.fail(Failure::Fatal(reason), now);
            }
            (CheckKind::Host, Some(_)) => self.lapse(now),
            (_, None) => {}
        }
    }

    pub(super) fn set_obstruction(&mut self, reason: Option<String>) {
        self.obstruction = reason;
    }

    /// Takes over the record of an earlier run under this name, unless this one has a newer one.
    pub(super) fn recall(&mut self, record: Record, setback_at: Instant) {
        if !self.has_own_record && (self.record == Record::default() || self.setback_at < setback_at) {
            self.steady_after = if record.may_have_failed_late() { OUTLAST_UNKNOWN } else { STEADY };
            self.record = record;
            self.setback_at = setback_at;
        }
    }

    pub(super) fn end_rest(&mut self) {
        self.record.is_resting = false;
    }

    /// Notes that this member gives the lead up by its own doing. That counts once for a tenure in which it has worked.
    pub(super) fn lapse(&mut self, now: Instant) {
        if let Some((since, has_worked @ true)) = &mut self.tenure {
            self.record.lapse(now - *since);
            (self.setback_at, self.has_own_record, *has_worked) = (now, true, false);
        }
    }

    pub(super) fn leave(&mut self, now: Instant) {
        self.lapse(now);
        self.is_leaving = true;
    }

    pub(super) fn handle_work_seen(&mut self) {
        self.is_missed = false;
    }

    /// Follows the guards, the lead and the time.
    pub(super) fn review(&mut self, guards: &Guards, group: &Group, Now { instant: now, wall }: Now) {
        if self.tenure.is_none() && group.believes_to_lead() && group.is_appointed() {
            self.end_rest();
        }
        self.tenure = group.believes_to_lead().then(|| self.tenure.unwrap_or((now, false)));
        self.has_failed_guard &= guards.are_out();
        let (lease, is_held) = (guards.lease(), guards.is_held());
        if is_held || guards.is_requested() {
            self.wanted_at = Some(now);
        }
        let is_over = |run: &mut Run| Some(run.ballot) != lease || run.paused_at.is_some_and(|at| at + MAX_GAP <= now);
        self.run.take_if(is_over);
        if let Some(ballot) = lease.filter(|_| is_held && self.run.is_none() && !self.record.is_resting) {
            let check = self.setup.has_job_check.then(|| Check::new(CheckKind::Job, self.setup.check_interval, now));
            self.run = Some(Run { ballot, began: now, began_wall: wall, paused_at: None, check });
        }
        if let Some(run) = &mut self.run {
            run.paused_at = (!is_held).then(|| run.paused_at.unwrap_or(now));
        }
        if let Some((_, has_worked)) = self.tenure.as_mut().filter(|_| !self.is_leaving) {
            let serves = lease.is_some() && self.host_check.as_ref().is_some_and(|check| check.objection().is_none());
            *has_worked |= serves || self.run.is_some() && self.host_check.is_none();
        }
        self.review_record(guards, now);
    }

    pub(super) fn poll_check(&mut self, now: Instant) -> Option<CheckRun> {
        let job_check = self.run.as_mut().and_then(|run| run.check.as_mut());
        self.host_check.iter_mut().chain(job_check).find_map(|check| check.poll(now))
    }

    /// Returns the next moment after `now` at which a check is due, or the candidacy may change.
    pub(super) fn next_change(&self, now: Instant) -> Option<Instant> {
        let waits = self.record.waits(self.setback_at);
        let run = self.run.as_ref();
        let times = [
            run.and_then(|run| Some(run.paused_at? + MAX_GAP)),
            run.map(|run| run.began + SETTLE),
            run.and_then(|run| run.check.as_ref()?.poll_timeout()),
            self.host_check.as_ref().and_then(Check::poll_timeout),
            self.wanted_at.filter(|at| *at < now).map(|at| at + GRACE),
            self.tenure.map(|(since, _)| since + GRACE),
            Some(waits.pause),
            Some(waits.rest),
            Some(waits.hold),
        ];
        times.iter().fold(None, |next, time| next.earliest(time.filter(|at| now < *at)))
    }

    pub(super) fn candidacy(&self, guards: &Guards, group: &Group, now: Instant) -> Candidacy {
        let has_work = self.has_work(guards, now);
        let (tier, mut reason) = self.standing(has_work, group, now);
        reason.iter_mut().for_each(shorten);
        Candidacy {
            name: group.name().clone(),
            run: self.id,
            tier,
            reason,
            activity: self.activity(now),
            expects_work: has_work || self.is_missed,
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
        self.tenure.is_some_and(|(since, _)| now < since + GRACE)
    }

    /// Returns true if this member has ever had work or a check.
    pub(super) fn has_ever_worked(&self) -> bool {
        self.wanted_at.is_some() || self.setup.program.is_some() || self.host_check.is_some()
    }

    pub(super) fn host_objection(&self) -> Option<String> {
        self.host_check.as_ref()?.objection()
    }

    /// Ends a rest that is over, and clears a record that success or time has outdated.
    fn review_record(&mut self, guards: &Guards, now: Instant) {
        if self.record.is_resting && self.record.waits(self.setback_at).rest <= now {
            self.end_rest();
        }
        let is_steady = self.running_for(now) >= Some(self.steady_after);
        // The current attempt may yet fail as the last did, however long ago that was.
        let is_kept = self.run.is_some() || self.record.is_exhausted() && self.has_work(guards, now);
        if is_steady || !is_kept && self.setback_at + FORGET_AFTER <= now {
            self.record.forget();
            self.has_own_record |= is_steady;
        }
        if self.record.failures == 0 {
            self.steady_after = STEADY;
            self.startup = None;
        }
    }

    fn fail(&mut self, failure: Failure, now: Instant) {
        match self.running_for(now).filter(|lasted| *lasted >= STEADY) {
            Some(lasted) => {
                self.steady_after = self.steady_after.max(lasted * OUTLAST);
                self.record.fail_late(failure);
            }
            None => self.record.fail(failure),
        }
        shorten(&mut self.record.reason);
        info!(reason = self.record.reason, failures = self.record.failures, "the work has failed");
        self.has_failed_guard = true;
        (self.setback_at, self.run, self.is_missed, self.has_own_record) = (now, None, true, true);
    }

    fn has_work(&self, guards: &Guards, now: Instant) -> bool {
        // A program that has lost its guard asks for the next one once it has stopped.
        let grace = if guards.are_out() { GRACE + self.stopping } else { GRACE };
        let is_between_guards = self.tenure.is_some() && self.wanted_at.is_some_and(|at| now < at + grace);
        self.setup.program.is_some() || guards.is_requested() || guards.is_held() || is_between_guards
    }

    fn standing(&self, has_work: bool, group: &Group, now: Instant) -> (Tier, Option<String>) {
        let failure = || Some(self.record.reason.clone()).filter(|reason| !reason.is_empty());
        let fault =
            group.machine_fault().map(|why| format!("its state machine has stopped and needs a restart ({why})"));
        let bar = fault.or_else(|| self.obstruction.clone()).or_else(|| self.host_objection());
        if bar.is_some() {
            (Tier::Barred, bar)
        } else if !has_work && self.host_check.is_none() {
            (Tier::Idle, failure().filter(|_| self.is_missed))
        } else if !may_lead(self.machine, group) {
            (Tier::Barred, Some(LACKS_LOCKS.into()))
        } else if self.is_leaving {
            (Tier::Unfit, Some("it is leaving".into()))
        } else if let Some(voter) = group.voter_view().refused_by() {
            (Tier::Unfit, Some(format!("{} has removed it", group.name_of(voter))))
        } else if !group.is_fit() {
            (Tier::Unfit, Some("its disk hangs or has failed".into()))
        } else if group.is_machine_blocked() {
            (Tier::Unfit, Some("its state machine is blocked".into()))
        } else if group.is_behind(now) {
            (Tier::Unfit, Some("it is catching up".into()))
        } else if !has_work {
            (Tier::Checked, failure().filter(|_| self.is_missed))
        } else if self.record.is_resting {
            (if now < self.record.waits(self.setback_at).pause { Tier::Resting } else { Tier::Due }, failure())
        } else if self.tenure.is_none()
            && let Some(delay) = Delay::longest([self.penalty(now), group.probation(now)])
        {
            (Tier::Ready, Some(delay.reason.into()))
        } else {
            let unproved = self.run.as_ref().and_then(|run| run.check.as_ref()?.objection());
            let is_retrying = self.tenure.is_some() && !matches!(self.activity(now), Activity::Running(_));
            (Tier::Ready, unproved.or_else(|| failure().filter(|_| is_retrying && self.record.failures > 0)))
        }
    }

    fn activity(&self, now: Instant) -> Activity {
        let Some(run) = &self.run else { return Activity::None };
        let has_lasted = self.record.failures == 0 || self.has_run_for(SETTLE, now);
        let is_proved = run.check.as_ref().map_or(has_lasted, Check::has_passed);
        if is_proved { Activity::Running(run.began_wall) } else { Activity::Starting(run.began_wall) }
    }

    /// Returns how long the work has run, if it runs well as far as anybody can tell.
    fn running_for(&self, now: Instant) -> Option<Duration> {
        let run = self.run.as_ref().filter(|_| matches!(self.activity(now), Activity::Running(_)))?;
        Some(now - run.began)
    }

    fn has_run_for(&self, time: Duration, now: Instant) -> bool {
        self.run.as_ref().is_some_and(|run| run.began + time <= now)
    }
}
