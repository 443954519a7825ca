//! Decides when a missed run is worth an alarm.
//!
//! A member that cannot start the run of a once-key tells the others, and each puts that *miss* on record. Usually
//! another host starts the run a moment later. So a member raises an alarm only after the key has stayed free for a
//! while:
//!
//! - If its log is up to date, it knows that nobody has the key, and *confirms* the miss after 15 s.
//! - If it is cut off, a host out of reach may have the key, so it only *suspects* the miss, after 30 s.
//!
//! For example, alpha has lost its quorum when `backup` is due. Half a minute after its claim has failed, it reports
//! that the run "was missed, unless a host out of reach has started it". When the network is back, alpha sees that beta
//! has run the key, and corrects itself: the run "has started after all, at beta".

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::service::RunKey;
use group::{Group, Now};
use services::once::{Alarm, Miss, MissedRun, Misses};

use super::report::{IncidentText, verbatim};

/// How long a key stays free before its miss is confirmed. That covers late crons, and callers that sit out a restart.
const MISSED_AFTER: Duration = Duration::from_secs(15);

/// How long a key stays free before its miss is suspected, at a member that cannot tell what the others have run.
const SUSPECTED_AFTER: Duration = Duration::from_secs(30);

/// The time after an outage in which no miss is confirmed, because the callers that have waited are claiming their
/// keys.
const OUTAGE_GRACE: Duration = Duration::from_secs(5);

/// A miss that is dated this soon after a takeover counts as one from before it, since the hosts' clocks differ.
const CLOCK_MARGIN: Duration = Duration::from_secs(60);

/// The most misses of one job on one day that are reported. A minutely job would otherwise bury the chat.
const DAILY_REPORTS: usize = 5;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Times the misses on record, and raises their alarms.
#[derive(Clone, Debug)]
pub(super) struct MissWatch {
    /// The time since which each unconfirmed miss has had a free key.
    free_since: BTreeMap<RunKey, Instant>,
    /// The time since which this member's log has been up to date.
    current_since: Option<Instant>,
    /// True if this member has started with an empty log, and has not caught up yet.
    is_newcomer: bool,
    /// The number of misses that this process has confirmed.
    pub(super) count: u64,
}

impl MissWatch {
    pub(super) fn new(group: &Group) -> Self {
        Self { free_since: BTreeMap::new(), current_since: None, is_newcomer: group.confirmed() == 0, count: 0 }
    }

    /// Takes back the alarms that have proved wrong, and raises those that are due. Returns the reports of both.
    pub(super) fn review(&mut self, misses: &mut Misses, group: &Group, now: Now) -> Vec<IncidentText> {
        let is_current = group.readiness(now.instant).is_ok();
        if !is_current {
            self.current_since = None;
        } else if self.current_since.is_none() {
            self.current_since = Some(now.instant);
        }

        // The corrections come first, because the sweep forgets a miss whose run has ended.
        let mut reports = corrections(misses, group);
        misses.sweep(group, now);
        if is_current && self.is_newcomer {
            self.is_newcomer = false;
            silence_old_misses(misses, group, now);
        }

        self.track_free_keys(misses, group, now.instant);
        if let Some(alarm) = self.possible_alarm(group, now.instant) {
            let raised = self.raise(alarm, misses, group, now.instant);
            reports.extend(raised);
        }
        reports
    }

    /// Starts the clock for each unconfirmed miss whose key is free, and drops the clocks of all others.
    fn track_free_keys(&mut self, misses: &Misses, group: &Group, now: Instant) {
        let mut free_since = BTreeMap::new();
        for miss in misses.iter() {
            let key = miss.run.key;
            if miss.alarm != Alarm::Confirmed && !group.is_key_taken(key) {
                let since = self.free_since.get(&key).copied().unwrap_or(now);
                free_since.insert(key, since);
            }
        }
        self.free_since = free_since;
    }

    /// Returns the alarm that this member knows enough to raise, or `None` if it should wait.
    fn possible_alarm(&self, group: &Group, now: Instant) -> Option<Alarm> {
        if let Some(since) = self.current_since {
            return if since + OUTAGE_GRACE <= now { Some(Alarm::Confirmed) } else { None };
        }
        // A member that is merely catching up will soon know for certain.
        let is_catching_up = self.is_newcomer || (group.has_quorum() && group.is_behind(now));
        if is_catching_up { None } else { Some(Alarm::Suspected) }
    }

