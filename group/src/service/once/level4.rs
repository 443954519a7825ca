//! Decides who wins the claim of a once-key at level 4 of a group's rules, where no key is forgotten while there is
//! room.
//!
//! A [once-key](super) keeps a job from running twice. Of the hosts that claim it, the first in the log wins, and puts
//! the key on record. The record must fit into a snapshot, so it has two limits:
//!
//! - Only some keys keep their *details*, which say who ran them. The others *shrink* to their hash, their family,
//!   their time and their exit code. A shrunk key still stops every later claim.
//! - Beyond [`MAX_KEYS`], a key is forgotten.
//!
//! Both times the largest family, the keys that differ only in their digits, gives up its oldest. Suppose that `poll-…`
//! runs every minute, and `invoices-…` every month. The record fills within a week, and from then on each new `poll-…`
//! key replaces an old one. The invoices are remembered for centuries.
//!
//! Time matters only in that a key is not forgotten in its first hour, when a slower host's claim of it may still come.
//! As at level 2, a key is *born* at the late time of its claim, and ages by the early time of later ones.
//!
//! All members must compute the same record from the log, so none of these rules can change without a new level
//! (`docs/decisions/044-keys-stay-while-there-is-room.md`).

mod queues;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use history::MessageId;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use self::queues::{Families, Queue, Queues, ShortFamily};
use super::level2::Keys;
use super::name::Family;
use super::{ClaimTime, MIN_AGE, OldRun, Run, RunKey, RunState, Step};
use crate::timestamp::Timestamp;

/// The most keys on record. Without their details they take 264 KiB of a snapshot.
const MAX_KEYS: usize = 10_000;

/// The most keys of one family that may be under an hour old. No single job can thus fill the record with keys that
/// must stay.
const MAX_YOUNG_IN_FAMILY: usize = 2_500;

/// The room for details in a snapshot. It holds those of about 1,400 runs if the runners have short names.
const MAX_DETAIL_BYTES: usize = 76 * 1024;

/// The most bytes of a run's encoded details without its runner's name.
const DETAIL_BYTES: usize = 48;

/// The keys on record, which follow from the log alone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Record {
    /// The keys by their *numbers*, which rise with each claim. Only the order of the numbers has a meaning, so a
    /// snapshot leaves them out. Births never fall in this order.
    keys: BTreeMap<u64, Key>,
    history: History,

    // The rest follows from `keys`, and lets a claim find its way without a pass over them.
    numbers: BTreeMap<RunKey, u64>,
    families: Families,
    /// The keys with details whose runs have ended.
    ended: Queues,
    /// The other keys with details.
    running: BTreeSet<u64>,
    detail_bytes: usize,
}

/// What the record knows about its own past.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct History {
    /// The index in the log of the last claim that has won.
    last_win: u64,
    /// The latest birth of any forgotten key.
    forgotten_through: Option<Second>,
}

/// What the record knows about one key. The order of the fields is part of the format of snapshots.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Key {
    hash: RunKey,
    family: ShortFamily,
    born: Second,
    /// The exit code of a shrunk key. Otherwise the details have it.
    code: Option<u8>,
    details: Option<Box<Details>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Details {
    run: Run,
    /// Whether the winner is known to have learnt of its win. It is `None` for a claim that was confirmed at level 1.
    has_begun: Option<bool>,
    /// True if the family had no other key at the claim. Such keys share their room for details, so that keys with
    /// random ids do not take that of recurring jobs.
    was_single: bool,
}

/// A time in whole seconds since 1970, which takes half the bytes of a [`Timestamp`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
struct Second(u32);

impl Second {
    /// The birth of a key whose age is unknown. It lies in the future, so a later claim gives the key a real one.
    const UNKNOWN: Self = Self(u32::MAX);

    fn of(time: Timestamp) -> Self {
        u32::try_from(time.as_millis() / 1_000).map_or(Self::UNKNOWN, Self)
    }

    fn start(self) -> Timestamp {
        Timestamp::from_millis(u64::from(self.0) * 1_000)
    }
}

impl Key {
    fn new(hash: RunKey, family: Option<Family>, born: Second, run: Run, has_begun: Option<bool>) -> Self {
        let details = Details { run, has_begun, was_single: false };
        Self { hash, family: ShortFamily::of(hash, family), born, code: None, details: Some(Box::new(details)) }
    }

    /// Returns true unless it is surely over an hour old.
    fn is_young(&self, now: Second) -> bool {
        u64::from(now.0.saturating_sub(self.born.0)) <= MIN_AGE.as_secs()
    }
}

impl Details {
    fn bytes(&self) -> usize {
        DETAIL_BYTES + self.run.runner.as_str().len()
    }

    /// Returns the queue in which these details wait to be dropped once the run has ended.
    fn queue(&self, family: ShortFamily) -> Queue {
        if self.was_single { Queue::Singles } else { Queue::Of(family) }
    }
}

