//! Decides who wins the claim of a once-key at level 1, the first version of a group's rules.
//!
//! A [once-key](super) keeps a job from running twice. If hosts a and b both claim the key `backup-2026-12-29`, the
//! first claim in the log wins, and only its host runs the job. The key stays on record for 30 days, or until it has to
//! make room. All members must forget it at the same entry, so they cannot use their own clocks. They use the *group's
//! time*, which follows the times written in the claims.
//!
//! That time advances by at most a day for each claim, so that one claimant whose clock is a year ahead does not expire
//! all keys at once. It never goes back. It therefore drifts from the real time after a quiet month, or under a clock
//! that stays wrong. Level 2 corrects that. These rules and their bytes must stay those of version 0.1.1, or the
//! members of a mixed group would disagree about who has a key.

use std::collections::BTreeMap;
use std::time::Duration;

use history::MessageId;
use serde::{Deserialize, Serialize};

use super::{MAX_AGE, MAX_KEYS, MIN_AGE, Run, RunKey, RunState, Step};
use crate::timestamp::Timestamp;

/// The most that one claim advances the group's time.
const MAX_STEP: Duration = Duration::from_secs(24 * 60 * 60);

/// The keys on record, which follow from the log alone.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Runs {
    /// Each run with the group's time at its claim, in milliseconds since the first claim.
    runs: BTreeMap<RunKey, (u64, Run)>,
    /// The group's time, and the wall-clock time that it stands for. It is `None` before the first claim.
    clock: Option<(u64, Timestamp)>,
}

impl Runs {
    /// Applies the confirmed entry with this id.
    pub(crate) fn apply(&mut self, id: MessageId, step: Step) {
        match step {
            Step::Claim { key, runner, at } => {
                self.claim(key, Run { claim: id, runner, since: at, state: RunState::Running })
            }
            Step::End { key, claim, state } => {
                // Only the winner may end the run. A loser that withdraws its claim must not free the winner's key.
                let Some((_, run)) = self.runs.get_mut(&key).filter(|(_, run)| run.claim == claim) else { return };
                match state {
                    Some(state) => run.state = state,
                    // An end without a state withdraws the claim before its command began, so the key is free again.
                    None => _ = self.runs.remove(&key),
                }
            }
            // These steps raise the level, so the caller gives them to the record of level 2.
            Step::TimedClaim { .. } | Step::Begin { .. } | Step::FamilyClaim { .. } => {}
        }
    }

    /// Puts a run on record, unless its key is taken or there is no room.
    fn claim(&mut self, key: RunKey, run: Run) {
        let (now, wall) = self.clock_at(run.since);
        // Every claim moves the time and expires old keys, even one that loses.
        self.clock = Some((now, wall));
        let age = |since: u64| Duration::from_millis(now - since);
        self.runs.retain(|_, (since, _)| age(*since) < MAX_AGE);
        if self.runs.contains_key(&key) {
            return;
        }
        if self.runs.len() >= MAX_KEYS {
            let Some((since, oldest)) = self.runs.iter().map(|(key, (since, _))| (*since, *key)).min() else { return };
            // A late claim of a young key may still come, and would run its job again. So the new key is refused
            // instead.
            if age(since) < MIN_AGE {
                return;
            }
            self.runs.remove(&oldest);
        }
        self.runs.insert(key, (now, run));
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

    /// Returns the part of the record that is too young to make room for a claim made at `wall`. At 1, new keys are
    /// refused.
    pub(crate) fn usage(&self, wall: Timestamp) -> f64 {
        let (now, _) = self.clock_at(wall);
        let young = self.runs.values().filter(|(since, _)| Duration::from_millis(now.saturating_sub(*since)) < MIN_AGE);
        young.count() as f64 / MAX_KEYS as f64
    }

    /// Returns the value of `clock` after a claim made at `wall`.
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
