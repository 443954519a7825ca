//! Finds the runs that have newly failed or been lost, and those that were wrongly reported as lost.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::service::{RecordedRun, Run, RunKey, RunState};
use group::{Group, Now};
use history::MessageId;

use super::report::Report;

/// How long a run's member may be away before the run is reported as lost. A restart takes less.
const LOST_AFTER: Duration = Duration::from_secs(30);

/// A member that has just started takes the loss of an older run for known, unless the log has news of it.
const RECENT: Duration = Duration::from_secs(24 * 60 * 60);

#[derive(Clone, Debug)]
pub(super) struct RunWatch {
    /// The runs in trouble, by their claims.
    known: BTreeMap<MessageId, Trouble>,
    /// The runs that have been reported as lost, until they finish or are forgotten.
    losses: BTreeMap<(RunKey, MessageId), Loss>,
    start: Option<Start>,
}

#[derive(Clone, Debug)]
struct Loss {
    recorded: RecordedRun,
    may_have_begun: bool,
    /// How often the report has been overturned. It is even while the run counts as lost.
    reversals: u32,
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
            losses: BTreeMap::new(),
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

    /// Describes a run that a review has found, and watches whether a lost one turns up.
    pub(super) fn report(&mut self, recorded: &RecordedRun, group: &Group) -> Report {
        if recorded.run.state != RunState::Lost {
            return describe(recorded, 0);
        }
        let may_have_begun = group.has_begun(recorded.key) != Some(false);
        let first = Loss { recorded: recorded.clone(), may_have_begun, reversals: 0 };
        let loss = self.losses.entry((recorded.key, recorded.run.claim)).or_insert(first);
        loss.reversals = loss.reversals.next_multiple_of(2);
        describe(recorded, loss.reversals)
    }

    /// Takes back the reports of losses that have proved wrong. A run that has failed gets a report of its own.
    pub(super) fn corrections(&mut self, group: &Group) -> Vec<Report> {
        let mut reports = Vec::new();
        self.losses.retain(|&(key, claim), loss| {
            let Some(recorded) = group.recorded_run(key).filter(|recorded| recorded.run.claim == claim) else {
                reports.extend(loss.withdrawal(group));
                return false;
            };
            let state = recorded.run.state;
            loss.may_have_begun = group.has_begun(key) != Some(false);
            if loss.reversals.is_multiple_of(2) && matches!(state, RunState::Running | RunState::Finished(0)) {
                reports.push(describe(&recorded, loss.reversals));
                loss.reversals += 1;
            }
            !matches!(state, RunState::Finished(_))
        });
        reports
    }
}

impl Loss {
    /// Returns the correction for a claim that has left the record, unless it may merely have expired.
    fn withdrawal(&self, group: &Group) -> Option<Report> {
        let Run { claim, runner, .. } = &self.recorded.run;
        let is_withdrawn = !self.may_have_begun && group.roster().any(|member| member.name == runner);
        let news = format!("at {runner} is not lost after all: it never began there");
        is_withdrawn.then(|| Report::new(claim, &self.recorded.title(), &news))
    }
}

/// Returns the report that the chat lacks about a recent run whose end is in the log.
pub(super) fn overdue_report(recorded: &RecordedRun, is_posted: impl Fn(&Report) -> bool, now: Now) -> Option<Report> {
    let was_posted_as = |state| {
        let mut earlier = recorded.clone();
        earlier.run.state = state;
        is_posted(&describe(&earlier, 0))
    };
    let state = recorded.run.state;
    let is_news = state != RunState::Finished(0) || was_posted_as(RunState::Lost) && !was_posted_as(RunState::Running);
    (is_news && age(&recorded.run, now) < RECENT && !was_posted_as(state)).then(|| describe(recorded, 0))
}

fn describe(recorded: &RecordedRun, reversals: u32) -> Report {
    let run = &recorded.run;
    let fate = match run.state {
        RunState::Running => "is not lost after all: it is still running".into(),
        RunState::Finished(0) => "is not lost after all: it has ended with 0".into(),
        RunState::Finished(code) => format!("has failed with {code}"),
        _ => "is lost: nobody has reported its end, so it may be half done".into(),
    };
    let news = format!("at {} {fate}", run.runner);
    match reversals {
        // Version 0.1.3 derives the same key, so a mixed group posts one message.
        0 => Report::new(run, &recorded.title(), &news),
        _ => Report::new(&(run, reversals), &recorded.title(), &news),
    }
}

fn age(run: &Run, now: Now) -> Duration {
    now.wall.saturating_since(run.since)
}

fn troubled(group: &Group) -> impl Iterator<Item = RecordedRun> {
    group.runs(|state| state != RunState::Finished(0)).into_iter().filter(|it| it.run.state != RunState::Running)
}
