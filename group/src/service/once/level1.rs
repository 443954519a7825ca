//! The keys on record at level 1, whose rules and bytes are those of version 0.1.1.
//!
//! Its clock advances by at most a day for each claim and never goes back, so it leaves real time after a quiet month or
//! under one wrong clock. Level 2 replaces it.

use std::collections::BTreeMap;
use std::time::Duration;

use history::MessageId;
use serde::{Deserialize, Serialize};

use super::{MAX_AGE, MAX_KEYS, MIN_AGE, Run, RunKey, RunState, Step};
use crate::timestamp::Timestamp;

/// The most that one claim advances the time.
const MAX_STEP: Duration = Duration::from_secs(24 * 60 * 60);

/// The keys on record, which follow from the log alone.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Runs {
    /// Each run with the group's time at its claim, in milliseconds since the first claim.
    runs: BTreeMap<RunKey, (u64, Run)>,
    /// The group's time, and the wall clock that it was last read from.
    clock: Option<(u64, Timestamp)>,
}

impl Runs {
    pub(crate) fn apply(&mut self, id: MessageId, step: Step) {
        match step {
            Step::Claim { key, runner, at } => {
                let now = self.advance(at);
                let age = |since: u64| Duration::from_millis(now - since);
                self.runs.retain(|_, (since, _)| age(*since) < MAX_AGE);
                if self.runs.contains_key(&key) {
                    return;
                }
                if self.runs.len() >= MAX_KEYS {
                    let oldest = self.runs.iter().map(|(key, (since, _))| (*since, *key)).min();
                    let Some((_, oldest)) = oldest.filter(|(since, _)| MIN_AGE <= age(*since)) else { return };
                    self.runs.remove(&oldest);
                }
                self.runs.insert(key, (now, Run { claim: id, runner, since: at, state: RunState::Running }));
            }
            Step::End { key, claim, state } => match (self.runs.get_mut(&key), state) {
                (Some((_, run)), Some(state)) if run.claim == claim => run.state = state,
                (Some((_, run)), None) if run.claim == claim => _ = self.runs.remove(&key),
                _ => {}
            },
            Step::TimedClaim { .. } | Step::Begin { .. } | Step::FamilyClaim { .. } => {}
        }
    }

    /// Returns the keys in the order of their claims.
    pub(super) fn into_oldest_first(self) -> impl Iterator<Item = (RunKey, Run)> {
        let mut runs = Vec::from_iter(self.runs);
        runs.sort_by_key(|(_, (since, _))| *since);
        runs.into_iter().map(|(key, (_, run))| (key, run))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (RunKey, &Run)> {
        self.runs.iter().map(|(key, (_, run))| (*key, run))
    }

    pub(crate) fn get(&self, key: RunKey) -> Option<&Run> {
        self.runs.get(&key).map(|(_, run)| run)
    }

    /// Returns the part of the record that is too young to make room for a claim made at `wall`.
    pub(crate) fn usage(&self, wall: Timestamp) -> f64 {
        let (now, _) = self.clock_at(wall);
        let young = self.runs.values().filter(|(since, _)| Duration::from_millis(now.saturating_sub(*since)) < MIN_AGE);
        young.count() as f64 / MAX_KEYS as f64
    }

    /// Returns the group's time after a claim made at `wall`. It never goes back.
    fn advance(&mut self, wall: Timestamp) -> u64 {
        let clock = self.clock_at(wall);
        self.clock = Some(clock);
        clock.0
    }

    fn clock_at(&self, wall: Timestamp) -> (u64, Timestamp) {
        let (time, last) = self.clock.unwrap_or((0, wall));
        let step = wall.as_millis().saturating_sub(last.as_millis()).min(MAX_STEP.as_millis() as u64);
        (time + step, Timestamp::from_millis(last.as_millis() + step))
    }
}

#[cfg(test)]
mod tests {
    use history::Session;
    use uuid::Uuid;

    use super::*;

    /// Claims a key at a time, and returns true if the claim won.
    fn claim(runs: &mut Runs, key: &str, number: u64, at: Duration) -> bool {
        let (key, id) = (key.parse().unwrap(), MessageId { session: Session::new(Uuid::nil()), number });
        let at = Timestamp::from_millis(at.as_millis() as u64);
        runs.apply(id, Step::Claim { key, runner: "😀".repeat(32).parse().unwrap(), at });
        runs.get(key).is_some_and(|run| run.claim == id)
    }

    #[test]
    fn a_full_record_refuses_new_keys_until_its_oldest_is_an_hour_old() {
        let mut runs = Runs::default();
        assert!((0..MAX_KEYS as u64).all(|n| claim(&mut runs, &n.to_string(), n, Duration::from_millis(n))));
        assert!(overlay::encode(&runs).unwrap().len() < 210 * 1024, "it fits a snapshot beside the proposals");
        let percent = |at: Duration| (100.0 * runs.usage(Timestamp::from_millis(at.as_millis() as u64))) as u64;
        assert_eq!([MIN_AGE / 2, MIN_AGE * 2].map(percent), [100, 0]);
        assert!(!claim(&mut runs, "late", 2000, MIN_AGE / 2));
        assert!(claim(&mut runs, "late", 2001, MIN_AGE));
        assert!(!claim(&mut runs, "1", 2002, MIN_AGE), "only the oldest made room");
    }

    #[test]
    fn keys_expire_with_time_but_not_through_one_wrong_clock() {
        let mut runs = Runs::default();
        assert!(claim(&mut runs, "backup", 0, Duration::ZERO));
        assert!(!claim(&mut runs, "backup", 1, MAX_AGE * 100));
        assert!((2..30).all(|day| !claim(&mut runs, "backup", day.into(), MAX_STEP * day)));
        assert!(claim(&mut runs, "backup", 30, MAX_AGE));
    }
}
