//! Decides when a missed run is worth an alarm. Usually another host starts it a moment later.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::service::RunKey;
use group::{Group, Now};

use super::report::{Report, verbatim};
use crate::claims::{Alarm, Miss, Misses};
use crate::verdict::MissedRun;

/// How long a key stays free before its miss is reported. That covers late crons, and callers that sit out a restart.
const MISSED_AFTER: Duration = Duration::from_secs(15);

/// The same at a member that cannot tell what the others have run.
const SUSPECTED_AFTER: Duration = Duration::from_secs(30);

/// The time after an outage in which the callers that have waited claim their keys.
const AFTERMATH: Duration = Duration::from_secs(5);

/// A miss that is dated this soon after a takeover counts as one from before it, since the hosts' clocks differ.
const CLOCK_MARGIN: Duration = Duration::from_secs(60);

/// The most misses of one job on one day that are reported. A minutely job would otherwise bury the chat.
const DAILY_REPORTS: usize = 5;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

#[derive(Clone, Debug)]
pub(super) struct MissWatch {
    /// The time since which each unconfirmed miss has had a free key.
    free_since: BTreeMap<RunKey, Instant>,
    /// The time since which this member's log has been up to date.
    current_since: Option<Instant>,
    /// True while a new member reads the history, whose misses are no news.
    is_blank: bool,
    /// The number of misses that this process has confirmed.
    pub(super) count: u64,
}

impl MissWatch {
    pub(super) fn new(group: &Group) -> Self {
        Self { free_since: BTreeMap::new(), current_since: None, is_blank: group.confirmed() == 0, count: 0 }
    }

    pub(super) fn review(&mut self, misses: &mut Misses, group: &Group, now: Now) -> Vec<Report> {
        let is_current = group.readiness(now.instant).is_ok();
        self.current_since = is_current.then(|| self.current_since.unwrap_or(now.instant));
        let mut reports = corrections(misses, group);
        misses.sweep(group, now);
        if is_current && std::mem::take(&mut self.is_blank) {
            let is_old =
                |run: &MissedRun| run.host != *group.name() && MISSED_AFTER < now.wall.saturating_since(run.since);
            for run in misses.list(group, now).into_iter().filter(is_old) {
                misses.set_alarm(run.key, Alarm::Confirmed);
            }
        }
        self.follow_keys(misses, group, now.instant);
        let (alarm, after) = match self.current_since {
            Some(since) if since + AFTERMATH <= now.instant => (Alarm::Confirmed, MISSED_AFTER),
            // A member that is merely catching up will soon know.
            None if !(self.is_blank || group.has_quorum() && group.is_behind(now.instant)) => {
                (Alarm::Suspected, SUSPECTED_AFTER)
            }
            _ => return reports,
        };
        reports.extend(self.raise(alarm, after, misses, group, now.instant));
        reports
    }

    fn follow_keys(&mut self, misses: &Misses, group: &Group, now: Instant) {
        let unconfirmed = misses.iter().filter(|miss| miss.alarm != Alarm::Confirmed).map(|miss| miss.run.key);
        let free = unconfirmed.filter(|key| group.run(*key).is_none());
        self.free_since = free.map(|key| (key, self.free_since.get(&key).copied().unwrap_or(now))).collect();
    }

    /// Raises an alarm for the misses whose keys have been free for a time, and returns the reports that are due.
    fn raise(
        &mut self,
        alarm: Alarm,
        after: Duration,
        misses: &mut Misses,
        group: &Group,
        now: Instant,
    ) -> Vec<Report> {
        let is_overdue = |key| self.free_since.get(&key).is_some_and(|since| *since + after <= now);
        let is_due = |miss: &Miss| miss.alarm != alarm && is_overdue(miss.run.key) && !misses.is_wanted(miss.run.key);
        if !misses.iter().any(is_due) {
            return Vec::new();
        }
        let mut all: Vec<_> = misses.iter().filter(|miss| miss.alarm != Alarm::None || is_due(miss)).collect();
        all.sort_by_key(|miss| miss.run.since);
        let mut counts = BTreeMap::new();
        let mut raised = Vec::new();
        let mut reports = Vec::new();
        for miss in all {
            let count = counts.entry((miss.run.family(), miss.run.since.as_millis() / DAY_MS)).or_insert(0);
            *count += 1;
            if is_due(miss) && *count <= DAILY_REPORTS {
                let is_certain = alarm == Alarm::Confirmed && !predates_takeover(&miss.run, group);
                reports.push(describe(&miss.run, is_certain, *count == DAILY_REPORTS));
            }
            // A suspicion that nobody has heard of needs no correction.
            if is_due(miss) && (alarm == Alarm::Confirmed || *count <= DAILY_REPORTS) {
                raised.push(miss.run.key);
            }
        }
        if alarm == Alarm::Confirmed {
            self.count += raised.len() as u64;
        }
        raised.into_iter().for_each(|key| misses.set_alarm(key, alarm));
        reports
    }
}

/// Takes back the alarms for runs that have started after all.
fn corrections(misses: &mut Misses, group: &Group) -> Vec<Report> {
    let alarms = misses.iter().filter(|miss| miss.alarm != Alarm::None).map(|miss| &miss.run);
    let begun = alarms.filter(|missed| group.has_begun(missed.key) != Some(false));
    let started: Vec<_> = begun.filter_map(|missed| Some((missed.clone(), group.run(missed.key)?.runner))).collect();
    let mut reports = Vec::new();
    for (missed, runner) in started {
        misses.set_alarm(missed.key, Alarm::None);
        let news = format!("has started after all, at {runner}");
        reports.push(Report::new(&(missed.key, Alarm::None), &missed.title(), &news));
    }
    reports
}

/// Returns true if a run was due before the last takeover. The new history cannot know what the lost hosts have run.
fn predates_takeover(run: &MissedRun, group: &Group) -> bool {
    let due_at = Duration::from_millis(run.since.as_millis());
    group.history().log().last_takeover_time().is_some_and(|takeover| due_at <= takeover + CLOCK_MARGIN)
}

/// A suspicion and its confirmation have the same key, so the chat gets only the first.
fn describe(run: &MissedRun, is_certain: bool, is_last: bool) -> Report {
    let doubt = if is_certain { "" } else { ", unless a host out of reach has started it" };
    let rest = if is_last { "; see `folkmoot runs` for further misses of this job that day" } else { "" };
    let news = format!("was missed{doubt}: at {}, {}{rest}", run.host, verbatim(&run.reason));
    Report::new(&run.key, &run.title(), &news)
}
