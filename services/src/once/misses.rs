//! Keeps track of *missed* runs: those that a caller asked for with a once-key, but that could not start.
//!
//! A once-key lets a command run at most once, which allows it never to run, and the operator must hear of that. So a
//! member that fails to start a run appends a *report* to the history. Like a chat message, that reaches the others
//! even without a quorum. Snapshots have no room for reports, so each member keeps those that it has seen on its own
//! disk.
//!
//! A report decides nothing, and counts only while its key is free. For example, alpha finds no quorum for
//! `backup-2026-12-31`, and reports it. Every member lists that run as missed. If beta runs the key after all, the miss
//! leaves the list, whether beta's claim arrives before or after the report.
//!
//! A member may also die while it claims a key. So each request is stored when it begins, and deleted when it ends. One
//! that is still there after a restart is reported as missed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use group::service::{Horizon, RunKey, RunName};
use group::{Group, Name, Now, Record, Timestamp};
use serde::{Deserialize, Serialize};
use tracing::info;

use super::rows;
use crate::keyspace::reserve::most_common;
use crate::output::verdict::MissedRun;
use crate::output::{Outbox, Output};
use crate::work::shorten;

const LOG_TARGET: &str = "member::claims::misses";

/// The most missed runs on record. Beyond that, the oldest of the largest *family* is dropped, so that a minutely job
/// hides no daily one. A family is the keys that differ only in their digits.
const MAX_MISSES: usize = 1_000;

/// The age at which a missed run leaves the list.
const MAX_MISS_AGE: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// With so many unconfirmed entries, reports wait for a quorum. A long outage must leave the backlog to the chat.
const MAX_UNCONFIRMED: usize = 256;

/// The reason for the miss of a request that an earlier process has left open.
const INTERRUPTED: &str = "its member stopped before it could begin";

/// The missed runs that this member knows of, and its own requests that may yet become such.
#[derive(Clone, Debug, Default)]
pub struct Misses {
    /// This member's claims and runs that are under way, by their requests.
    open: BTreeMap<u64, MissedRun>,
    /// The misses that any member has reported, one for each key.
    known: BTreeMap<RunKey, Miss>,
    /// This member's own reports that it has yet to append.
    unsent: BTreeSet<RunKey>,
    /// The misses whose alarm on the disk is out of date.
    unsaved: BTreeSet<RunKey>,
    /// The changes that the next poll stores.
    records: Vec<Record>,
}

/// A missed run on record. The order of the fields is part of the stored format.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Miss {
    /// The run, as it was reported.
    pub run: MissedRun,
    /// What this member has told the operator about it.
    pub alarm: Alarm,
}

/// What this member has told the operator about a miss. The order of the variants is part of the stored format.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Alarm {
    /// Nothing.
    None,
    /// That the run was missed, unless a host out of reach has started it.
    Suspected,
    /// That the run was missed, as this member has seen with an up-to-date log.
    Confirmed,
}

impl Misses {
    /// Restores what an earlier process has stored. `me` is this member's name.
    pub(super) fn restore(records: &[Record], me: &Name) -> Self {
        let known = rows::read(Record::MISSED, records).into_iter().collect();
        let mut misses = Self { known, ..Self::default() };
        // That process may have ended before its reports left this host, so they are appended again.
        for miss in misses.known.values() {
            if miss.run.host == *me && miss.alarm != Alarm::Confirmed {
                misses.unsent.insert(miss.run.key);
            }
        }
        for (request, run) in rows::read(Record::CLAIM, records) {
            misses.open.insert(request, run);
            misses.fail(request, INTERRUPTED);
        }
        misses
    }

    /// Notes that a caller wants to run a key.
    pub(super) fn open(&mut self, request: u64, key: RunKey, name: Option<RunName>, group: &Group, now: Now) {
        let run = MissedRun { key, name, host: group.name().clone(), since: now.wall, reason: String::new() };
        self.records.push(Record::put(Record::CLAIM, &request, &run));
        self.open.insert(request, run);
    }

    /// Returns the key of an open request, as people know it.
    pub(super) fn title(&self, request: u64) -> Option<String> {
        self.open.get(&request).map(MissedRun::title)
    }

