//! Tells the operator about runs of once-keys that have gone wrong, and about work that stalls or keeps failing.
//!
//! A *run* is a command that one host executes under a once-key, such as a nightly backup. It has *failed* if it exits
//! with another code than 0, is *lost* if nobody reports its end, and is *missed* if no host could start it. The work
//! is the job that runs on the leader.
//!
//! The host of such a run may be dead, so it cannot be relied on to say so. Instead, every member reviews the group's
//! record of runs, and logs and counts what it finds. Members with `--announce` also post it to the chat, once for the
//! group. For example, beta's backup exits with 3. All three members log "the run `backup` at beta has failed with 3"
//! and raise their count of failed runs, and the chat gets that sentence once.
//!
//! Trouble with the work is reviewed here only for those posts. The reviews need no timer, because other parts
//! wake the member every second.

mod announcer;
mod misses;
mod report;
mod runs;

use std::time::{Duration, Instant};

use chat::Chat;
use group::layer::LayerInput;
use group::service::RunState;
use group::{Group, Now};
use services::once::Claims;
use services::work::Work;
use tracing::warn;

use self::announcer::Announcer;
use self::misses::MissWatch;
use self::report::IncidentText;
use self::runs::RunWatch;

/// The least time between two reviews.
const INTERVAL: Duration = Duration::from_millis(500);

/// The group's runs that have gone wrong since this member started.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct RunCounts {
    /// Those that ended with another code than 0.
    pub failed: u64,
    /// Those whose end nobody reported.
    pub lost: u64,
    /// Those that no host could start.
    pub missed: u64,
}

#[derive(Clone, Debug)]
pub(crate) struct Incidents {
    next_review: Instant,
    runs: RunWatch,
    misses: MissWatch,
    pub(crate) counts: RunCounts,
    /// `None` without `--announce`.
    announcer: Option<Announcer>,
}

impl Incidents {
    pub(crate) fn new(announces: bool, group: &Group, now: Instant) -> Self {
        let announcer = if announces { Some(Announcer::default()) } else { None };
        Self {
            next_review: now,
            runs: RunWatch::new(group, now),
            misses: MissWatch::new(group),
            counts: RunCounts::default(),
            announcer,
        }
    }

    /// Shows the announcer an input, from which it learns what the members have posted.
    pub(crate) fn handle_input(&mut self, input: &LayerInput) {
        if let Some(announcer) = &mut self.announcer {
            announcer.handle_input(input);
        }
    }

    /// Looks for incidents and reports them, if a review is due. Returns true if anything was reported or posted.
    pub(crate) fn poll(&mut self, work: &Work, claims: &mut Claims, chat: &Chat, group: &mut Group, now: Now) -> bool {
        // Only a group with fixed voters, which has an initial configuration, has runs and work.
        if now.instant < self.next_review || group.initial_config().is_none() {
            return false;
        }
        self.next_review = now.instant + INTERVAL;

        let was_returning = self.runs.is_returning();
        let mut reports = self.review_runs(claims, group, now);
        let reports_of_misses = self.misses.review(&mut claims.misses, group, now);
        reports.extend(reports_of_misses);
        self.counts.missed = self.misses.count;
        for report in &reports {
            warn!("{}", report.text);
        }
        let has_reported = !reports.is_empty();

        let Some(announcer) = &mut self.announcer else {
            claims.misses.save_alarms();
            return has_reported;
        };
        let has_just_caught_up = was_returning && !self.runs.is_returning();
        if has_just_caught_up {
            // The last process may have stopped while it was waiting for its turn to post.
            reports.extend(announcer::unannounced(group, now));
        }
        for report in reports {
            announcer.add_run(report, now.instant);
        }
        announcer.review_work(&work.status(group, now.instant), work.streak(), group, now);
        let has_posted = announcer.post(chat, group, now);
        // A stored alarm is not raised again after a restart, so alarms are stored only once their reports are posted.
        if announcer.is_idle() {
            claims.misses.save_alarms();
        }
        has_reported || has_posted
    }

    /// Counts the runs that have failed or been lost since the last review. Returns the corrections of earlier reports,
    /// followed by the reports of those runs.
    fn review_runs(&mut self, claims: &mut Claims, group: &Group, now: Now) -> Vec<IncidentText> {
        let mut reports = self.runs.corrections(group);
        for recorded in self.runs.review(group, now) {
            match recorded.run.state {
                RunState::Finished(_) => self.counts.failed += 1,
                _ => self.counts.lost += 1,
            }
            // The log has no end for a run whose member has restarted without resuming it. Only that member records the
            // loss, because a late exit code would come through it too.
            let claim = (recorded.key, recorded.run.claim);
            let is_own = recorded.run.runner == *group.name();
            if is_own && !recorded.has_ended && !claims.is_tending(claim) {
                claims.report_end(claim, Some(RunState::Lost), None);
            }
            let report = self.runs.report(&recorded, group);
            reports.push(report);
        }
        reports
    }
}
