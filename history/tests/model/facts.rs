//! The rules where histories meet: facts remembered of a run, and looked at after each step.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use history::{Ballot, Entry, HistoryId, Index, Log, RunningHash};

use crate::group::Id;

/// Something that is possible, and has happened in this run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Seen {
    /// A log left its history for another.
    GivenUp,
    /// A place lost its entry.
    TakenBack,
    /// The beginning of a takeover is decided.
    TakenOver,
    /// A leader established on the promise of one that left its history.
    LeftCounted,
    /// A leader handed the lead over.
    HandedOver,
    /// A promise kept its log back, and its leader established.
    Withheld,
    /// A record is decided in a history after another gave way to it.
    RecordAfter,
    /// One history was established again after another had begun.
    OldAgain,
}

impl Seen {
    pub(crate) const ALL: [(&'static str, Self); 8] = [
        ("a history is given up", Self::GivenUp),
        ("a place is taken back", Self::TakenBack),
        ("a takeover is decided", Self::TakenOver),
        ("a promise of one that left its history counts", Self::LeftCounted),
        ("the lead is handed over", Self::HandedOver),
        ("a promise keeps its log back", Self::Withheld),
        ("a line is decided after a history was given up", Self::RecordAfter),
        ("the history before a takeover is established again", Self::OldAgain),
    ];
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Facts {
    /// The decision in each history at each place, and its ballot.
    decided: BTreeMap<(HistoryId<Id>, u64), Decided>,
    /// Each ballot under which somebody led.
    ballots: BTreeSet<Ballot<Id>>,
    /// The places that each peer took back, and for which history, until something stands there again or it leaves that
    /// one too.
    taken_back: BTreeMap<(Id, u64), TakenBack>,
    /// The peer that has just come back with its disk.
    begins: Option<Id>,
    pub(crate) seen: BTreeSet<Seen>,
    pub(crate) broken: Option<&'static str>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Decided {
    entry: Arc<Entry<Id>>,
    by: Option<Ballot<Id>>,
}

/// The hash that stood at a place, and the history for which it was given up.
type TakenBack = (RunningHash, Option<HistoryId<Id>>);

/// The state of a log before something happened to it.
pub(crate) struct Before {
    history_id: Option<HistoryId<Id>>,
    hashes: Vec<RunningHash>,
    pub(crate) established: Option<Ballot<Id>>,
}

impl Before {
    pub(crate) fn of(log: &Log<Id>) -> Self {
        let hashes = (1..=log.decided()).filter_map(|at| log.hash_at(at)).collect();
        Self { history_id: log.history_id(), hashes, established: log.established() }
    }
}

impl Facts {
    pub(crate) fn fail(&mut self, what: &'static str) {
        self.broken.get_or_insert(what);
    }

    /// A peer begins anew, and is told all that is decided once more.
    pub(crate) fn begin(&mut self, id: Id) {
        self.taken_back.retain(|(peer, _), _| *peer != id);
        self.begins = Some(id);
    }

    /// Agreement: all of one history agree on each place, and a leader is the first to know what is decided, or who
    /// comes back with what it carries alone. Minimal rollback: nothing is taken back that stands there again.
    pub(crate) fn decided(&mut self, id: Id, log: &Log<Id>, before: &Before, index: Index, entry: Arc<Entry<Id>>) {
        let at = index.number();
        let history_id = log.lineage().at(at).or(before.history_id);
        if let (Some(lost), Some(now)) = (self.taken_back.remove(&(id, at)), log.hash_at(at))
            && lost == (now, log.history_id())
        {
            self.fail("minimal rollback: a place was taken back, and has the same again");
        }
        let Some(history_id) = history_id else { return };
        let alone = log.accepted().filter(|_| self.begins == Some(id));
        let by = log.established().or(before.established).or(alone);
        match self.decided.get(&(history_id, at)) {
            Some(known) if known.entry != entry => self.fail("agreement: two of one history decide differently"),
            Some(_) => {}
            None if by.is_none() && at > 1 => self.fail("agreement: a follower decides by itself"),
            None => {
                if matches!(&*entry, Entry::Config(config) if config.fork.is_some()) {
                    self.seen.insert(Seen::TakenOver);
                }
                if matches!(&*entry, Entry::Record(_)) && self.seen.contains(&Seen::GivenUp) {
                    self.seen.insert(Seen::RecordAfter);
                }
                self.decided.insert((history_id, at), Decided { entry, by });
            }
        }
    }

    /// Stable confirmation: a log takes nothing back but for another history.
    pub(crate) fn undecided(&mut self, id: Id, log: &Log<Id>, before: &Before, index: Index) {
        let at = index.number();
        self.seen.insert(Seen::TakenBack);
        if log.history_id() == before.history_id {
            self.fail("stable confirmation: a place is taken back in the history that it stands in");
        }
        let hash = usize::try_from(at - 1).ok().and_then(|at| before.hashes.get(at));
        self.taken_back.extend(hash.map(|hash| ((id, at), (*hash, log.history_id()))));
    }

    /// Stable confirmation: without a takeover and with one foundation nothing is ever taken back.
    pub(crate) fn settled(&mut self, id: Id, log: &Log<Id>, before: &Before, takeovers: u8) {
        self.begins = None;
        if before.history_id.is_some() && log.history_id() != before.history_id {
            self.seen.insert(Seen::GivenUp);
            self.taken_back.retain(|(peer, _), (_, to)| *peer != id || *to == log.history_id());
        }
        let foundations =
            self.decided.keys().filter(|(history_id, _)| history_id.number == 0).map(|(history_id, _)| history_id);
        let is_one = foundations.collect::<BTreeSet<_>>().len() < 2;
        if is_one && takeovers == 0 && self.seen.contains(&Seen::TakenBack) {
            self.fail("stable confirmation: a place is taken back where nothing met and nobody took over");
        }
    }

    /// Each ballot is established once. Leader completeness: what was decided in a history under a lesser ballot is in
    /// each log that is established there, and in each that descends from it.
    pub(crate) fn established(&mut self, log: &Log<Id>, before: &Before) {
        let Some(ballot) = log.established().filter(|ballot| before.established != Some(*ballot)) else {
            return;
        };
        if !self.ballots.insert(ballot) {
            self.fail("a ballot has two leaders");
        }
        let histories = accepted_histories(log);
        let at_place =
            |at: u64| histories.iter().rev().find(|(from, _)| *from <= at).map(|(_, history_id)| *history_id);
        let lacks = self.decided.iter().any(|((history_id, at), decided)| {
            let has = Index::new(*at).and_then(|at| log.accepted_entry(at)).as_ref() == Some(&decided.entry);
            at_place(*at) == Some(*history_id) && decided.by < Some(ballot) && !has
        });
        if lacks {
            self.fail("leader completeness: a leader lacks what was decided in its history");
        }
        let mine = histories.last().map(|(_, history_id)| *history_id);
        if self.decided.keys().any(|(history_id, _)| Some(*history_id) > mine && self.seen.contains(&Seen::TakenOver)) {
            self.seen.insert(Seen::OldAgain);
        }
    }
}

/// The history of an accepted log.
pub(crate) fn accepted_history(log: &Log<Id>) -> Option<HistoryId<Id>> {
    accepted_histories(log).last().map(|(_, history_id)| *history_id)
}

/// The histories of an accepted log, each from its first place on.
fn accepted_histories(log: &Log<Id>) -> Vec<(u64, HistoryId<Id>)> {
    let known = (1..=log.decided()).filter_map(|at| Some((at, log.lineage().at(at)?)));
    let begins = |at: u64| match &*log.accepted_entry(Index::new(at)?)? {
        Entry::Config(config) if at == 1 => Some((at, HistoryId::founded(config.tie_breaker))),
        Entry::Config(config) => config.fork.map(|fork| (at, fork.history_id)),
        _ => None,
    };
    let mut histories: Vec<_> = known.chain((log.decided() + 1..=log.accepted_len()).filter_map(begins)).collect();
    histories.dedup_by_key(|(_, history_id)| *history_id);
    histories
}
