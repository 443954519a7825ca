//! The keys on record from level 2 on, which age by the voters' clocks.
//!
//! Each claim brings an early and a late time. Keys are born at the late one and expire by the early one, so a single
//! wrong clock can only make a key live longer. Nothing else is remembered about time, so nothing stays wrong once the
//! clocks are right: a key that was born in the future is born again.

use std::collections::BTreeMap;
use std::time::Duration;

use history::MessageId;
use serde::{Deserialize, Serialize};

use super::reserve::{self, Kinship};
use super::{ClaimTime, MAX_AGE, MAX_KEYS, MIN_AGE, Run, RunKey, RunState, Runs, Step};
use crate::timestamp::Timestamp;

/// The room for keys in a snapshot, beside the proposals. It holds [`MAX_KEYS`] with the longest names, and over twice as
/// many with usual ones. The rest is for new keys while those of unknown age cannot make room.
const MAX_BYTES: usize = 210 * 1024;

/// The most bytes of an encoded key without its runner's name.
const KEY_BYTES: usize = 80;

/// The birth of a key that the next timed claim dates.
const UNBORN: Timestamp = Timestamp::from_millis(u64::MAX);

/// The keys on record, which follow from the log alone.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Keys(BTreeMap<RunKey, Key>);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Key {
    run: Run,
    /// The index of its claim. A key from level 1 has a smaller number that keeps the order.
    index: u64,
    born: Timestamp,
    /// True if it may be much older than it seems.
    is_reborn: bool,
    /// `None` if its claim was confirmed at level 1, whose log does not say.
    has_begun: Option<bool>,
    /// Present if it was claimed by name at level 3. A snapshot keeps it apart.
    #[serde(skip)]
    kinship: Option<Kinship>,
}

impl Key {
    fn undated(run: Run, index: u64) -> Self {
        Self { run, index, born: UNBORN, is_reborn: true, has_begun: None, kinship: None }
    }

    fn age(&self, now: Timestamp) -> Duration {
        Duration::from_millis(now.as_millis().saturating_sub(self.born.as_millis()))
    }

    /// Returns true if it counts towards the limit for one hour.
    fn is_young(&self, now: Timestamp) -> bool {
        !self.is_reborn && !self.is_reserved() && self.age(now) < MIN_AGE
    }

    fn is_reserved(&self) -> bool {
        self.kinship.is_some_and(|kinship| kinship.is_reserved)
    }

    fn bytes(&self) -> usize {
        KEY_BYTES + self.run.runner.as_str().len()
    }
}

impl Keys {
    /// Takes over the keys of level 1. Their ages there may be far too great, so they count for nothing.
    pub(crate) fn inherit(runs: Runs) -> Self {
        Self(runs.into_oldest_first().zip(0..).map(|((key, run), index)| (key, Key::undated(run, index))).collect())
    }

