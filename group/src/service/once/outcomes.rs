//! Keeps what an operator wants to know about runs beyond their exit codes: how long each took, what a failed one last
//! wrote, and when each recurring job last succeeded and failed.
//!
//! Suppose that the run of the once-key `backup-2026-12-29` fails on host a. Just before the entry that ends the run, a
//! appends an [`Outcome`] with its duration and the end of its stderr. Ana can then read both at host b. The end itself
//! dates the last failure of the key's family, all keys that differ only in their digits.
//!
//! None of this decides who wins a claim. So older members may ignore an outcome, and a snapshot below level 4 leaves
//! all of it out. A member that starts from such a snapshot recovers the families from the runs on record.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use history::MessageId;
use serde::{Deserialize, Serialize};

use super::name::Family;
use super::{FamilyName, Run, RunKey, RunName, RunState};
use crate::layer::{self, TAG_OUTCOME};
use crate::timestamp::Timestamp;

/// The most bytes of a failed run's output that are kept.
pub const MAX_OUTPUT_BYTES: usize = 2 * 1024;

/// The room for all outputs. With the durations and the families, it makes up 64 KiB of a snapshot.
const OUTPUTS_BYTES: usize = 22 * 1024;

/// The room for all families, which holds [`MAX_FAMILIES`] with names of 24 bytes.
const FAMILIES_BYTES: usize = 20 * 1024;

/// The most durations, at 12 bytes each. That is more than the runs that keep their details at level 4.
const MAX_DURATIONS: usize = 1_800;

/// The most families. Each adds two series to the metrics.
const MAX_FAMILIES: usize = 400;

/// The number of families with a single run that do not give way to the others. Without them, a full table would drop
/// each new job before its second run.
const MIN_NEWCOMERS: usize = 50;

/// An entry of the log that describes a run. It directly precedes the run's end.
// The order of the fields is part of the protocol.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Outcome {
    key: RunKey,
    claim: MessageId,
    /// The duration, which saturates after 49 days.
    millis: u32,
    /// The end of stderr. It is empty unless the run has failed and its caller has recorded it.
    output: String,
}

/// When the runs of a recurring job last succeeded and failed. Each time is the start of a run, by its host's clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FamilyRecord {
    /// The last run that ended with 0.
    pub last_success: Option<Timestamp>,
    /// The last run that ended with another code, or whose loss is in the log.
    pub last_failure: Option<Timestamp>,
    /// True once a second run has ended.
    is_recurring: bool,
}

/// The result of all outcomes and ends so far. Its encoding is part of a snapshot at level 4, and takes at most 64 KiB.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Outcomes {
    /// The durations, in milliseconds.
    durations: BTreeMap<ShortKey, u32>,
    /// The outputs, the oldest first.
    outputs: VecDeque<Output>,
    families: BTreeMap<FamilyName, FamilyRecord>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Output {
    key: RunKey,
    family: Option<Family>,
    text: String,
}

/// The first half of a key, which saves room. If two keys should share it, one would only show the other's duration.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
struct ShortKey([u8; 8]);

impl ShortKey {
    fn of(key: RunKey) -> Self {
        Self(*key.0.first_chunk().expect("a key has 16 bytes"))
    }
}

impl Outcome {
    pub(crate) fn new((key, claim): (RunKey, MessageId), duration: Duration, output: &str) -> Self {
        Self { key, claim, millis: duration.as_millis().try_into().unwrap_or(u32::MAX), output: tail(output).into() }
    }

    pub(crate) fn key(&self) -> RunKey {
        self.key
    }

    pub(crate) fn is_outcome(body: &[u8]) -> bool {
        matches!(layer::annotation(body), Some((TAG_OUTCOME, _)))
    }

    pub(crate) fn read(body: &[u8]) -> Option<Self> {
        let (TAG_OUTCOME, content) = layer::annotation(body)? else { return None };
        overlay::decode(content).ok()
    }

    pub(crate) fn to_body(&self) -> Bytes {
        layer::annotation_body(TAG_OUTCOME, &overlay::encode(self).expect("2 KiB fit a message"))
    }
}

