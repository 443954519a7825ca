//! Jobs that run at most once: the first claim of a key in the log names its runner.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;

use bytes::Bytes;
use history::MessageId;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use thiserror::Error;

use crate::name::Name;
use crate::timestamp::Timestamp;

/// The beginning of a [`Step`] in the history: variant 5 of [`Body`](crate::body::Body), in groups with fixed voters only.
const IN_HISTORY: [u8; 4] = [0, 0, 0, 5];

/// The longest key, in bytes.
const MAX_KEY_BYTES: usize = 256;

/// The most keys on record. They must fit a snapshot beside the proposals.
const MAX_KEYS: usize = 1_000;

/// The age at which a key is forgotten.
const MAX_AGE: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// The age below which a key does not make room for another: a late claim of it may still come.
const MIN_AGE: Duration = Duration::from_secs(60 * 60);

/// The most that one claim advances the time, so that a single wrong clock expires no keys.
const MAX_STEP: Duration = Duration::from_secs(24 * 60 * 60);

/// The name of a job that runs once. Only its hash is stored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct RunKey([u8; 16]);

/// A text that cannot be a [`RunKey`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[error("a key has 1 to {MAX_KEY_BYTES} bytes")]
#[non_exhaustive]
pub struct RunKeyError;

impl FromStr for RunKey {
    type Err = RunKeyError;

    fn from_str(text: &str) -> Result<Self, RunKeyError> {
        let hash = (1..=MAX_KEY_BYTES).contains(&text.len()).then(|| Sha256::digest(text)).ok_or(RunKeyError)?;
        Ok(Self(*hash.first_chunk().expect("a hash has 32 bytes")))
    }
}

/// The one run of a key.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Run {
    /// The claim that won.
    pub claim: MessageId,
    /// The member that made it.
    pub runner: Name,
    /// The time of the claim, by that member's clock.
    pub since: Timestamp,
    /// What has become of it.
    pub state: RunState,
}

/// What has become of a [`Run`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum RunState {
    /// It has not ended.
    Running,
    /// It has ended with this exit code.
    Finished(u8),
    /// Its runner vanished without reporting an end.
    Lost,
}

/// An entry of the log about a key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    Claim {
        key: RunKey,
        runner: Name,
        at: Timestamp,
    },
    /// The end of a claim's run. Without a state the run never began, and the key is free again.
    End {
        key: RunKey,
        claim: MessageId,
        state: Option<RunState>,
    },
}

impl Step {
    pub(crate) fn is_step(body: &[u8]) -> bool {
        body.starts_with(&IN_HISTORY)
    }

    pub(crate) fn read(body: &[u8]) -> Option<Self> {
        overlay::decode(body.strip_prefix(&IN_HISTORY)?).ok()
    }

    pub(crate) fn to_body(&self) -> Bytes {
        overlay::encode(&(IN_HISTORY, self)).expect("a key and a name fit a message").into()
    }
}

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
        }
    }

    pub(crate) fn get(&self, key: RunKey) -> Option<&Run> {
        self.runs.get(&key).map(|(_, run)| run)
    }

    /// Returns the group's time after a claim made at `wall`. It never goes back.
    fn advance(&mut self, wall: Timestamp) -> u64 {
        let (time, last) = self.clock.unwrap_or((0, wall));
        let step = wall.as_millis().saturating_sub(last.as_millis()).min(MAX_STEP.as_millis() as u64);
        self.clock = Some((time + step, Timestamp::from_millis(last.as_millis() + step)));
        time + step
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