    /// Raises an alarm for the misses that are due for it. Returns their reports, within the daily limit.
    fn raise(&mut self, alarm: Alarm, misses: &mut Misses, group: &Group, now: Instant) -> Vec<IncidentText> {
        let is_due = |miss: &Miss| self.is_due(miss, alarm, misses, now);
        if !misses.iter().any(is_due) {
            return Vec::new();
        }
        // Earlier alarms count towards the daily limit too.
        let mut counted: Vec<_> = misses.iter().filter(|miss| miss.alarm != Alarm::None || is_due(miss)).collect();
        counted.sort_by_key(|miss| miss.run.since);

        let mut daily_counts = BTreeMap::new();
        let mut raised = Vec::new();
        let mut reports = Vec::new();
        for miss in counted {
            // The keys of one job differ only in their digits, and are called a family.
            let day = miss.run.since.as_millis() / DAY_MS;
            let count = daily_counts.entry((miss.run.family(), day)).or_insert(0);
            *count += 1;
            if !is_due(miss) {
                continue;
            }
            let is_reported = *count <= DAILY_REPORTS;
            if is_reported {
                let is_certain = alarm == Alarm::Confirmed && !predates_takeover(&miss.run, group);
                let is_last_of_day = *count == DAILY_REPORTS;
                reports.push(describe(&miss.run, is_certain, is_last_of_day));
            }
            // A confirmed miss is counted even without a report. A suspicion that nobody has heard of is not recorded,
            // because it needs no correction.
            if is_reported || alarm == Alarm::Confirmed {
                raised.push(miss.run.key);
            }
        }

        if alarm == Alarm::Confirmed {
            self.count += raised.len() as u64;
        }
        for key in raised {
            misses.set_alarm(key, alarm);
        }
        reports
    }

    /// Returns true if a miss lacks an alarm, and its key has been free for long enough to raise it.
    fn is_due(&self, miss: &Miss, alarm: Alarm, misses: &Misses, now: Instant) -> bool {
        if miss.alarm == alarm {
            return false;
        }
        let Some(&free_since) = self.free_since.get(&miss.run.key) else { return false };
        let wait = if alarm == Alarm::Confirmed { MISSED_AFTER } else { SUSPECTED_AFTER };
        // A caller at this member that is still trying may yet start the run.
        free_since + wait <= now && !misses.is_wanted(miss.run.key)
    }
}

/// Confirms other hosts' old misses without a report. A newcomer has read them from the history, so they are no news.
fn silence_old_misses(misses: &mut Misses, group: &Group, now: Now) {
    for run in misses.list(group, now) {
        let is_old = MISSED_AFTER < now.wall.saturating_since(run.since);
        if is_old && run.host != *group.name() {
            misses.set_alarm(run.key, Alarm::Confirmed);
        }
    }
}

/// Takes back the alarms for runs that have started after all, and returns the reports that say so.
fn corrections(misses: &mut Misses, group: &Group) -> Vec<IncidentText> {
    let mut started = Vec::new();
    let mut reports = Vec::new();
    for miss in misses.iter().filter(|miss| miss.alarm != Alarm::None) {
        let key = miss.run.key;
        // A claim alone may still be withdrawn. It suffices only at level 1, whose log records no beginnings.
        if group.has_begun(key) == Some(false) {
            continue;
        }
        let news = match group.run(key) {
            Some(run) => format!("has started after all, at {}", run.runner),
            None if group.old_run(key).is_some() => "has started after all".into(),
            None => continue,
        };
        reports.push(IncidentText::new(&(key, Alarm::None), &miss.run.title(), &news));
        started.push(key);
    }
    for key in started {
        misses.set_alarm(key, Alarm::None);
    }
    reports
}

/// Returns true if a run was due before the last takeover, in which an operator made the group go on without its lost
/// voters. The history since then cannot know what those hosts have run.
fn predates_takeover(run: &MissedRun, group: &Group) -> bool {
    let Some(takeover_at) = group.history().log().last_takeover_time() else { return false };
    let due_at = Duration::from_millis(run.since.as_millis());
    due_at <= takeover_at + CLOCK_MARGIN
}

/// Returns the report of a miss. A suspicion and its confirmation have the same key, so the chat gets only the first.
fn describe(run: &MissedRun, is_certain: bool, is_last_of_day: bool) -> IncidentText {
    let doubt = if is_certain { "" } else { ", unless a host out of reach has started it" };
    let rest = if is_last_of_day { "; see `folkmoot runs` for further misses of this job that day" } else { "" };
    let news = format!("was missed{doubt}: at {}, {}{rest}", run.host, verbatim(&run.reason));
    IncidentText::new(&run.key, &run.title(), &news)
}
