//! Decides who wins the claim of a once-key from level 2 of a group's rules on, where keys age by the voters' clocks.
//!
//! A [once-key](super) keeps a job from running twice. If hosts a and b both claim the key `backup-2026-12-29`, the
//! first claim in the log wins, and only its host runs the job. The key stays on record for 30 days, or until 1,000
//! later keys push it out. Forgetting it too soon would let the job run twice, so no single clock is trusted with its
//! age.
//!
//! A claimant first asks the voters for the time, and writes an *early* and a *late* one into its claim: both the
//! median, or the middle two answers. A key is *born* at the late time, and expires by the early time of later claims.
//! Suppose that only a and b answer, and that b's clock is a year ahead. The new key is then born next year, and the
//! others age by a's clock. So one wrong clock can only make a key live longer.
//!
//! Nothing else is remembered about time, so nothing stays wrong once the clocks are right. The next claim finds that
//! key born in the future, and it is *reborn* at that claim's late time. The same happens to keys from level 1.
//!
//! At level 3, a key that is pushed out may stay in the [`reserve`], extra room that keeps a frequent job from pushing
//! out the keys of a rare one. It goes by a key's family, a hash of its text without the digits. All members must
//! compute the same record from the log, so none of these rules can change without a new level
//! (`docs/decisions/024-levels.md`).

use std::collections::BTreeMap;
use std::time::Duration;

use history::MessageId;
use serde::{Deserialize, Serialize};

use super::name::Family;
use super::reserve::{self, Kinship};
use super::{ClaimTime, MAX_AGE, MAX_KEYS, MIN_AGE, Run, RunKey, RunState, Runs, Step};
use crate::timestamp::Timestamp;

/// The room for keys in a snapshot, beside the proposals that members vote on. It holds [`MAX_KEYS`] keys with the
/// longest names of runners, and over twice as many with usual ones. That surplus takes new keys while reborn ones look
/// too young to be pushed out.
const MAX_BYTES: usize = 210 * 1024;

/// The most bytes of an encoded key without its runner's name.
const KEY_BYTES: usize = 80;

/// The birth of a key whose age is unknown. It lies in the future, so the next claim with a time gives the key a real
/// one.
const UNBORN: Timestamp = Timestamp::from_millis(u64::MAX);

/// The keys on record, which follow from the log alone.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Keys(BTreeMap<RunKey, Key>);

/// What the record knows about one key.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Key {
    run: Run,
    /// The index of its claim in the log. A key from level 1 has a smaller number that keeps the order.
    index: u64,
    born: Timestamp,
    /// True if `born` is not the time of its claim, so that it may be much older than it seems.
    is_reborn: bool,
    /// Whether the winner is known to have learnt of its win. It is `None` for a claim that was confirmed at level 1,
    /// whose log does not say.
    has_begun: Option<bool>,
    /// Its family, and whether it is in the reserve. This is present if it was claimed by name at level 3. A snapshot
    /// stores it separately, since the bytes of level 2 are fixed.
    #[serde(skip)]
    kinship: Option<Kinship>,
}

/// A key as level 4 takes it over.
pub(super) struct Inherited {
    pub(super) key: RunKey,
    pub(super) run: Run,
    pub(super) born: Timestamp,
    pub(super) has_begun: Option<bool>,
    pub(super) family: Option<Family>,
}

impl Key {
    fn undated(run: Run, index: u64) -> Self {
        Self { run, index, born: UNBORN, is_reborn: true, has_begun: None, kinship: None }
    }

    fn age(&self, now: Timestamp) -> Duration {
        Duration::from_millis(now.as_millis().saturating_sub(self.born.as_millis()))
    }

    /// Returns true if it counts towards the limit of [`MAX_KEYS`] new keys in an hour. A reborn key does not, or
    /// correcting the clocks could block all claims for an hour. Nor does a key in the reserve, which has a limit of
    /// its own.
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
    /// Takes over the keys of level 1. Their ages there may be far too great, so they all begin to age anew.
    pub(crate) fn inherit(runs: Runs) -> Self {
        Self(runs.into_oldest_first().zip(0..).map(|((key, run), index)| (key, Key::undated(run, index))).collect())
    }

