//! Finds the runs of once-keys that have failed or been lost, and those that were wrongly reported as lost.
//!
//! Each review compares the group's record of runs with what this member has reported so far. If the log has a run's
//! end, the case is clear, and a bad end is reported at once. But a run also counts as *lost* while its member is away,
//! which may be a mere restart. Such a run is only *suspected* at first, and reported if it stays that way for 30 s.
//!
//! Even then it may turn up. For example, beta is cut off during its backup, and after 30 s the others report that the
//! run "is lost". When beta is back, they report that it "is not lost after all: it is still running". This can repeat,
//! and the chat shows only one message for each key. So the number of such reversals goes into the keys of the reports.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::service::{RecordedRun, Run, RunKey, RunState};
use group::{Group, Now};
use history::MessageId;

use super::report::IncidentText;

/// How long a run's member may be away before the run is reported as lost. A restart takes less.
const LOST_AFTER: Duration = Duration::from_secs(30);

/// The age up to which a run is still news to a member that has restarted.
const RECENT: Duration = Duration::from_secs(24 * 60 * 60);

/// Remembers what this member has reported about runs.
#[derive(Clone, Debug)]
pub(super) struct RunWatch {
    /// The runs that have failed or count as lost, by the ids of their claims.
    known: BTreeMap<MessageId, Trouble>,
    /// The runs that have been reported as lost, until they finish or leave the group's record.
    losses: BTreeMap<(RunKey, MessageId), Loss>,
    /// `None` after the first review with an up-to-date log.
    start: Option<Start>,
}

/// A run that has been reported as lost.
#[derive(Clone, Debug)]
struct Loss {
    recorded: RecordedRun,
    /// False if the log showed at the last look that the run had not begun.
    may_have_begun: bool,
    /// How often the report has been overturned. It is even while the run counts as lost, and odd after a correction.
    reversals: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Trouble {
    /// The run's member has been away since this time, and nothing is reported yet.
    Suspected(Instant),
    /// The run was reported in this state, or is too old to be news.
    Reported(RunState),
}

/// How this member has started, which decides what is news to it once it has caught up.
#[derive(Clone, Copy, Debug)]
enum Start {
    /// It had an empty log. Only the runs that have begun since it started are news.
    Newcomer { started_at: Instant },
    /// It had a log from an earlier process. What has happened in its absence is news.
    Returning,
}

impl RunWatch {
    pub(super) fn new(group: &Group, now: Instant) -> Self {
        // The ends that are in the log at the start were news to an earlier process.
        let mut known = BTreeMap::new();
        for recorded in failed_or_lost(group) {
            if recorded.has_ended {
                known.insert(recorded.run.claim, Trouble::Reported(recorded.run.state));
            }
        }
        let start = if group.confirmed() == 0 { Start::Newcomer { started_at: now } } else { Start::Returning };
        Self { known, losses: BTreeMap::new(), start: Some(start) }
    }

    /// Returns true if this member has restarted with a log, and has not caught up yet.
    pub(super) fn is_returning(&self) -> bool {
        matches!(self.start, Some(Start::Returning))
    }

    /// Returns the runs that are due to be reported as failed or lost.
    pub(super) fn review(&mut self, group: &Group, now: Now) -> Vec<RecordedRun> {
        // To a member that is cut off or behind, every run looks lost. Its suspicions start afresh when it is back.
        let is_starting = self.start.is_some() && group.readiness(now.instant).is_err();
        if is_starting || !group.has_quorum() || group.is_behind(now.instant) {
            self.known.retain(|_, trouble| matches!(trouble, Trouble::Reported(_)));
            return Vec::new();
        }

        // The map is built again, which drops the runs that have recovered or left the record.
        let known_before = std::mem::take(&mut self.known);
        let start = self.start.take();
        let mut due = Vec::new();
        for recorded in failed_or_lost(group) {
            let claim = recorded.run.claim;
            let reported = Trouble::Reported(recorded.run.state);
            if start.is_some_and(|start| start.is_old_news(&recorded, group, now)) {
                self.known.insert(claim, reported);
                continue;
            }

            let previous = known_before.get(&claim).copied().unwrap_or(Trouble::Suspected(now.instant));
            // Without an end in the log, the run's member is merely away, and gets time to return.
            if let Trouble::Suspected(since) = previous
                && !recorded.has_ended
                && now.instant < since + LOST_AFTER
            {
                self.known.insert(claim, previous);
                continue;
            }

            self.known.insert(claim, reported);
            // A run is reported again if its state changes, as when a lost one turns out to have failed.
            if previous != reported {
                due.push(recorded);
            }
        }
        due
    }

    /// Describes a run that a review has found. If it is lost, later [`corrections`](Self::corrections) watch it.
    pub(super) fn report(&mut self, recorded: &RecordedRun, group: &Group) -> IncidentText {
        if recorded.run.state != RunState::Lost {
            return describe(recorded, 0);
        }
        let first =
            Loss { recorded: recorded.clone(), may_have_begun: may_have_begun(recorded.key, group), reversals: 0 };
        let loss = self.losses.entry((recorded.key, recorded.run.claim)).or_insert(first);
        // Losing a run again overturns its correction.
        if loss.is_corrected() {
            loss.reversals += 1;
        }
        describe(recorded, loss.reversals)
    }

