//! The runs that could not start.
//!
//! A member that fails to start one appends a report to the history. Like a chat message, that reaches the others even
//! without a quorum. Snapshots have no room for reports, so each member keeps those that it has seen on its own disk.
//!
//! A report decides nothing. It counts only while its key is free, so another host's run clears it in either order.

use std::collections::{BTreeMap, BTreeSet};

use chat::Record;
use group::service::{MAX_KEY_AGE, RunKey, RunName};
use group::{Group, Name, Now, Timestamp};
use keyspace::reserve::most_common;
use serde::{Deserialize, Serialize};
use tracing::info;

use super::rows;
use crate::output::{Outbox, Output};
use crate::verdict::MissedRun;
use crate::work::shorten;

/// The most missed runs on record. The oldest of the largest family goes first, so a minutely job hides no daily one.
const MAX_MISSES: usize = 1_000;

/// With so many unconfirmed entries, reports wait for a quorum. A long outage must leave the backlog to the chat.
const MAX_UNCONFIRMED: usize = 256;

/// The reason that stands if a claim's member does not live to give another.
const INTERRUPTED: &str = "its member stopped before it could begin";

#[derive(Clone, Debug, Default)]
pub(crate) struct Misses {
    /// This member's claims and runs that are under way, by their requests.
    open: BTreeMap<u64, MissedRun>,
    known: BTreeMap<RunKey, Miss>,
    /// This member's own reports that it has yet to append.
    unsent: BTreeSet<RunKey>,
    /// The misses whose alarm on the disk is out of date.
    unsaved: BTreeSet<RunKey>,
    records: Vec<Record>,
}

/// The order of the fields is part of the stored format.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Miss {
    pub(crate) run: MissedRun,
    pub(crate) alarm: Alarm,
}

/// What this member has told the operator about a miss. The order of the variants is part of the stored format.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Alarm {
    None,
    /// It could not tell whether a host out of reach had started the run.
    Suspected,
    Confirmed,
}

