//! Tells the operator about failed, lost and missed runs, and about work that stalls or keeps failing.
//!
//! Every member logs and counts such runs, so they show even if their own host is dead. It needs no timer, because other
//! parts wake the member every second.

mod announcer;
mod misses;
mod report;
mod runs;

use std::time::{Duration, Instant};

use chat::Chat;
use group::extension::Extension;
use group::service::{RecordedRun, RunState};
use group::{Group, Now};
use tracing::warn;

use self::announcer::Announcer;
use self::misses::MissWatch;
use self::report::Report;
use self::runs::RunWatch;
use crate::claims::Claims;
use crate::work::Work;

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
    announcer: Option<Announcer>,
}

impl Incidents {
    pub(crate) fn new(announces: bool, group: &Group, now: Instant) -> Self {
        let announcer = announces.then(Announcer::default);
        Self {
            next_review: now,
            runs: RunWatch::new(group, now),
            misses: MissWatch::new(group),
            counts: RunCounts::default(),
            announcer,
        }
    }

    pub(crate) fn handle_extension(&mut self, extension: &Extension) {
        if let Some(announcer) = &mut self.announcer {
            announcer.handle_extension(extension);
        }
    }

    /// Returns true if there was work.
    pub(crate) fn poll(&mut self, work: &Work, claims: &mut Claims, chat: &Chat, group: &mut Group, now: Now) -> bool {
        if now.instant < self.next_review || group.charter().is_none() {
            return false;
        }
        self.next_review = now.instant + INTERVAL;
        let was_returning = self.runs.is_returning();
        let mut reports = self.review_runs(claims, group, now);
        reports.extend(self.misses.review(&mut claims.misses, group, now));
        self.counts.missed = self.misses.count;
        reports.iter().for_each(|report| warn!("{}", report.text));
        let mut has_worked = !reports.is_empty();
        if let Some(announcer) = &mut self.announcer {
            if was_returning && !self.runs.is_returning() {
                // This member may have stopped while it was waiting for its turn.
                reports.extend(announcer::unannounced(group, now));
            }
            reports.into_iter().for_each(|report| announcer.add_run(report, now.instant));
            announcer.review_work(&work.status(group, now.instant), work.streak(), group, now);
            has_worked |= announcer.post(chat, group, now);
        }
        if self.announcer.as_ref().is_none_or(Announcer::is_idle) {
            claims.misses.save_alarms();
        }
        has_worked
    }

    fn review_runs(&mut self, claims: &mut Claims, group: &Group, now: Now) -> Vec<Report> {
        let mut reports = self.runs.corrections(group);
        for recorded @ RecordedRun { key, run, has_ended, .. } in &self.runs.review(group, now) {
            match run.state {
                RunState::Finished(_) => self.counts.failed += 1,
                _ => self.counts.lost += 1,
            }
            // Only the runner's member records a loss, because a late exit code would come through it too.
            if !has_ended && run.runner == *group.name() && !claims.is_tending((*key, run.claim)) {
                claims.report_end((*key, run.claim), Some(RunState::Lost), None);
            }
            reports.push(self.runs.report(recorded, group));
        }
        reports
    }
}
