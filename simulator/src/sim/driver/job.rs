//! Plays the work under a member's guards, and its checks, as the host's [`Workload`] says.

use std::ops::Range;
use std::time::{Duration, Instant};

use group::Lease;
use history::Ballot;
use services::work::{CheckKind, CheckRun, Failure};

use super::Driver;
use crate::sim::event::Input;
use crate::sim::mutations::Mutation;
use crate::sim::processes::{Job, STOPPING};
use crate::workload::{Health, Probe, Program, Workload};

/// The pause before work that has failed asks for the next guard.
const RESTART_PAUSE: Duration = Duration::from_secs(1);

/// How long a check takes, unless it hangs.
const CHECK_TIME: Range<Duration> = Duration::ZERO..Duration::from_millis(100);

impl Driver<'_> {
    /// Starts the job. If it runs already, the guard belongs to another caller, who soon drops it.
    pub(super) fn handle_guard(&mut self, Lease { ballot, until, .. }: Lease) {
        if self.process.application.job.is_some() {
            let holds = self.scheduler.between(Duration::ZERO..STOPPING);
            return self.input_after(holds, Input::GuardDropped(ballot));
        }
        let (now, by_clock) = (self.now(), self.mutations.has(&Mutation::ClockFence));
        let token = if by_clock { Ballot { round: now.wall.as_millis(), ..ballot } } else { ballot };
        self.process.application.job = Some(Job { ballot, token, until, began: now.instant });
        self.log(format_args!("{} runs the job", self.host()));
        let history = self.history();
        let is_alone = self.invariants().services.note_job(history, token, until + STOPPING, now.instant);
        self.check(is_alone);
        if let Health::Fails(after) = self.workload().health {
            self.input_after(after, Input::JobFails(now.instant));
        } else if self.workload() == Workload::default() && self.scheduler.chance(0.5) {
            self.process.member_mut().request_guard();
        }
    }

    /// Extends or stops the job. It asks for the next guard at once, even while the last job is still stopping.
    pub(super) fn extend_guards(&mut self, to: Option<Instant>) {
        let (now, Some(job)) = (self.scheduler.now(), self.process.application.job) else { return };
        match to {
            Some(_) if job.until <= now => self.call(|group, now| group.forfeit_lease(now)),
            Some(until) => {
                self.process.application.job = Some(Job { until, ..job });
                self.invariants().services.note_end(job.token, until + STOPPING);
            }
            None => {
                let ends = job.until.min(now) + self.scheduler.between(Duration::ZERO..STOPPING);
                self.process.application.job = None;
                self.invariants().services.note_end(job.token, ends);
                self.input_after(ends.saturating_duration_since(now), Input::GuardDropped(job.ballot));
                self.process.member_mut().request_guard();
            }
        }
    }

    pub(super) fn fail_job(&mut self, began: Instant) {
        let Some(job) = self.process.application.job.take_if(|job| job.began == began) else { return };
        self.log(format_args!("the job of {} fails", self.host()));
        let (program, reason) = (self.workload().program, "simulated".to_owned());
        let failure = match program {
            Program::ExitingJob => Failure::Fatal(reason),
            Program::None => Failure::Vanished,
            Program::Guard if self.scheduler.chance(0.5) => Failure::Vanished,
            Program::Guard | Program::Job => Failure::Transient(reason),
        };
        let failure = Some(failure).filter(|_| !self.mutations.has(&Mutation::UnreportedFailure));
        let now = self.scheduler.now();
        self.invariants().services.note_failure(job.token, now);
        self.process.application.wants_guard = false;
        self.call_member(|member, now| {
            member.cancel_guard();
            member.handle_guard_dropped(job.ballot, failure, now);
            if program == Program::ExitingJob {
                member.leave(now);
            }
        });
        if program != Program::ExitingJob {
            self.input_after(RESTART_PAUSE, Input::Rerun);
        }
        self.flush();
    }

    /// Acts on a workload that may have changed: the program has died or come back, or the running job has broken.
    pub(crate) fn follow_workload(&mut self) {
        let (Workload { program, health, .. }, application) = (self.workload(), &mut self.process.application);
        let is_alive = program != Program::None;
        match application.job {
            Some(job) if !is_alive || matches!(health, Health::Fails(_)) => self.fail_job(job.began),
            Some(_) => {}
            None => {
                application.wants_guard = is_alive;
                self.step_member(|member, _| if is_alive { member.request_guard() } else { member.cancel_guard() });
            }
        }
    }

    pub(super) fn begin_check(&mut self, run: CheckRun) {
        let Workload { host_check, health, .. } = self.workload();
        let job_check = if health == Health::Hangs { Probe::Hangs } else { Probe::Passes };
        let probe = host_check.filter(|_| run.kind == CheckKind::Host).unwrap_or(job_check);
        let takes = if probe == Probe::Hangs { run.limit } else { self.scheduler.between(CHECK_TIME) };
        self.input_after(takes, Input::Checked(run, probe == Probe::Passes));
    }

    fn workload(&self) -> Workload {
        self.others.workload(self.host())
    }
}