impl Outcomes {
    /// Applies an outcome, given the `run` that its key has on record, and the key's text.
    pub(crate) fn apply(&mut self, outcome: &Outcome, run: &Run, name: Option<&RunName>) {
        let Outcome { key, claim, millis, ref output } = *outcome;
        // A caller repeats its report if it has had no answer, and the second one may count the wait as well.
        if run.claim != claim || matches!(run.state, RunState::Finished(_)) {
            return;
        }
        self.forget(key);
        self.durations.insert(ShortKey::of(key), millis);
        if !output.is_empty() {
            self.add_output(Output { key, family: name.map(RunName::family), text: tail(output).into() });
        }
    }

    /// Drops the durations of the runs that are not `listed` any longer, once there are too many.
    pub(crate) fn prune(&mut self, listed: impl Iterator<Item = RunKey>) {
        if self.durations.len() <= MAX_DURATIONS {
            return;
        }
        // Below level 4, wrong clocks can make the record longer than the limit.
        let listed: BTreeSet<_> = listed.take(MAX_DURATIONS).map(ShortKey::of).collect();
        self.durations.retain(|key, _| listed.contains(key));
    }

    /// Notes that a run has ended in this state. It began at `since`.
    pub(crate) fn handle_end(&mut self, name: &RunName, since: Timestamp, state: RunState) {
        let count_before = self.families.len();
        let family = self.families.entry(name.family_name()).or_default();
        // One run can end twice, if it is lost and its exit code arrives after all.
        family.is_recurring |= family.last_run().is_some_and(|last| last != since);
        // The order of the log counts, and not the times, so that a wrong clock is corrected by the next run.
        if state == RunState::Finished(0) {
            family.last_success = Some(since);
            family.last_failure.take_if(|failure| *failure == since);
        } else {
            family.last_failure = Some(since);
        }
        let is_new = count_before < self.families.len();
        while is_new && (self.families.len() > MAX_FAMILIES || self.bytes_of_families() > FAMILIES_BYTES) {
            self.drop_family();
        }
    }

    /// Drops what is known about a key's run, because the key was forgotten and has been claimed again.
    pub(crate) fn forget(&mut self, key: RunKey) {
        self.durations.remove(&ShortKey::of(key));
        self.outputs.retain(|output| output.key != key);
    }

    pub(crate) fn duration(&self, key: RunKey) -> Option<Duration> {
        self.durations.get(&ShortKey::of(key)).map(|millis| Duration::from_millis(u64::from(*millis)))
    }

    pub(crate) fn output(&self, key: RunKey) -> Option<&str> {
        self.outputs.iter().find(|output| output.key == key).map(|output| output.text.as_str())
    }

    pub(crate) fn families(&self) -> &BTreeMap<FamilyName, FamilyRecord> {
        &self.families
    }

    /// Adds an output. The family with the most outputs makes room, so that a job that fails every minute does not
    /// push out the reason why last night's backup failed.
    fn add_output(&mut self, output: Output) {
        // An output is stored with its key of 16 bytes, its family of up to 9, and its length of 8.
        const OVERHEAD: usize = 33;
        self.outputs.push_back(output);
        while self.outputs.iter().map(|output| OVERHEAD + output.text.len()).sum::<usize>() > OUTPUTS_BYTES {
            let mut counts = BTreeMap::<_, usize>::new();
            for output in &self.outputs {
                *counts.entry(output.family).or_default() += 1;
            }
            let most = counts.values().max();
            let oldest = self.outputs.iter().position(|output| counts.get(&output.family) == most);
            self.outputs.remove(oldest.expect("some family has the most"));
        }
    }

