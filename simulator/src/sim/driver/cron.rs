//! Plays `folkmoot run --once`, which says when its command has started, and withdraws only if it has not.

use std::ops::Range;
use std::time::Duration;

use group::service::{RunName, RunState};
use services::once::{ClaimError, Verdict};

use super::Driver;
use crate::sim::event::Input;
use crate::sim::mutations::Mutation;

/// How long a caller takes to start its command, or to find that it cannot.
const START_TIME: Range<Duration> = Duration::ZERO..Duration::from_millis(300);

const RUN_TIME: Duration = Duration::from_secs(1);

impl Driver<'_> {
    pub(crate) fn run_once(&mut self, request: u64, name: RunName, wait: Duration) {
        self.log(format_args!("{} runs {name:?} as {request}, and waits {wait:?}", self.host()));
        self.invariants().cron.note_called(request, name.clone());
        self.step_member(|member, now| member.runs().claim_named(request, name, wait, now));
    }

    pub(super) fn handle_cron_verdict(&mut self, request: u64, verdict: &Result<Verdict, ClaimError>) {
        self.log(format_args!("{} answers {request} with {verdict:?}", self.host()));
        match verdict {
            Ok(Verdict::Won(_)) => self.start_command(request),
            Ok(Verdict::Taken(run)) => {
                let is_true = self.invariants().cron.note_taken(request, run);
                self.check(is_true);
            }
            Ok(Verdict::TakenLongAgo(_)) => {
                let is_true = self.invariants().cron.note_taken_long_ago(request);
                self.check(is_true);
            }
            Err(_) => {}
        }
    }

    fn start_command(&mut self, request: u64) {
        if self.mutations.has(&Mutation::EagerBeginning) {
            self.process.member_mut().runs().begin_run(request);
        }
        let delay = self.scheduler.between(START_TIME);
        if !self.others.workload(self.host()).can_start_commands {
            return self.input_after(delay, Input::RunEnded(request, None));
        }
        let is_first = self.invariants().cron.note_begun(request);
        self.check(is_first);
        self.input_after(delay, Input::RunBegun(request));
        self.input_after(delay + RUN_TIME, Input::RunEnded(request, Some(RunState::Finished(0))));
    }
}
