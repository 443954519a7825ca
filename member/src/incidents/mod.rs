//! Tells the operator about runs that have failed or are lost, and about stalled work.
//!
//! Every member logs and counts such runs, so they show even if their own host is dead. It needs no timer, because other
//! parts wake the member every second.

mod announcer;
mod runs;

use std::time::{Duration, Instant};

use chat::Chat;
use group::extension::Extension;
use group::service::{RecordedRun, RunState};
use group::text::escape;
use group::{Group, Now};
use tracing::warn;

use self::announcer::Announcer;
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
}

#[derive(Clone, Debug)]
pub(crate) struct Incidents {
    next_review: Instant,
    runs: RunWatch,
    pub(crate) counts: RunCounts,
    announcer: Option<Announcer>,
}

impl Incidents {
    pub(crate) fn new(announces: bool, group: &Group, now: Instant) -> Self {
        let announcer = announces.then(Announcer::default);
        Self { next_review: now, runs: RunWatch::new(group, now), counts: RunCounts::default(), announcer }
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
        let found = self.runs.review(group, now);
        if let Some(announcer) = self.announcer.as_mut().filter(|_| was_returning && !self.runs.is_returning()) {
            // This member may have stopped while it was waiting for its turn.
            for recorded in announcer::unannounced(runs::recent_failures(group, now), group) {
                announcer.add_run(&recorded.run, describe(&recorded), now.instant);
            }
        }
        for recorded @ RecordedRun { key, run, has_ended, .. } in &found {
            match run.state {
                RunState::Finished(_) => self.counts.failed += 1,
                _ => self.counts.lost += 1,
            }
            let text = describe(recorded);
            warn!("{text}");
            // Only the runner's member records a loss, because a late exit code would come through it too.
            if !has_ended && run.runner == *group.name() && !claims.is_tending((*key, run.claim)) {
                claims.report_end((*key, run.claim), Some(RunState::Lost), None);
            }
            if let Some(announcer) = &mut self.announcer {
                announcer.add_run(run, text, now.instant);
            }
        }
        let has_posted = self.announcer.as_mut().is_some_and(|announcer| {
            announcer.review_work(&work.status(group, now.instant), now);
            announcer.post(chat, group, now)
        });
        has_posted || !found.is_empty()
    }
}

fn describe(recorded: &RecordedRun) -> String {
    let fate = match recorded.run.state {
        RunState::Finished(code) => format!("has failed with {code}"),
        _ => "is lost: nobody has reported its end, so it may be half done".into(),
    };
    format!("the run {} at {} {fate}", verbatim(&recorded.title()), recorded.run.runner)
}

/// Marks a text as code, in which it mentions nobody.
fn verbatim(text: &str) -> String {
    format!("`{}`", escape(text).replace('`', "'"))
}