    /// Applies the entry at an index.
    pub(crate) fn apply(&mut self, index: u64, id: MessageId, step: Step) {
        let run = |runner, since| Run { claim: id, runner, since, state: RunState::Running };
        match step {
            // It was on its way when the level rose. Its member learns that first, and so reports the beginning.
            Step::Claim { key, runner, at } => {
                self.insert(key, Key { has_begun: Some(false), ..Key::undated(run(runner, at), index) });
            }
            Step::TimedClaim { key, runner, at, time } => self.claim(key, run(runner, at), index, time, None),
            Step::FamilyClaim { key, runner, at, time, family } => {
                self.claim(key, run(runner, at), index, time, Some(Kinship { family, is_reserved: false }));
            }
            Step::Begin { key, claim } => {
                if let Some(held) = self.held_by(key, claim) {
                    held.has_begun = Some(true);
                }
            }
            Step::End { key, claim, state } => match (self.held_by(key, claim), state) {
                (Some(held), Some(state)) => (held.run.state, held.has_begun) = (state, Some(true)),
                (Some(_), None) => _ = self.0.remove(&key),
                (None, _) => {}
            },
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (RunKey, &Run)> {
        self.0.iter().map(|(name, key)| (*name, &key.run))
    }

    /// Returns what a snapshot at level 3 adds to each key.
    pub(crate) fn kinships(&self) -> Vec<Option<Kinship>> {
        self.0.values().map(|key| key.kinship).collect()
    }

    pub(crate) fn with_kinships(mut self, kinships: Vec<Option<Kinship>>) -> Self {
        self.0.values_mut().zip(kinships).for_each(|(key, kinship)| key.kinship = kinship);
        self
    }

    pub(crate) fn get(&self, key: RunKey) -> Option<&Run> {
        self.0.get(&key).map(|key| &key.run)
    }

    pub(crate) fn has_begun(&self, key: RunKey) -> Option<bool> {
        self.0.get(&key).map_or(Some(false), |key| key.has_begun)
    }

    /// Returns the part of the record that the hour before `now` has filled. Later keys do not count, so that a slow clock
    /// raises no false alarm.
    pub(crate) fn usage(&self, now: Timestamp) -> f64 {
        self.0.values().filter(|key| key.born <= now && key.is_young(now)).count() as f64 / MAX_KEYS as f64
    }

    fn claim(&mut self, key: RunKey, run: Run, index: u64, time: ClaimTime, kinship: Option<Kinship>) {
        self.pass_time(time);
        if !self.0.contains_key(&key) && self.make_room(time) {
            self.insert(key, Key { run, index, born: time.late, is_reborn: false, has_begun: Some(false), kinship });
        }
    }

    /// Dates the keys that seem to come from the future, and forgets the expired ones. A claim can land long after its
    /// clocks were asked, so it says nothing about the keys that were claimed meanwhile.
    fn pass_time(&mut self, ClaimTime { early, late, asked_at }: ClaimTime) {
        for key in self.0.values_mut().filter(|key| late < key.born && key.index <= asked_at) {
            (key.born, key.is_reborn) = (late, true);
        }
        self.0.retain(|_, key| key.age(early) < MAX_AGE);
    }

    /// Forgets the oldest keys beyond the limit, as far as they are old enough. Returns false if the last hour alone has
    /// filled the record.
    fn make_room(&mut self, ClaimTime { early, late, .. }: ClaimTime) -> bool {
        while self.unreserved().count() >= MAX_KEYS {
            let oldest = self.unreserved().min_by_key(|(_, key)| key.index);
            let Some((&oldest, _)) = oldest.filter(|(_, key)| MIN_AGE <= key.age(early)) else { break };
            self.retire(oldest);
        }
        self.0.values().filter(|key| key.is_young(late)).count() < MAX_KEYS
    }

    /// Moves a key to the reserve, or forgets it if it has no family.
    fn retire(&mut self, name: RunKey) {
        let Some(Key { kinship: Some(kinship), .. }) = self.0.get_mut(&name) else {
            self.0.remove(&name);
            return;
        };
        kinship.is_reserved = true;
        let mut all = Vec::from_iter(&self.0);
        all.sort_unstable_by_key(|(_, key)| key.index);
        let related: Vec<_> = all.into_iter().filter_map(|(name, key)| Some((*name, key.kinship?))).collect();
        for name in reserve::surplus(&related) {
            self.0.remove(&name);
        }
    }

    fn unreserved(&self) -> impl Iterator<Item = (&RunKey, &Key)> {
        self.0.iter().filter(|(_, key)| !key.is_reserved())
    }

    fn insert(&mut self, name: RunKey, key: Key) {
        if self.unreserved().map(|(_, key)| key.bytes()).sum::<usize>() + key.bytes() <= MAX_BYTES {
            self.0.entry(name).or_insert(key);
        }
    }

    fn held_by(&mut self, key: RunKey, claim: MessageId) -> Option<&mut Key> {
        self.0.get_mut(&key).filter(|key| key.run.claim == claim)
    }
}

#[cfg(test)]
mod tests {
    use history::Session;
    use uuid::Uuid;

    use super::*;

    const DAY: Duration = Duration::from_secs(24 * 60 * 60);
    const NOW: Duration = Duration::from_secs(20_000 * DAY.as_secs());
    const NEXT_YEAR: Duration = Duration::from_secs(20_365 * DAY.as_secs());

    /// A record, with the length of its log and the name of all runners.
    struct Record(Keys, u64, String);

    fn id(number: u64) -> MessageId {
        MessageId { session: Session::new(Uuid::nil()), number }
    }

    fn at(time: Duration) -> Timestamp {
        Timestamp::from_millis(time.as_millis() as u64)
    }

    impl Record {
        fn new() -> Self {
            Self(Keys::default(), 0, "alice".into())
        }

        /// Claims a key with the answers of these clocks. Returns true if the claim wins.
        fn claim(&mut self, key: impl ToString, clocks: &[Duration]) -> bool {
            self.claim_asked_at(self.1, key, clocks)
        }

        fn claim_asked_at(&mut self, asked_at: u64, key: impl ToString, clocks: &[Duration]) -> bool {
            let time = ClaimTime::new(clocks.iter().copied().map(at).collect(), asked_at).unwrap();
            let (key, runner) = (key.to_string().parse().unwrap(), self.2.parse().unwrap());
            self.1 += 1;
            self.0.apply(self.1, id(self.1), Step::TimedClaim { key, runner, at: time.late, time });
            self.0.get(key).is_some_and(|run| run.claim == id(self.1))
        }

        /// Claims a key at level 3, so many minutes from now.
        fn claim_named(&mut self, name: &str, minute: u32) -> bool {
            let name: super::super::RunName = name.parse().unwrap();
            let time = ClaimTime::new(vec![at(NOW + Duration::from_secs(60) * minute)], self.1).unwrap();
            let runner = self.2.parse().unwrap();
            let step = Step::FamilyClaim { key: name.key(), runner, at: time.late, time, family: name.family() };
            self.1 += 1;
            self.0.apply(self.1, id(self.1), step);
            self.0.get(name.key()).is_some_and(|run| run.claim == id(self.1))
        }
    }

    #[test]
    fn a_minutely_job_pushes_out_no_daily_key() {
        let mut record = Record::new();
        assert!((0..40).all(|db| record.claim_named(&format!("backup-db{db}-2026-12-29"), 0)));
        assert!((1..1_400).all(|minute| record.claim_named(&format!("poll-{minute}"), minute)));
        assert!((0..40).all(|db| !record.claim_named(&format!("backup-db{db}-2026-12-29"), 1_400)));
        assert!(!record.claim_named("poll-400", 1_400), "the last thousand stay, as at level 2");
        assert_eq!(record.0.iter().count(), MAX_KEYS + 40);
        assert!(record.claim_named("backup-db0-2026-12-29", 30 * 24 * 60), "the reserve expires too");
    }

    #[test]
    #[ignore = "it is slow; `scripts/check simulation` runs it"]
    fn keys_with_random_ids_fill_the_reserve_but_push_out_no_recurring_job() {
        let mut record = Record::new();
        assert!(record.claim_named("backup-1", 0) && record.claim_named("backup-2", 0));
        let id = |number: u32| format!("{number:b}").replace('0', "a").replace('1', "b");
        assert!((1..1_500).all(|minute| record.claim_named(&id(minute), minute)));
        assert!(!record.claim_named("backup-2", 1_500));
        assert_eq!(record.0.iter().count(), MAX_KEYS + reserve::MAX_RESERVED);
    }

    #[test]
    fn a_key_lives_thirty_days_however_long_the_pause_before_it() {
        let mut record = Record::new();
        assert!(record.claim("first", &[NOW]));
        assert!((0..40).all(|key| record.claim(key, &[NOW + DAY * 92])));
        assert!((0..40).all(|key| !record.claim(key, &[NOW + DAY * 121])));
        assert!(record.claim(0, &[NOW + DAY * 122]));
    }

    #[test]
    fn one_wrong_clock_expires_nothing_whether_two_or_three_answer() {
        for wrong in [NEXT_YEAR, Duration::ZERO] {
            for clocks in [&[NOW, wrong][..], &[NOW, NOW, wrong]] {
                let mut record = Record::new();
                assert!(record.claim("before", &[NOW]) && record.claim("during", clocks));
                for clocks in [clocks, &[NOW + DAY]] {
                    assert!(!record.claim("before", clocks) && !record.claim("during", clocks));
                }
            }
        }
    }

    #[test]
    fn a_full_record_refuses_new_keys_until_its_oldest_is_an_hour_old() {
        let mut record = Record(Keys::default(), 0, "😀".repeat(32));
        assert!((0..MAX_KEYS).all(|key| record.claim(key, &[NOW])));
        let percent = |time| (100.0 * record.0.usage(at(time))) as u64;
        assert_eq!([Duration::ZERO, NOW, NOW + MIN_AGE].map(percent), [0, 100, 0]);
        assert!(!record.claim("late", &[NOW + MIN_AGE / 2]));
        assert!(record.claim("late", &[NOW + MIN_AGE]));
        assert!(!record.claim(1, &[NOW + MIN_AGE]), "only the oldest made room");
    }

    #[test]
    fn claims_win_at_once_when_the_clocks_of_a_full_record_are_corrected() {
        let mut record = Record::new();
        assert!((0..MAX_KEYS).all(|key| record.claim(key, &[NEXT_YEAR])));
        assert!((MAX_KEYS..2 * MAX_KEYS).all(|key| record.claim(key, &[NOW])));
        assert!(!record.claim(0, &[NOW]));
        assert!(record.claim(0, &[NOW + MAX_AGE]), "they expire in 30 days, not in a year");
    }

    #[test]
    fn a_claim_that_lands_months_late_ages_no_newer_key() {
        let mut record = Record::new();
        assert!(record.claim("new", &[NOW + DAY * 60]));
        assert!(record.claim_asked_at(0, "stale", &[NOW]));
        assert!(!record.claim("new", &[NOW + DAY * 61]));
    }

    #[test]
    fn a_full_record_of_level_1_keeps_its_keys_and_takes_new_ones() {
        let (mut runs, mut record) = (Runs::default(), Record::new());
        for number in 0..MAX_KEYS as u64 {
            let (key, runner) = (number.to_string().parse().unwrap(), record.2.parse().unwrap());
            runs.apply(id(number), Step::Claim { key, runner, at: at(NOW + Duration::from_secs(60 * number)) });
        }
        (record.0, record.1) = (Keys::inherit(runs), MAX_KEYS as u64);
        assert!(record.claim("new", &[NEXT_YEAR]));
        assert!((0..MAX_KEYS).all(|key| !record.claim(key, &[NEXT_YEAR])));
        assert!(record.claim("later", &[NEXT_YEAR + MIN_AGE]));
        assert!(!record.claim(2, &[NEXT_YEAR + MIN_AGE]) && record.claim(0, &[NEXT_YEAR + MIN_AGE]));
    }

    #[test]
    fn a_claim_from_level_1_is_not_taken_for_a_run_that_has_begun() {
        let [before, during] = ["before", "during"].map(|key| key.parse().unwrap());
        let claim = |key| Step::Claim { key, runner: "alice".parse().unwrap(), at: at(NOW) };
        let mut runs = Runs::default();
        runs.apply(id(1), claim(before));
        let mut keys = Keys::inherit(runs);
        keys.apply(2, id(2), claim(during));
        assert_eq!([before, during].map(|key| keys.has_begun(key)), [None, Some(false)]);
        keys.apply(3, id(3), Step::Begin { key: during, claim: id(2) });
        assert_eq!(keys.has_begun(during), Some(true));
    }

    #[test]
    #[ignore = "it is slow; `scripts/check simulation` runs it"]
    fn the_record_fits_a_snapshot_however_many_keys_are_reborn() {
        for runner in ["a".into(), "😀".repeat(32)] {
            let mut record = Record(Keys::default(), 0, runner);
            let won = (0..3_000).filter(|key| record.claim(key, &[NEXT_YEAR - Duration::from_secs(*key)])).count();
            record.0.0.values_mut().for_each(|key| key.run.state = RunState::Finished(1));
            assert!((MAX_KEYS..3_000).contains(&won), "{won}");
            assert!(overlay::encode(&record.0).unwrap().len() <= MAX_BYTES);
        }
    }
}