impl Misses {
    pub(super) fn restore(records: &[Record], me: &Name) -> Self {
        let mut misses = Self { known: rows::read(Record::MISSED, records).into_iter().collect(), ..Self::default() };
        // The last process may have ended before its reports left this host.
        let is_owed = |miss: &&Miss| miss.alarm != Alarm::Confirmed && miss.run.host == *me;
        misses.unsent = misses.iter().filter(is_owed).map(|miss| miss.run.key).collect();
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

    /// Forgets a request, as when some host has run its key.
    pub(super) fn close(&mut self, request: u64) -> Option<MissedRun> {
        self.open.remove(&request).inspect(|_| self.records.push(Record::delete(Record::CLAIM, &request)))
    }

    /// Reports that a request has ended without a run.
    pub(super) fn fail(&mut self, request: u64, reason: &str) {
        let Some(run) = self.close(request) else { return };
        info!(key = run.title(), reason, "a run has not started here");
        if !self.known.contains_key(&run.key) {
            self.unsent.insert(run.key);
            self.insert(MissedRun { reason: reason.into(), ..run });
        }
    }

    /// Takes a report from the history. The same one may come several times, and long after its key has run.
    pub(super) fn handle_report(&mut self, report: &[u8], group: &Group) {
        let Ok(run) = overlay::decode::<MissedRun>(report) else { return };
        let is_earlier = |known: &Miss| (run.since, &run.host) < (known.run.since, &known.run.host);
        if !has_ended(run.key, group) && self.known.get(&run.key).is_none_or(is_earlier) {
            self.insert(run);
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.unsent.is_empty() && self.records.is_empty()
    }

    /// Appends this member's reports, and stores what has changed.
    pub(super) fn poll(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) {
        self.unsent.retain(|key| {
            let has_room = group.is_member() && (group.has_quorum() || group.unconfirmed() < MAX_UNCONFIRMED);
            if !has_room || group.has_begun(*key) == Some(true) {
                return true;
            }
            let report = overlay::encode(&self.known[key].run).expect("its texts are short");
            group.report_miss(&report, now).is_err()
        });
        if !self.records.is_empty() {
            outbox.push_back(Output::Store(std::mem::take(&mut self.records)));
        }
    }

    /// Forgets the misses whose keys have run, or may have.
    pub(crate) fn sweep(&mut self, group: &Group, now: Now) {
        if self.known.is_empty() {
            return;
        }
        let horizon = group.run_horizon(now);
        let is_over = |miss: &&Miss| has_ended(miss.run.key, group) || miss.has_expired(horizon, now.wall);
        for key in self.iter().filter(is_over).map(|miss| miss.run.key).collect::<Vec<_>>() {
            self.remove(key);
        }
    }

    /// Changes an alarm in memory. After a restart it is raised again, unless it has been [saved](Self::save_alarms).
    pub(crate) fn set_alarm(&mut self, key: RunKey, alarm: Alarm) {
        if let Some(miss) = self.known.get_mut(&key) {
            miss.alarm = alarm;
            self.unsaved.insert(key);
        }
    }

    pub(crate) fn save_alarms(&mut self) {
        for key in std::mem::take(&mut self.unsaved) {
            self.records.push(Record::put(Record::MISSED, &key, &self.known[&key]));
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Miss> {
        self.known.values()
    }

    /// Returns true while a caller at this member is still trying to run a key.
    pub(crate) fn is_wanted(&self, key: RunKey) -> bool {
        self.open.values().any(|run| run.key == key)
    }

    /// Returns the missed runs whose keys are free, the oldest first.
    pub(crate) fn list(&self, group: &Group, now: Now) -> Vec<MissedRun> {
        let horizon = group.run_horizon(now);
        let counts = |miss: &&Miss| group.run(miss.run.key).is_none() && !miss.has_expired(horizon, now.wall);
        let mut runs: Vec<_> = self.iter().filter(counts).map(|miss| miss.run.clone()).collect();
        runs.sort_by_key(|run| run.since);
        runs
    }

    fn insert(&mut self, mut run: MissedRun) {
        shorten(&mut run.reason);
        let key = run.key;
        let miss = Miss { run, alarm: self.known.get(&key).map_or(Alarm::None, |known| known.alarm) };
        self.records.push(Record::put(Record::MISSED, &key, &miss));
        self.known.insert(key, miss);
        if MAX_MISSES < self.known.len()
            && let Some(surplus) = self.oldest_of_largest_family()
        {
            self.remove(surplus);
        }
    }

    fn oldest_of_largest_family(&self) -> Option<RunKey> {
        let runs = || self.iter().map(|miss| &miss.run);
        let (largest, size) = most_common(runs().map(MissedRun::family))?;
        runs().filter(|run| size == 1 || run.family() == largest).min_by_key(|run| run.since).map(|run| run.key)
    }

    fn remove(&mut self, key: RunKey) {
        self.known.remove(&key);
        self.unsent.remove(&key);
        self.unsaved.remove(&key);
        self.records.push(Record::delete(Record::MISSED, &key));
    }
}

impl Miss {
    /// Before the `horizon`, a free key may have run and been forgotten, so only a miss that was confirmed in time stands.
    fn has_expired(&self, horizon: Timestamp, now: Timestamp) -> bool {
        match self.alarm {
            Alarm::Confirmed => MAX_KEY_AGE < now.saturating_since(self.run.since),
            Alarm::None | Alarm::Suspected => self.run.since < horizon,
        }
    }
}

/// Reads any bytes as a report, for a fuzzer.
#[doc(hidden)]
pub fn fuzz_miss(bytes: &[u8]) {
    if let Ok(run) = overlay::decode(bytes) {
        Misses::default().insert(run);
    }
}

/// A run that has merely begun can still be withdrawn.
fn has_ended(key: RunKey, group: &Group) -> bool {
    group.recorded_run(key).is_some_and(|recorded| recorded.has_ended)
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