    /// Returns the reports that take back losses that have proved wrong.
    pub(super) fn corrections(&mut self, group: &Group) -> Vec<IncidentText> {
        let mut reports = Vec::new();
        let mut closed = Vec::new();
        for (&(key, claim), loss) in &mut self.losses {
            let recorded = match group.recorded_run(key) {
                Some(recorded) if recorded.run.claim == claim => recorded,
                // The claim has left the record: it was withdrawn, or has expired.
                _ => {
                    if let Some(report) = loss.report_if_withdrawn(group) {
                        reports.push(report);
                    }
                    closed.push((key, claim));
                    continue;
                }
            };
            loss.may_have_begun = may_have_begun(key, group);

            // A run that has failed needs no correction, because the review gives it a report of its own.
            let is_well = matches!(recorded.run.state, RunState::Running | RunState::Finished(0));
            if is_well && !loss.is_corrected() {
                reports.push(describe(&recorded, loss.reversals));
                loss.reversals += 1;
            }
            // An exit code is final.
            if matches!(recorded.run.state, RunState::Finished(_)) {
                closed.push((key, claim));
            }
        }
        for run in closed {
            self.losses.remove(&run);
        }
        reports
    }
}

impl Start {
    /// Returns true if a run that this member finds at its first review needs no report.
    fn is_old_news(self, recorded: &RecordedRun, group: &Group, now: Now) -> bool {
        let age = age(&recorded.run, now);
        match self {
            // The run is older than this process.
            Self::Newcomer { started_at } => started_at + age > now.instant,
            // A run whose member stays away never gets an end, and would be reported again after every restart. This
            // member's own runs are always news, because it must record their loss.
            Self::Returning => !recorded.has_ended && RECENT < age && recorded.run.runner != *group.name(),
        }
    }
}

impl Loss {
    /// Returns true if the last report about the run has said that it is not lost after all.
    fn is_corrected(&self) -> bool {
        self.reversals % 2 == 1
    }

    /// Returns the correction for a claim that has left the record, unless it may merely have expired.
    fn report_if_withdrawn(&self, group: &Group) -> Option<IncidentText> {
        let Run { claim, runner, .. } = &self.recorded.run;
        // Only the runner's own member withdraws a claim, and only if the run never began.
        let is_runner_back = group.roster().any(|member| member.name == runner);
        if self.may_have_begun || !is_runner_back {
            return None;
        }
        let news = format!("at {runner} is not lost after all: it never began there");
        Some(IncidentText::new(claim, &self.recorded.title(), &news))
    }
}

/// Returns the report that the chat lacks about a recent run whose end is in the log.
pub(super) fn overdue_report(
    recorded: &RecordedRun,
    is_posted: impl Fn(&IncidentText) -> bool,
    now: Now,
) -> Option<IncidentText> {
    if RECENT <= age(&recorded.run, now) {
        return None;
    }
    // A report's key depends on the run's state, so each earlier report is looked up by building it again.
    let was_posted_as = |state| {
        let mut earlier = recorded.clone();
        earlier.run.state = state;
        is_posted(&describe(&earlier, 0))
    };
    let state = recorded.run.state;
    if state == RunState::Finished(0) {
        // A success is news only if the chat believes that the run is lost.
        let is_believed_lost = was_posted_as(RunState::Lost) && !was_posted_as(RunState::Running);
        if !is_believed_lost {
            return None;
        }
    }
    if was_posted_as(state) { None } else { Some(describe(recorded, 0)) }
}

/// Returns the report of a run's present state. A run that is well is described only to correct a loss.
fn describe(recorded: &RecordedRun, reversals: u32) -> IncidentText {
    let run = &recorded.run;
    let fate = match run.state {
        RunState::Running => "is not lost after all: it is still running".into(),
        RunState::Finished(0) => "is not lost after all: it has ended with 0".into(),
        RunState::Finished(code) => format!("has failed with {code}"),
        _ => "is lost: nobody has reported its end, so it may be half done".into(),
    };
    let news = format!("at {} {fate}", run.runner);
    if reversals == 0 {
        // The latest release derives this key from the run alone, and both versions must post one message.
        IncidentText::new(run, &recorded.title(), &news)
    } else {
        IncidentText::new(&(run, reversals), &recorded.title(), &news)
    }
}

/// Returns false only if the log shows that a key's run has not begun. A group at level 1 does not record that.
fn may_have_begun(key: RunKey, group: &Group) -> bool {
    group.has_begun(key) != Some(false)
}

fn age(run: &Run, now: Now) -> Duration {
    now.wall.saturating_since(run.since)
}

/// Returns the runs on record that have failed or count as lost, the oldest first.
fn failed_or_lost(group: &Group) -> Vec<RecordedRun> {
    // `Group::runs` picks by the state in the log. A run that is running there comes back as lost if its member is
    // away, so those that really run can be dropped only afterwards.
    let mut runs = group.runs(|logged| logged != RunState::Finished(0));
    runs.retain(|recorded| recorded.run.state != RunState::Running);
    runs
}
