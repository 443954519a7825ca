//! Finds the runs that have newly failed or been lost.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::service::{RecordedRun, Run, RunState};
use group::{Group, Now};
use history::MessageId;

/// How long a run's member may be away before the run is reported as lost. A restart takes less.
const LOST_AFTER: Duration = Duration::from_secs(30);

/// A member that has just started takes the loss of an older run for known, unless the log has news of it.
const RECENT: Duration = Duration::from_secs(24 * 60 * 60);

#[derive(Clone, Debug)]
pub(super) struct RunWatch {
    /// The runs in trouble, by their claims.
    known: BTreeMap<MessageId, Trouble>,
    start: Option<Start>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Trouble {
    /// Its member has been away since this time.
    Suspected(Instant),
    Reported(RunState),
}

/// How this member began, until it has caught up.
#[derive(Clone, Copy, Debug)]
enum Start {
    /// Only the runs that have begun since this time are news.
    Blank(Instant),
    /// What has happened in its absence is news.
    Returning,
}

impl RunWatch {
    pub(super) fn new(group: &Group, now: Instant) -> Self {
        let ended = troubled(group).filter(|it| it.has_ended);
        Self {
            known: ended.map(|it| (it.run.claim, Trouble::Reported(it.run.state))).collect(),
            start: Some(if group.confirmed() == 0 { Start::Blank(now) } else { Start::Returning }),
        }
    }

    pub(super) fn is_returning(&self) -> bool {
        matches!(self.start, Some(Start::Returning))
    }

    /// Returns the runs to report.
    pub(super) fn review(&mut self, group: &Group, now: Now) -> Vec<RecordedRun> {
        // To a member that is cut off or behind, every run looks lost.
        let is_starting = self.start.is_some() && group.readiness(now.instant).is_err();
        if is_starting || !group.has_quorum() || group.is_behind(now.instant) {
            self.known.retain(|_, trouble| matches!(trouble, Trouble::Reported(_)));
            return Vec::new();
        }
        let before = std::mem::take(&mut self.known);
        let start = self.start.take();
        let mut found = Vec::new();
        for recorded in troubled(group) {
            let RecordedRun { run, has_ended, .. } = &recorded;
            let age = age(run, now);
            let is_old = match start {
                Some(Start::Blank(at)) => at + age > now.instant,
                Some(Start::Returning) => !has_ended && RECENT < age && run.runner != *group.name(),
                None => false,
            };
            let reported = Trouble::Reported(run.state);
            let last =
                if is_old { reported } else { *before.get(&run.claim).unwrap_or(&Trouble::Suspected(now.instant)) };
            let is_early = matches!(last, Trouble::Suspected(since) if !has_ended && now.instant < since + LOST_AFTER);
            self.known.insert(run.claim, if is_early { last } else { reported });
            if !is_early && last != reported {
                found.push(recorded);
            }
        }
        found
    }
}

/// Returns the recent runs whose failure or loss is in the log.
pub(super) fn recent_failures(group: &Group, now: Now) -> impl Iterator<Item = RecordedRun> {
    troubled(group).filter(move |recorded| recorded.has_ended && age(&recorded.run, now) < RECENT)
}

fn age(run: &Run, now: Now) -> Duration {
    Duration::from_millis(now.wall.as_millis().saturating_sub(run.since.as_millis()))
}

fn troubled(group: &Group) -> impl Iterator<Item = RecordedRun> {
    group.runs(|state| state != RunState::Finished(0)).into_iter().filter(|it| it.run.state != RunState::Running)
}
