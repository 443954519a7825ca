//! What a group with fixed voters promises to services.
//!
//! After a takeover or a restore, the old history may go on beside the new one. Each has its own job and its own quorum,
//! but the tokens of the new one must exceed all that were issued before it began.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::Instant;

use group::Lease;
use history::{Ballot, Entry, HistoryId, Index, Lineage, Log, MessageId};
use overlay::PeerId;

use super::floor::Floor;
use super::{History, Verdict};

/// What has happened in such a group.
#[derive(Debug, Default)]
pub struct Services {
    foundation: Option<HistoryId<PeerId>>,
    /// The latest job of each history. A new history starts with the greatest token of all.
    latest_jobs: BTreeMap<History, Job>,
    /// The confirmed entries of the application, by index and history.
    entries: BTreeMap<(u64, Option<HistoryId<PeerId>>), MessageId>,
    /// The last fold of those entries, with its index and history, so that the next check goes on from there.
    last_fold: Cell<(u64, Option<HistoryId<PeerId>>, u64)>,
    floors: BTreeMap<History, Floor>,
    /// The history of each member's accepted log, and the greatest length that the log has had there.
    accepted: BTreeMap<PeerId, (History, u64)>,
    /// The numbers of voters that somebody has asked for.
    requested: BTreeSet<usize>,
    /// The least index that each open read must get, by the history that answers it.
    reads: BTreeMap<u64, BTreeMap<History, u64>>,
    /// The number of jobs that have begun.
    pub jobs: u64,
    /// The number of times that a member took another's state.
    pub transfers: u64,
    /// The number of times that a member has saved its state.
    pub saves: u64,
    /// The number of times that a disk deleted a prefix of its log.
    pub trims: u64,
}

#[derive(Clone, Copy, Debug)]
struct Job {
    token: Ballot<PeerId>,
    /// The time until which it may run, or `None` if it runs in another history that may still have a quorum.
    until: Option<Instant>,
    /// True if it has failed, so that it may start again under the same lease.
    may_restart: bool,
}

/// Returns the state after one more entry.
pub fn fold(state: u64, index: u64, id: MessageId) -> u64 {
    let mut hasher = DefaultHasher::new();
    (state, index, id).hash(&mut hasher);
    hasher.finish()
}

impl Services {
    /// Single foundation: the list founds no second history.
    ///
    /// # Errors
    ///
    /// This foundation is not the first.
    pub fn note_history(&mut self, history_id: HistoryId<PeerId>) -> Verdict {
        if history_id.number == 0 && *self.foundation.get_or_insert(history_id) != history_id {
            return Err(format!("single foundation: {history_id:?} is a second history"));
        }
        Ok(())
    }

    /// Notes that a history has begun.
    pub fn note_begun(&mut self, history: History) {
        if let Some((before, job)) = self.latest_jobs.iter().max_by_key(|(_, job)| job.token) {
            let until = job.until.filter(|_| self.floors.get(before).is_some_and(Floor::is_lost));
            self.latest_jobs.insert(history, Job { token: job.token, until, may_restart: false });
        }
    }

    /// Notes the history and the length of a member's accepted log.
    pub fn note_accepted(&mut self, id: PeerId, history: History, len: u64) {
        let (before, longest) = self.accepted.entry(id).or_default();
        if *before != history {
            self.floors.entry(*before).or_default().note_dropped(id, std::mem::take(longest));
            *before = history;
        }
        *longest = len.max(*longest);
    }

    /// Notes the last entry that a member has confirmed, and the number of `voters` after it.
    pub fn note_confirmed(&mut self, history: History, index: u64, entry: Arc<Entry<PeerId>>, voters: usize) {
        self.floors.entry(history).or_default().note_confirmed(index, entry, voters);
    }

    /// Notes that a majority of the disks is lost, so the fixed quorum says nothing about entries until a takeover.
    pub fn note_disaster(&mut self) {
        self.floors.values_mut().for_each(Floor::note_disaster);
    }

    /// Notes that a disk with a log of this length has lost its latest commits.
    pub fn note_reverted(&mut self, id: PeerId, len: u64) {
        let (history, _) = self.accepted.get(&id).copied().unwrap_or_default();
        self.floors.entry(history).or_default().note_dropped(id, len);
    }

    /// Returns the index of the last entry that any member has confirmed in a history, and that entry.
    pub fn latest(&self, history: History) -> Option<(u64, &Entry<PeerId>)> {
        self.floors.get(&history)?.latest()
    }

    /// Returns the number of voters in the newest history.
    pub fn voters(&self) -> Option<usize> {
        self.floors.values().rev().find_map(|floor| floor.voters)
    }

    /// Notes that somebody asks for this number of voters.
    pub fn note_requested(&mut self, voters: usize) {
        self.requested.insert(voters);
    }

    /// Fixed quorum: the number of `voters` is that of the `founders` or was asked for, and the `disks` that give the latest
    /// state are a majority of those that confirmed it.
    ///
    /// # Errors
    ///
    /// Either is not so.
    pub fn check_floor(&self, history: History, founders: usize, voters: usize, disks: Option<usize>) -> Verdict {
        if voters != founders && !self.requested.contains(&voters) {
            return Err(format!("fixed quorum: there are {voters} voters, which nobody asked for"));
        }
        self.floors.get(&history).zip(disks).map_or(Ok(()), |(floor, disks)| floor.check(disks))
    }