impl Record {
    /// Takes over all keys of level 3, at the entry with this index.
    pub(crate) fn inherit(keys: Keys, index: u64) -> Self {
        let mut record = Self { history: History { last_win: index, forgotten_through: None }, ..Self::default() };
        for old in keys.into_oldest_first() {
            record.add(Key::new(old.key, old.family, Second::of(old.born), old.run, old.has_begun));
        }
        record
    }

    /// Applies the confirmed entry with this index and id.
    pub(crate) fn apply(&mut self, index: u64, id: MessageId, step: Step) {
        let (hash, family, runner, since, time) = match step {
            Step::Begin { key, claim } => return self.begin(key, claim),
            Step::End { key, claim, state } => return self.end(key, claim, state),
            // This claim was on its way when the group left level 1.
            Step::Claim { key, runner, at } => (key, None, runner, at, None),
            Step::TimedClaim { key, runner, at, time } => (key, None, runner, at, Some(time)),
            Step::FamilyClaim { key, runner, at, time, family } => (key, Some(family), runner, at, Some(time)),
        };
        let born = time.map_or(Second::UNKNOWN, |time| Second::of(time.late));
        let run = Run { claim: id, runner, since, state: RunState::Running };
        self.claim(index, Key::new(hash, family, born, run, Some(false)), time);
    }