    /// Drops the family that has not run for longest. Those with a single run go first, because keys such as
    /// `deploy-3fa9c1` each make a family of their own, and must not push out a nightly job that has stopped running.
    fn drop_family(&mut self) {
        let newcomers = self.families.values().filter(|family| !family.is_recurring).count();
        // Long names fill the room with far fewer families, so the share of newcomers shrinks with them.
        let are_too_many = newcomers * MAX_FAMILIES > MIN_NEWCOMERS * self.families.len();
        let candidates = self.families.iter().filter(|(_, family)| family.is_recurring != are_too_many);
        let (name, _) = candidates.min_by_key(|(_, family)| family.last_run()).expect("the table is full");
        let name = name.clone();
        self.families.remove(&name);
    }

    fn bytes_of_families(&self) -> usize {
        // A name is stored with its length of 8 bytes, two times of up to 9, and a flag.
        const OVERHEAD: usize = 27;
        self.families.keys().map(|name| OVERHEAD + name.as_str().len()).sum()
    }
}

impl FamilyRecord {
    fn last_run(&self) -> Option<Timestamp> {
        self.last_success.max(self.last_failure)
    }
}

/// Returns as much of the end of an output as may be kept.
fn tail(output: &str) -> &str {
    let mut start = output.len().saturating_sub(MAX_OUTPUT_BYTES);
    while !output.is_char_boundary(start) {
        start += 1;
    }
    &output[start..]
}

#[cfg(test)]
mod tests {
    use super::*;

    const FAILED: RunState = RunState::Finished(3);
    const SUCCEEDED: RunState = RunState::Finished(0);

    /// The outcomes, beside a record that forgets nothing by itself.
    #[derive(Default)]
    struct Site {
        outcomes: Outcomes,
        record: BTreeMap<RunKey, Run>,
        now: u64,
    }

    impl Site {
        /// Runs a key for 7 ms, and returns when it began.
        fn run(&mut self, key: &str, state: RunState, output: &str) -> Timestamp {
            self.now += 1;
            let name: RunName = key.parse().unwrap();
            let since = Timestamp::from_millis(self.now);
            let run = Run { claim: claim(self.now), runner: "al".parse().unwrap(), since, state: RunState::Running };
            self.record.insert(name.key(), run);
            self.report(key, self.now, 7, output);
            self.record.get_mut(&name.key()).unwrap().state = state;
            self.outcomes.handle_end(&name, since, state);
            since
        }

        fn report(&mut self, key: &str, number: u64, millis: u64, output: &str) {
            let name: RunName = key.parse().unwrap();
            let outcome = Outcome::new((name.key(), claim(number)), Duration::from_millis(millis), output);
            self.outcomes.apply(&outcome, &self.record[&name.key()], Some(&name));
            self.outcomes.prune(self.record.keys().copied());
        }

        fn output(&self, key: &str) -> Option<&str> {
            self.outcomes.output(key.parse().unwrap())
        }

        fn family(&self, key: &str) -> Option<FamilyRecord> {
            self.outcomes.families().get(&key.parse::<RunName>().unwrap().family_name()).copied()
        }
    }

    fn claim(number: u64) -> MessageId {
        MessageId { session: history::Session::new(uuid::Uuid::from_u128(1)), number }
    }

    /// Spells a number with letters, so that each makes another family.
    fn word(number: usize) -> String {
        number.to_string().bytes().map(|digit| char::from(digit - b'0' + b'a')).collect()
    }

    #[test]
    fn an_outcome_keeps_its_bytes() {
        let body = Outcome::new(("a".parse().unwrap(), claim(2)), Duration::from_millis(7), "c").to_body();
        let hex: String = body.iter().map(|byte| format!("{byte:02x}")).collect();
        let key = "ca978112ca1bbdcafac231b39a23dc4d";
        let claim = "000000000000000000000000000000010000000000000002";
        assert_eq!(hex, format!("000000040003{key}{claim}00000007000000000000000163"));
        assert_eq!(Outcome::read(&body).unwrap().to_body(), body);
    }

    #[test]
    fn a_long_output_keeps_its_end_in_whole_characters() {
        let mut site = Site::default();
        site.run("k", FAILED, &format!("{}!", "é".repeat(5_000)));
        assert_eq!(site.output("k").unwrap(), format!("{}!", "é".repeat(1_023)));
    }