    /// Applies the confirmed entry with this index and id.
    pub(crate) fn apply(&mut self, index: u64, id: MessageId, step: Step) {
        let run = |runner, since| Run { claim: id, runner, since, state: RunState::Running };
        match step {
            // This claim was on its way when the level rose. Its member learns of the level first, and so will send a
            // `Begin`. Until then it may still withdraw, so the run must not count as begun.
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
            Step::End { key, claim, state } => {
                let Some(held) = self.held_by(key, claim) else { return };
                if let Some(state) = state {
                    held.run.state = state;
                    held.has_begun = Some(true);
                } else {
                    // The claim is withdrawn before its command began, so the key is free again.
                    self.0.remove(&key);
                }
            }
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (RunKey, &Run)> {
        self.0.iter().map(|(name, key)| (*name, &key.run))
    }

    /// Returns the keys in the order of their claims.
    pub(super) fn into_oldest_first(self) -> impl Iterator<Item = Inherited> {
        let mut keys = Vec::from_iter(self.0);
        keys.sort_by_key(|(_, key)| key.index);
        keys.into_iter().map(|(key, Key { run, born, has_begun, kinship, .. })| Inherited {
            key,
            run,
            born,
            has_begun,
            family: kinship.map(|kinship| kinship.family),
        })
    }

    /// Returns what a snapshot at level 3 adds to each key.
    pub(crate) fn kinships(&self) -> Vec<Option<Kinship>> {
        self.0.values().map(|key| key.kinship).collect()
    }

    /// Restores what [`kinships`](Self::kinships) returned. Both go by the order of the keys.
    pub(crate) fn with_kinships(mut self, kinships: Vec<Option<Kinship>>) -> Self {
        self.0.values_mut().zip(kinships).for_each(|(key, kinship)| key.kinship = kinship);
        self
    }

    pub(crate) fn get(&self, key: RunKey) -> Option<&Run> {
        self.0.get(&key).map(|key| &key.run)
    }

    /// Returns whether the run of a key is known to have begun, or `None` if it was claimed at level 1.
    pub(crate) fn has_begun(&self, key: RunKey) -> Option<bool> {
        self.0.get(&key).map_or(Some(false), |key| key.has_begun)
    }

    /// Returns the part of the hourly limit that the hour before `now` has used. Keys that were born later do not
    /// count, so that a slow clock raises no false alarm.
    pub(crate) fn usage(&self, now: Timestamp) -> f64 {
        self.0.values().filter(|key| key.born <= now && key.is_young(now)).count() as f64 / MAX_KEYS as f64
    }

    /// Puts a run on record, unless its key is taken or there is no room.
    fn claim(&mut self, key: RunKey, run: Run, index: u64, time: ClaimTime, kinship: Option<Kinship>) {
        self.pass_time(time);
        if self.0.contains_key(&key) {
            return;
        }
        self.make_room(time.early);
        // If the last hour alone has filled the record, the claim is refused rather than a young key forgotten.
        let young = self.0.values().filter(|key| key.is_young(time.late)).count();
        if young < MAX_KEYS {
            self.insert(key, Key { run, index, born: time.late, is_reborn: false, has_begun: Some(false), kinship });
        }
    }

    /// Dates the keys that seem to come from the future, and forgets the expired ones.
    fn pass_time(&mut self, time: ClaimTime) {
        for key in self.0.values_mut() {
            // A claim can reach the log months after its clocks were asked, which was at the index `asked_at`. The keys
            // that were claimed meanwhile really are later than its time, and dating them back would make them expire
            // too soon.
            if time.late < key.born && key.index <= time.asked_at {
                key.born = time.late;
                key.is_reborn = true;
            }
        }
        self.0.retain(|_, key| key.age(time.early) < MAX_AGE);
    }

    /// Pushes out the oldest keys until another fits within [`MAX_KEYS`]. It stops at one that may be under an hour
    /// old, because a late claim of that key could still come, and would run its job again.
    fn make_room(&mut self, early: Timestamp) {
        while self.unreserved().count() >= MAX_KEYS {
            match self.unreserved().min_by_key(|(_, key)| key.index) {
                Some((&oldest, key)) if MIN_AGE <= key.age(early) => self.retire(oldest),
                _ => break,
            }
        }
    }

    /// Moves a key to the reserve, and forgets those that must then leave it. A key without a family is just forgotten.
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

    /// Adds a key unless it is taken, or the record would no longer fit into a snapshot.
    fn insert(&mut self, name: RunKey, key: Key) {
        // The reserve does not count here. It is bounded by its number of keys, and has its own room in a snapshot.
        let used: usize = self.unreserved().map(|(_, key)| key.bytes()).sum();
        if used + key.bytes() <= MAX_BYTES {
            self.0.entry(name).or_insert(key);
        }
    }

    /// Returns a key only if this claim has won it. A loser that withdraws its claim must not free the winner's key.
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
