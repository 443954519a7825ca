//! The once-keys that a group remembers, under the rules of whichever level it has reached.
//!
//! A stored log is replayed through the rules of each level in turn, and each record takes over the keys of the one
//! before. The rest of the group asks this type, and need not know the level.

use std::time::Duration;

use history::MessageId;

use super::name::RunName;
use super::{Keys, MAX_AGE, MAX_KEYS, MIN_AGE, OldRun, Run, RunKey, Runs, Step, level4};
use crate::service::Level;
use crate::timestamp::Timestamp;

/// The keys on record.
#[derive(Clone, Debug)]
pub(crate) enum OnceKeys {
    Level1(Runs),
    /// This also serves level 3, whose rules apply to the claims that name a family.
    Level2(Keys),
    Level4(level4::Record),
}

impl Default for OnceKeys {
    fn default() -> Self {
        Self::Level1(Runs::default())
    }
}

impl OnceKeys {
    /// Moves to the rules of a level by the entry at an index, unless they apply already.
    pub(crate) fn raise(&mut self, level: Level, index: u64) {
        if let Self::Level1(runs) = self
            && Level::TWO <= level
        {
            *self = Self::Level2(Keys::inherit(std::mem::take(runs)));
        }
        if let Self::Level2(keys) = self
            && Level::FOUR <= level
        {
            *self = Self::Level4(level4::Record::inherit(std::mem::take(keys), index));
        }
    }

    /// Applies the confirmed entry with this index and id.
    pub(crate) fn apply(&mut self, index: u64, id: MessageId, step: Step) {
        match self {
            Self::Level1(runs) => runs.apply(id, step),
            Self::Level2(keys) => keys.apply(index, id, step),
            Self::Level4(record) => record.apply(index, id, step),
        }
    }

    /// Returns the runs whose keys have not shrunk.
    pub(crate) fn iter(&self) -> Box<dyn Iterator<Item = (RunKey, &Run)> + '_> {
        match self {
            Self::Level1(runs) => Box::new(runs.iter()),
            Self::Level2(keys) => Box::new(keys.iter()),
            Self::Level4(record) => Box::new(record.iter()),
        }
    }

    /// Returns the run of a key, unless the key has shrunk.
    pub(crate) fn get(&self, key: RunKey) -> Option<&Run> {
        match self {
            Self::Level1(runs) => runs.get(key),
            Self::Level2(keys) => keys.get(key),
            Self::Level4(record) => record.get(key),
        }
    }

    /// Returns what is left of the run of a shrunk key.
    pub(crate) fn get_old(&self, key: RunKey) -> Option<OldRun> {
        if let Self::Level4(record) = self { record.get_old(key) } else { None }
    }

    /// Returns true if the run of a key is known to have begun, or `None` if it was claimed at level 1.
    pub(crate) fn has_begun(&self, key: RunKey) -> Option<bool> {
        match self {
            Self::Level1(_) => None,
            Self::Level2(keys) => keys.has_begun(key),
            Self::Level4(record) => record.has_begun(key),
        }
    }

    /// Returns how near the record is to refusing a claim at `now`, where 1 means that it does.
    pub(crate) fn usage(&self, now: Timestamp) -> f64 {
        match self {
            Self::Level1(runs) => runs.usage(now),
            Self::Level2(keys) => keys.usage(now),
            Self::Level4(record) => record.usage(now),
        }
    }

    /// Returns how far back the record is complete.
    pub(crate) fn horizon(&self, now: Timestamp) -> Horizon<'_> {
        Horizon(match self {
            Self::Level4(record) => Reach::ByFamily(record),
            _ => Reach::Common(common_horizon(self.iter().map(|(_, run)| run.since).collect(), now)),
        })
    }
}

/// Tells for each key from which time on a run of it would still be on record. A key from before then that looks free
/// may in fact have run.
#[derive(Debug)]
pub struct Horizon<'a>(Reach<'a>);

#[derive(Debug)]
enum Reach<'a> {
    Common(Timestamp),
    ByFamily(&'a level4::Record),
}

impl Horizon<'_> {
    /// Returns that time for a key, and for its text if it is claimed by that.
    pub fn of(&self, key: RunKey, name: Option<&RunName>) -> Timestamp {
        match self.0 {
            Reach::Common(time) => time,
            Reach::ByFamily(record) => record.horizon(key, name.map(RunName::family)),
        }
    }
}

/// Returns the time from which no key can have been forgotten below level 4, given the times of the claims on record.
fn common_horizon(mut claimed: Vec<Timestamp>, now: Timestamp) -> Timestamp {
    // A record that has pushed out keys may not look full, because withdrawn claims have left it since.
    const SURELY_KEPT: usize = MAX_KEYS * 9 / 10;
    let ago = |age: Duration| Timestamp::from_millis(now.as_millis().saturating_sub(age.as_millis() as u64));
    claimed.sort_unstable();
    // The oldest keys are pushed out first. If there are too few keys for that, the default leaves only `MAX_AGE`.
    let oldest_kept = claimed.into_iter().nth_back(SURELY_KEPT).unwrap_or_default();
    // However full the record is, a key stays for `MIN_AGE`. However empty it is, none stays beyond `MAX_AGE`.
    oldest_kept.clamp(ago(MAX_AGE), ago(MIN_AGE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_horizon_lies_between_an_hour_and_thirty_days_ago() {
        let seconds_ago = |seconds: u64| Timestamp::from_millis((10_000_000 - seconds) * 1_000);
        for (keys, interval, expected) in [(10, 60, MAX_AGE.as_secs()), (1_000, 60, 900 * 60), (1_000, 1, 3_600)] {
            let claimed = (0..keys).map(|nth| seconds_ago(nth * interval)).collect();
            assert_eq!(common_horizon(claimed, seconds_ago(0)), seconds_ago(expected));
        }
    }
}