    #[test]
    fn a_repeated_report_and_one_of_another_claim_change_nothing() {
        let mut site = Site::default();
        site.run("k", FAILED, "first");
        site.report("k", 1, 99, "repeated");
        site.record.values_mut().for_each(|run| run.state = RunState::Running);
        site.report("k", 2, 99, "foreign");
        assert_eq!(site.output("k"), Some("first"));
        assert_eq!(site.outcomes.duration("k".parse().unwrap()), Some(Duration::from_millis(7)));
    }

    #[test]
    fn a_job_that_fails_every_minute_leaves_the_output_of_a_nightly_one() {
        let mut site = Site::default();
        site.run("backup-1", FAILED, "no space left");
        for minute in 0..100 {
            site.run(&format!("poll-{minute}"), FAILED, &"x".repeat(MAX_OUTPUT_BYTES));
        }
        assert_eq!(site.output("backup-1"), Some("no space left"));
        assert!(site.output("poll-99").is_some() && site.output("poll-0").is_none());
    }

    #[test]
    fn a_loss_is_a_failure_until_the_run_turns_out_to_have_succeeded() {
        let mut site = Site::default();
        let success = site.run("backup-1", SUCCEEDED, "");
        let loss = site.run("backup-2", RunState::Lost, "");
        let times = |site: &Site| site.family("backup-").map(|family| (family.last_success, family.last_failure));
        assert_eq!(times(&site), Some((Some(success), Some(loss))));
        site.outcomes.handle_end(&"backup-2".parse().unwrap(), loss, SUCCEEDED);
        assert_eq!(times(&site), Some((Some(loss), None)));
    }

    #[test]
    fn keys_that_run_only_once_do_not_push_out_a_job_that_has_stopped() {
        let mut site = Site::default();
        site.run("backup-1", SUCCEEDED, "");
        let last = site.run("backup-2", SUCCEEDED, "");
        for number in 0..1_000 {
            site.run(&format!("deploy-{}", word(number)), SUCCEEDED, "");
        }
        assert_eq!(site.outcomes.families().len(), MAX_FAMILIES);
        assert_eq!(site.family("backup-").unwrap().last_success, Some(last));
    }

    #[test]
    fn a_new_job_finds_room_among_retired_ones() {
        let mut site = Site::default();
        for number in 0..MAX_FAMILIES {
            site.run(&format!("{}-1", word(number)), SUCCEEDED, "");
            site.run(&format!("{}-2", word(number)), SUCCEEDED, "");
        }
        site.run("backup-1", SUCCEEDED, "");
        for number in 0..MIN_NEWCOMERS - 1 {
            site.run(&format!("deploy-{}", word(number)), SUCCEEDED, "");
        }
        assert!(site.family("backup-").is_some());
    }

    #[test]
    fn a_duration_stays_for_as_long_as_its_run_is_listed() {
        let mut site = Site::default();
        site.run("backup-1", SUCCEEDED, "");
        for minute in 0..2 * MAX_DURATIONS {
            let key = format!("poll-{minute}");
            site.run(&key, SUCCEEDED, "");
            site.record.remove(&key.parse().unwrap());
        }
        assert!(site.outcomes.duration("backup-1".parse().unwrap()).is_some());
        assert!(site.outcomes.duration("poll-0".parse().unwrap()).is_none());
    }

    #[test]
    fn a_snapshot_needs_at_most_64_kib_for_the_outcomes() {
        for (name_length, output_length) in [(24, 500), (256, MAX_OUTPUT_BYTES)] {
            let mut site = Site::default();
            for number in 0..MAX_DURATIONS + 10 {
                let key = format!("{:z>name_length$}", word(number));
                site.run(&key, SUCCEEDED, "");
                site.run(&key, FAILED, &"x".repeat(output_length));
            }
            let bytes = overlay::encode(&site.outcomes).unwrap().len();
            assert!((60 * 1024..=64 * 1024).contains(&bytes), "{bytes}");
        }
    }
}