    /// Forgets a request without reporting a miss, as when some host has run its key. Returns it, if it was open.
    pub(super) fn close(&mut self, request: u64) -> Option<MissedRun> {
        let run = self.open.remove(&request)?;
        self.records.push(Record::delete(Record::CLAIM, &request));
        Some(run)
    }

    /// Reports that a request has ended without a run.
    pub(super) fn fail(&mut self, request: u64, reason: &str) {
        let Some(run) = self.close(request) else { return };
        info!(target: LOG_TARGET, key = run.title(), reason, "a run has not started here");
        // One report for each key is enough.
        if !self.known.contains_key(&run.key) {
            self.unsent.insert(run.key);
            self.insert(MissedRun { reason: reason.into(), ..run });
        }
    }

    /// Takes a report from the history. The same one may come several times, and long after its key has run.
    pub(super) fn handle_report(&mut self, report: &[u8], group: &Group) {
        let Ok(run) = overlay::decode::<MissedRun>(report) else { return };
        if has_ended(run.key, group) {
            return;
        }
        // Several hosts may report one key. All members keep the earliest report, in whatever order they get them.
        if let Some(known) = self.known.get(&run.key)
            && !is_earlier(&run, &known.run)
        {
            return;
        }
        self.insert(run);
    }

    pub(super) fn is_idle(&self) -> bool {
        self.unsent.is_empty() && self.records.is_empty()
    }

    /// Appends this member's reports, and stores what has changed.
    pub(super) fn poll(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) {
        self.append_reports(group, now);
        if !self.records.is_empty() {
            outbox.push_back(Output::Store(std::mem::take(&mut self.records)));
        }
    }

    /// Forgets the misses whose keys have run, or may have.
    pub fn sweep(&mut self, group: &Group, now: Now) {
        // Below level 4, finding the horizon takes a pass over all runs.
        if self.known.is_empty() {
            return;
        }
        let horizon = group.run_horizon(now);
        let mut obsolete = Vec::new();
        for miss in self.known.values() {
            if has_ended(miss.run.key, group) || miss.has_expired(&horizon, now.wall) {
                obsolete.push(miss.run.key);
            }
        }
        for key in obsolete {
            self.remove(key);
        }
    }

    /// Changes an alarm in memory. After a restart it is raised again, unless it has been [saved](Self::save_alarms).
    pub fn set_alarm(&mut self, key: RunKey, alarm: Alarm) {
        if let Some(miss) = self.known.get_mut(&key) {
            miss.alarm = alarm;
            self.unsaved.insert(key);
        }
    }

    /// Makes the next poll store the alarms that have changed.
    pub fn save_alarms(&mut self) {
        for key in std::mem::take(&mut self.unsaved) {
            self.records.push(Record::put(Record::MISSED, &key, &self.known[&key]));
        }
    }

    /// Returns all misses on record, in the order of their keys.
    pub fn iter(&self) -> impl Iterator<Item = &Miss> {
        self.known.values()
    }

    /// Returns true while a caller at this member is still trying to run a key.
    pub fn is_wanted(&self, key: RunKey) -> bool {
        self.open.values().any(|run| run.key == key)
    }

    /// Returns the missed runs whose keys are free, the oldest first.
    pub fn list(&self, group: &Group, now: Now) -> Vec<MissedRun> {
        let horizon = group.run_horizon(now);
        let mut runs = Vec::new();
        for miss in self.known.values() {
            if !group.is_key_taken(miss.run.key) && !miss.has_expired(&horizon, now.wall) {
                runs.push(miss.run.clone());
            }
        }
        runs.sort_by_key(|run| run.since);
        runs
    }

    /// Appends the reports that can go out. The others stay for the next poll.
    fn append_reports(&mut self, group: &mut Group, now: Now) {
        let mut sent = Vec::new();
        for &key in &self.unsent {
            let has_room = group.has_quorum() || group.unconfirmed() < MAX_UNCONFIRMED;
            if !group.is_member() || !has_room {
                break;
            }
            // Another host is running the key. The report is kept, because that host may still withdraw its claim.
            if group.has_begun(key) == Some(true) {
                continue;
            }
            let report = overlay::encode(&self.known[&key].run).expect("its texts are short");
            let appended = group.report_miss(&report, now);
            if appended.is_ok() {
                sent.push(key);
            }
        }
        for key in sent {
            self.unsent.remove(&key);
        }
    }