    /// Returns the runs that have their details.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (RunKey, &Run)> {
        let numbers = self.ended.iter().chain(self.running.iter().copied());
        numbers.filter_map(|number| {
            let key = &self.keys[&number];
            Some((key.hash, &key.details.as_ref()?.run))
        })
    }

    /// Returns the run of a key, unless the key has shrunk.
    pub(crate) fn get(&self, hash: RunKey) -> Option<&Run> {
        Some(&self.key(hash)?.details.as_ref()?.run)
    }

    /// Returns what is left of the run of a shrunk key.
    pub(crate) fn get_old(&self, hash: RunKey) -> Option<OldRun> {
        let key = self.key(hash).filter(|key| key.details.is_none())?;
        Some(OldRun { since: key.born.start(), state: key.code.map_or(RunState::Lost, RunState::Finished) })
    }

    /// Returns whether the run of a key is known to have begun, or `None` if it was claimed at level 1.
    pub(crate) fn has_begun(&self, hash: RunKey) -> Option<bool> {
        match self.key(hash) {
            None => Some(false),
            Some(Key { details: Some(details), .. }) => details.has_begun,
            // The claim of a shrunk key cannot be withdrawn, so nobody need wait for that.
            Some(_) => Some(true),
        }
    }

    /// Returns how near the record is to refusing a claim at `now`, where 1 means that it does.
    pub(crate) fn usage(&self, now: Timestamp) -> f64 {
        let now = Second::of(now);
        // Keys that were born later do not count, so that a slow clock raises no false alarm.
        let recent = self.keys.iter().rev().skip_while(|(_, key)| now < key.born);
        let mut young = BTreeMap::<Queue, usize>::new();
        for (_, key) in recent.take_while(|(_, key)| key.is_young(now)) {
            *young.entry(self.families.queue_of(key.family)).or_default() += 1;
        }
        let in_all = young.values().sum::<usize>() as f64 / MAX_KEYS as f64;
        let in_a_family = young.values().copied().max().unwrap_or(0) as f64 / MAX_YOUNG_IN_FAMILY as f64;
        in_all.max(in_a_family)
    }

    /// Returns the time from which no claim of this key can have been forgotten.
    pub(crate) fn horizon(&self, hash: RunKey, family: Option<Family>) -> Timestamp {
        let Some(forgotten) = self.history.forgotten_through else { return Timestamp::default() };
        let of_all = Second(forgotten.0.saturating_add(1));
        // A family loses its keys in order, so it has all of them from its oldest on.
        match self.families.oldest_of(ShortFamily::of(hash, family)) {
            Some(oldest) => of_all.min(self.keys[&oldest].born).start(),
            None => of_all.start(),
        }
    }

    fn key(&self, hash: RunKey) -> Option<&Key> {
        self.numbers.get(&hash).map(|number| &self.keys[number])
    }

    /// Puts a key on record, unless it is taken or there is no room.
    fn claim(&mut self, index: u64, key: Key, time: Option<ClaimTime>) {
        if let Some(time) = time {
            self.correct_births(time);
        }
        if self.numbers.contains_key(&key.hash) || self.is_family_full(key.family, key.born) {
            return;
        }
        if MAX_KEYS <= self.keys.len() {
            let Some(number) = time.and_then(|time| self.next_to_forget(Second::of(time.early))) else { return };
            let forgotten = self.remove(number);
            self.history.forgotten_through = self.history.forgotten_through.max(Some(forgotten.born));
        }
        self.history.last_win = index;
        self.add(key);
    }

    /// Dates back the keys that seem to come from the future. They would otherwise stay young long after a clock has
    /// been corrected.
    fn correct_births(&mut self, time: ClaimTime) {
        // A claim can reach the log months after its clocks were asked. Keys that were claimed meanwhile really are
        // later than its time.
        if time.asked_at < self.history.last_win {
            return;
        }
        let now = Second::of(time.late);
        for key in self.keys.values_mut().rev().take_while(|key| now < key.born) {
            key.born = now;
        }
    }

    /// Returns true if a new key of this family would be one too many under an hour old.
    fn is_family_full(&self, family: ShortFamily, now: Second) -> bool {
        let at_limit = self.families.nth_newest(self.families.queue_for_new(family), MAX_YOUNG_IN_FAMILY);
        at_limit.is_some_and(|number| self.keys[&number].is_young(now))
    }

    /// Returns the oldest key of the largest family that has one over an hour old.
    fn next_to_forget(&self, now: Second) -> Option<u64> {
        self.families.oldest_by_size().find(|number| !self.keys[number].is_young(now))
    }

    /// Adds a key that has its details, and shrinks others to make room for those.
    fn add(&mut self, mut key: Key) {
        if let Some((_, newest)) = self.keys.last_key_value() {
            key.born = key.born.max(newest.born);
        }
        if let Some(details) = &mut key.details {
            details.was_single = self.families.queue_for_new(key.family) == Queue::Singles;
        }
        self.push(key);
        while MAX_DETAIL_BYTES < self.detail_bytes {
            // A run that has not ended shrinks last, because it would be shown as lost until its end.
            let Some(number) = self.ended.oldest_by_size().next().or(self.running.first().copied()) else { break };
            self.shrink(number);
        }
    }

    fn shrink(&mut self, number: u64) {
        if let Some(details) = self.take_details(number)
            && let RunState::Finished(code) = details.run.state
        {
            self.key_mut(number).code = Some(code);
        }
    }

    fn begin(&mut self, hash: RunKey, claim: MessageId) {
        if let Some(number) = self.won_by(hash, claim)
            && let Some(details) = &mut self.key_mut(number).details
        {
            details.has_begun = Some(true);
        }
    }

    /// Ends the run of a claim. Without a state, the claim is withdrawn before its command began, which frees the key.
    fn end(&mut self, hash: RunKey, claim: MessageId, state: Option<RunState>) {
        match (self.won_by(hash, claim), state) {
            (Some(number), None) => {
                self.remove(number);
            }
            (Some(number), Some(state)) => {
                // The details move from the running ones to the ended ones.
                let Some(mut details) = self.take_details(number) else { return };
                details.run.state = state;
                details.has_begun = Some(true);
                self.put_details(number, details);
            }
            // A shrunk key has lost its claim's id. But only a winner has an exit code to report.
            (None, Some(RunState::Finished(code))) => {
                if let Some(&number) = self.numbers.get(&hash)
                    && let key @ Key { details: None, .. } = self.key_mut(number)
                {
                    key.code = Some(code);
                }
            }
            (None, _) => {}
        }
    }

    /// Returns a key's number only if this claim has won it. A loser that withdraws must not free the winner's key.
    fn won_by(&self, hash: RunKey, claim: MessageId) -> Option<u64> {
        if self.get(hash)?.claim == claim { self.numbers.get(&hash).copied() } else { None }
    }

    // The methods below keep the indexes in step with `keys`.

    fn key_mut(&mut self, number: u64) -> &mut Key {
        self.keys.get_mut(&number).expect("the indexes have only numbers of keys")
    }

    fn push(&mut self, mut key: Key) {
        let number = self.keys.last_key_value().map_or(0, |(newest, _)| newest + 1);
        let details = key.details.take();
        self.numbers.insert(key.hash, number);
        self.families.insert(key.family, number);
        self.keys.insert(number, key);
        if let Some(details) = details {
            self.put_details(number, details);
        }
    }

    fn remove(&mut self, number: u64) -> Key {
        self.take_details(number);
        let key = self.keys.remove(&number).expect("the indexes have only numbers of keys");
        self.numbers.remove(&key.hash);
        self.families.remove(key.family, number);
        key
    }

    fn put_details(&mut self, number: u64, details: Box<Details>) {
        self.detail_bytes += details.bytes();
        if details.run.state == RunState::Running {
            self.running.insert(number);
        } else {
            self.ended.insert(details.queue(self.keys[&number].family), number);
        }
        self.key_mut(number).details = Some(details);
    }

    fn take_details(&mut self, number: u64) -> Option<Box<Details>> {
        let details = self.key_mut(number).details.take()?;
        self.detail_bytes -= details.bytes();
        if details.run.state == RunState::Running {
            self.running.remove(&number);
        } else {
            self.ended.remove(details.queue(self.keys[&number].family), number);
        }
        Some(details)
    }
}

impl Serialize for Record {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (self.history, Vec::from_iter(self.keys.values())).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Record {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (history, keys): (History, Vec<Key>) = Deserialize::deserialize(deserializer)?;
        let mut record = Self { history, ..Self::default() };
        for key in keys {
            record.push(key);
        }
        Ok(record)
    }
}
