//! What a group with fixed voters promises to services.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::Instant;

use group::Lease;
use history::{Ballot, Entry, Index, Lineage, Log, MessageId, Regime};
use overlay::PeerId;

use super::Verdict;

/// What has happened in such a group.
#[derive(Debug, Default)]
pub struct Services {
    foundation: Option<Regime<PeerId>>,
    /// The token of the latest job, and the time until which it may run.
    job: Option<(Ballot<PeerId>, Instant)>,
    /// True if that job has failed, so that it may start again under the same lease.
    may_restart: bool,
    /// The confirmed entries of the application, by index and history.
    entries: BTreeMap<(u64, Option<Regime<PeerId>>), MessageId>,
    /// The last fold of those entries, with its index and history, so that the next check goes on from there.
    last_fold: Cell<(u64, Option<Regime<PeerId>>, u64)>,
    /// The history and the index of the last entry that any member has confirmed.
    frontier: Option<(Regime<PeerId>, u64)>,
    /// That entry, unless its history has lost a majority of the disks.
    latest: Option<Arc<Entry<PeerId>>>,
    /// The number of voters that confirmed it.
    deciders: usize,
    /// The last index that each reverted disk had stored. Its votes up to there may still be on their way.
    reverted: BTreeMap<PeerId, u64>,
    /// The number of voters after it.
    voters: Option<usize>,
    /// The numbers of voters that somebody has asked for.
    requested: BTreeSet<usize>,
    /// The least index that each open read must get, with its history.
    reads: BTreeMap<u64, (Regime<PeerId>, u64)>,
    /// The number of jobs that have begun.
    pub jobs: u64,
    /// The number of times that a member took another's state.
    pub transfers: u64,
    /// The number of times that a member has saved its state.
    pub saves: u64,
    /// The number of times that a disk deleted a prefix of its log.
    pub trims: u64,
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
    pub fn note_history(&mut self, regime: Regime<PeerId>) -> Verdict {
        if regime.number == 0 && *self.foundation.get_or_insert(regime) != regime {
            return Err(format!("single foundation: {regime:?} is a second history"));
        }
        Ok(())
    }

    /// Notes the last entry that a member has confirmed, and the number of `voters` after it.
    pub fn note_confirmed(&mut self, regime: Regime<PeerId>, index: u64, entry: Arc<Entry<PeerId>>, voters: usize) {
        if self.frontier < Some((regime, index)) {
            // The previous voters confirm a configuration.
            let before = self.voters.replace(voters).filter(|_| matches!(*entry, Entry::Config(_)));
            self.deciders = before.unwrap_or(voters);
            (self.frontier, self.latest) = (Some((regime, index)), Some(entry));
        }
    }

    /// Notes that a majority of the disks is lost, so the fixed quorum says nothing about entries until a takeover.
    pub fn note_disaster(&mut self) {
        (self.frontier, self.latest) = (self.frontier.map(|(regime, _)| (regime, u64::MAX)), None);
    }

    /// Notes that a disk with a log of this length has lost its latest commits.
    pub fn note_reverted(&mut self, id: PeerId, len: u64) {
        // A disk may be reverted again before it has caught up.
        let stored = self.reverted.entry(id).or_default();
        *stored = len.max(*stored);
    }

    /// Returns the index of the last entry that any member has confirmed, and that entry.
    pub fn latest(&self) -> Option<(u64, &Entry<PeerId>)> {
        self.frontier.map(|(_, index)| index).zip(self.latest.as_deref())
    }

    /// Returns the number of voters after that entry.
    pub fn voters(&self) -> Option<usize> {
        self.voters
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
    pub fn check_floor(&self, founders: usize, voters: usize, disks: Option<usize>) -> Verdict {
        if voters != founders && !self.requested.contains(&voters) {
            return Err(format!("fixed quorum: there are {voters} voters, which nobody asked for"));
        }
        let lost = self.reverted.values().filter(|len| self.frontier.is_some_and(|(_, index)| index <= **len)).count();
        match disks.filter(|disks| 2 * (disks + lost) <= self.deciders) {
            Some(disks) => Err(format!("fixed quorum: the latest state is on {disks} disks of {}", self.deciders)),
            None => Ok(()),
        }
    }

    /// Exclusive job and growing tokens: a job begins after the last has ended, and has a greater token.
    ///
    /// # Errors
    ///
    /// It does not.
    pub fn note_job(&mut self, token: Ballot<PeerId>, until: Instant, now: Instant) -> Verdict {
        self.jobs += 1;
        let may_restart = std::mem::take(&mut self.may_restart);
        match self.job.replace((token, until)) {
            Some((_, ends)) if now < ends => {
                Err(format!("exclusive job: a job begins {:?} before the last ends", ends - now))
            }
            Some((earlier, _)) if token < earlier || token == earlier && !may_restart => {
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
        self.reads.extend(self.frontier.filter(|_| self.latest.is_some()).map(|frontier| (request, frontier)));
    }

    /// Linearizable reads: a read waits for every entry that was confirmed anywhere when it began.
    ///
    /// # Errors
    ///
    /// Its index is less, within the same history.
    pub fn check_read(&mut self, request: u64, history: Option<Regime<PeerId>>, index: u64) -> Verdict {
        match self.reads.remove(&request) {
            Some((regime, least)) if Some(regime) == history && index < least => {
                Err(format!("linearizable reads: a read gets #{index}, and #{least} was confirmed before it began"))
            }
            _ => Ok(()),
        }
    }

    /// Notes that a job may run longer, or has ended earlier.
    pub fn note_end(&mut self, token: Ballot<PeerId>, until: Instant) {
        self.job.iter_mut().filter(|(of, _)| *of == token).for_each(|job| job.1 = until);
    }

    /// Notes that a job has ended by itself.
    pub fn note_failure(&mut self, token: Ballot<PeerId>, now: Instant) {
        if let Some((_, until)) = self.job.as_mut().filter(|(of, _)| *of == token) {
            (*until, self.may_restart) = (now.min(*until), true);
        }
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
        let Some((_, known)) = self.frontier.filter(|_| self.voters == Some(1)) else { return };
        for index in (known + 1..=log.decided()).filter_map(Index::new) {
            if let Some(Entry::Line(say)) = log.get(index).as_deref()
                && group::own_entry(index, say).is_some()
            {
                self.note_entry(log.lineage(), index.number(), say.id);
            }
        }
    }

    /// State equivalence: the state at an index is the fold of all entries of its history up to it.
    ///
    /// # Errors
    ///
    /// It is not.
    pub fn check_state(&self, lineage: &Lineage<PeerId>, index: u64, state: u64) -> Verdict {
        let (at, regime, folded) = self.last_fold.get();
        let (at, folded) = if at <= index && lineage.at(at) == regime { (at, folded) } else { (0, 0) };
        let entries = self.entries.range((at + 1, None)..(index + 1, None));
        let entries = entries.filter(|((at, regime), _)| lineage.at(*at) == *regime);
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