    /// Puts a miss on record, in place of any other with its key.
    fn insert(&mut self, mut run: MissedRun) {
        shorten(&mut run.reason);
        let key = run.key;
        // The alarm carries over, so that the operator does not hear of one key twice.
        let alarm = self.known.get(&key).map_or(Alarm::None, |known| known.alarm);
        let miss = Miss { run, alarm };
        self.records.push(Record::put(Record::MISSED, &key, &miss));
        self.known.insert(key, miss);
        if MAX_MISSES < self.known.len()
            && let Some(surplus) = self.oldest_of_largest_family()
        {
            self.remove(surplus);
        }
    }

    fn oldest_of_largest_family(&self) -> Option<RunKey> {
        let (largest, size) = most_common(self.iter().map(|miss| miss.run.family()))?;
        // If every family has one miss, none is the largest, and the oldest of all goes.
        let candidates = self.iter().filter(|miss| size == 1 || miss.run.family() == largest);
        let oldest = candidates.min_by_key(|miss| miss.run.since)?;
        Some(oldest.run.key)
    }

    fn remove(&mut self, key: RunKey) {
        self.known.remove(&key);
        self.unsent.remove(&key);
        self.unsaved.remove(&key);
        self.records.push(Record::delete(Record::MISSED, &key));
    }
}

impl Miss {
    /// Returns true if this miss is too old to count. The group may have forgotten runs from before the `horizon`.
    fn has_expired(&self, horizon: &Horizon, now: Timestamp) -> bool {
        let MissedRun { key, name, since, .. } = &self.run;
        if MAX_MISS_AGE < now.saturating_since(*since) {
            return true;
        }
        // Before the horizon, a key that looks free may have run and been forgotten, unless it was seen to be free in
        // time.
        self.alarm != Alarm::Confirmed && *since < horizon.of(*key, name.as_ref())
    }
}

/// Reads any bytes as a report, for a fuzzer.
pub fn fuzz_miss(bytes: &[u8]) {
    if let Ok(run) = overlay::decode(bytes) {
        Misses::default().insert(run);
    }
}

/// Returns true if one report of a key is earlier than another. The hosts' names break a tie.
fn is_earlier(run: &MissedRun, other: &MissedRun) -> bool {
    if run.since == other.since { run.host < other.host } else { run.since < other.since }
}

/// Returns true if the log has the end of a key's run. Only that is final: a run that has begun can still be withdrawn.
fn has_ended(key: RunKey, group: &Group) -> bool {
    group.old_run(key).is_some() || group.recorded_run(key).is_some_and(|recorded| recorded.has_ended)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(name: &str, since: u64) -> MissedRun {
        let name: RunName = name.parse().unwrap();
        let since = Timestamp::from_millis(since);
        MissedRun { key: name.key(), name: Some(name), host: "b".parse().unwrap(), since, reason: "c".into() }
    }

    #[test]
    fn a_report_and_its_record_keep_their_bytes() {
        let hex = |bytes: Vec<u8>| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
        let one = "0000000000000001";
        let report = format!("ca978112ca1bbdcafac231b39a23dc4d01{one}61{one}620000000000000007{one}63");
        assert_eq!(hex(overlay::encode(&run("a", 7)).unwrap()), report);
        let miss = Miss { run: run("a", 7), alarm: Alarm::Confirmed };
        assert_eq!(hex(overlay::encode(&miss).unwrap()), report + "00000002");
    }

    #[test]
    fn a_minutely_job_pushes_out_only_its_own_misses() {
        let mut misses = Misses::default();
        misses.insert(run("backup-1", 0));
        (1..=MAX_MISSES as u64).for_each(|minute| misses.insert(run(&format!("poll-{minute}"), minute)));
        let is_known = |name| misses.iter().any(|miss| miss.run.title() == name);
        assert_eq!(["backup-1", "poll-1", "poll-2"].map(is_known), [true, false, true]);
    }
}