    /// Exclusive job and growing tokens: a job begins after the last has ended, and has a greater token.
    ///
    /// # Errors
    ///
    /// It does not.
    pub fn note_job(&mut self, history: History, token: Ballot<PeerId>, until: Instant, now: Instant) -> Verdict {
        self.jobs += 1;
        match self.latest_jobs.insert(history, Job { token, until: Some(until), may_restart: false }) {
            Some(Job { until: Some(ends), .. }) if now < ends => {
                Err(format!("exclusive job: a job begins {:?} before the last ends", ends - now))
            }
            Some(Job { token: earlier, may_restart, .. }) if token < earlier || token == earlier && !may_restart => {
                Err(format!("growing tokens: the token {token:?} follows {earlier:?}"))
            }
            _ => Ok(()),
        }
    }

    /// Guarded job: after each step, the job runs exactly while the lease is held, and knows when that ends.
    ///
    /// # Errors
    ///
    /// It does not.
    pub fn check_guard(job: Option<(Ballot<PeerId>, Instant)>, lease: Option<Lease>) -> Verdict {
        if job != lease.map(|lease| (lease.ballot, lease.until)) {
            return Err(format!("guarded job: the job has {job:?}, and the lease is {lease:?}"));
        }
        Ok(())
    }

    /// Notes that a linearizable read begins.
    pub fn note_read(&mut self, request: u64) {
        let least = self.floors.iter().filter_map(|(history, floor)| Some((*history, floor.latest()?.0)));
        self.reads.insert(request, least.collect());
    }

    /// Linearizable reads: a read waits for every entry that was confirmed anywhere when it began.
    ///
    /// # Errors
    ///
    /// Its index is less, within the same history.
    pub fn check_read(&mut self, request: u64, history: Option<HistoryId<PeerId>>, index: u64) -> Verdict {
        match self.reads.remove(&request).and_then(|mut least| least.remove(&history)) {
            Some(least) if index < least => {
                Err(format!("linearizable reads: a read gets #{index}, and #{least} was confirmed before it began"))
            }
            _ => Ok(()),
        }
    }

    /// Notes that a job may run longer, or has ended earlier.
    pub fn note_end(&mut self, token: Ballot<PeerId>, until: Instant) {
        self.jobs_with(token).for_each(|job| job.until = Some(until));
    }

    /// Notes that a job has ended by itself.
    pub fn note_failure(&mut self, token: Ballot<PeerId>, now: Instant) {
        for job in self.jobs_with(token) {
            job.until = job.until.min(Some(now));
            job.may_restart = true;
        }
    }

    fn jobs_with(&mut self, token: Ballot<PeerId>) -> impl Iterator<Item = &mut Job> {
        self.latest_jobs.values_mut().filter(move |job| job.token == token && job.until.is_some())
    }

    /// Notes an entry that some member has reported as confirmed.
    pub fn note_entry(&mut self, lineage: &Lineage<PeerId>, index: u64, id: MessageId) {
        let is_new = self.entries.insert((index, lineage.at(index)), id) != Some(id);
        if is_new && index <= self.last_fold.get().0 {
            self.last_fold.take();
        }
    }

    /// Notes the entries that a sole voter confirms as it starts, for which it has no events.
    pub fn note_restored(&mut self, log: &Log<PeerId>) {
        let Some(floor) = self.floors.get(&log.history_id()).filter(|floor| floor.voters == Some(1)) else { return };
        for index in (floor.index + 1..=log.decided()).filter_map(Index::new) {
            if let Some(Entry::Record(record)) = log.get(index).as_deref()
                && group::own_entry(index, record).is_some()
            {
                self.note_entry(log.lineage(), index.number(), record.id);
            }
        }
    }

    /// State equivalence: the state at an index is the fold of all entries of its history up to it.
    ///
    /// # Errors
    ///
    /// It is not.
    pub fn check_state(&self, lineage: &Lineage<PeerId>, index: u64, state: u64) -> Verdict {
        let (at, history_id, folded) = self.last_fold.get();
        let (at, folded) = if at <= index && lineage.at(at) == history_id { (at, folded) } else { (0, 0) };
        let entries = self.entries.range((at + 1, None)..(index + 1, None));
        let entries = entries.filter(|((at, history_id), _)| lineage.at(*at) == *history_id);
        let folded = entries.fold(folded, |state, ((at, _), id)| fold(state, *at, *id));
        self.last_fold.set((index, lineage.at(index), folded));
        if folded != state {
            return Err(format!("state equivalence: the state at #{index} is not the fold of the log"));
        }
        Ok(())
    }

    /// Safe trimming: a disk deletes only entries that its saved state covers.
    ///
    /// # Errors
    ///
    /// It has deleted more.
    pub fn note_trim(&mut self, deleted: u64, saved: u64) -> Verdict {
        self.trims += 1;
        if saved < deleted {
            return Err(format!(
                "safe trimming: the log is deleted up to #{deleted}, and the state is saved up to #{saved}"
            ));
        }
        Ok(())
    }
}
