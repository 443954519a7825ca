//! A history switch: finds the last index that two logs have in common, and gathers the other log from there. A peer
//! completes this search before it rolls anything back.

use crate::Regime;
use crate::log::entries::Entries;
use crate::log::entry::{Peer, RunningHash};
use crate::log::limits::MAX_SYNC_BYTES;
use crate::log::message::{Lesson, Snapshot};
use crate::log::replica::histories::Replacement;
use crate::log::replica::prefix::Prefix;

/// The state of a change to another history. The search halves a range of indexes until both logs have the same hash at
/// one. It then gathers the other log's entries after that index. While they equal those here, the common index moves
/// on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct HistorySwitch<P> {
    /// The history to give up.
    left: Option<Regime<P>>,
    /// The history to adopt.
    regime: Regime<P>,
    /// The peer to ask.
    peer: P,
    /// The last index here that both logs can have in common, according to their lineages.
    shared: u64,
    search: Option<Search>,
    /// A snapshot of the other log at `same`, if this log is not known to be the same up to there.
    start: Option<Box<Snapshot<P>>>,
    /// The last common index, once the search has found it, or the index of `start`.
    same: u64,
    /// The other log's entries after `same`.
    gathered: Entries<P>,
    /// The running hash after `gathered`.
    hash: RunningHash,
    /// True if the other history has begun by the end of `gathered`.
    has_begun: bool,
    is_ready: bool,
}

/// The range of indexes that may contain the last common one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Search {
    /// The first index whose hash this log has in memory.
    least: u64,
    most: u64,
    /// The index to ask for. The first is `most`, in the hope that all of this log is common.
    at: u64,
}

impl<P: Peer> HistorySwitch<P> {
    /// Starts the search for a log that may have its first `shared` indexes in common with the other.
    pub(crate) fn new(regime: Regime<P>, peer: P, shared: u64, prefix: &Prefix<P>) -> Self {
        let (least, most) = (prefix.base(), shared.min(prefix.decided()));
        let search = (least <= most).then_some(Search { least, most, at: most });
        let (gathered, hash) = (Entries::default(), RunningHash::default());
        Self {
            left: prefix.regime(),
            regime,
            peer,
            shared: most,
            search,
            start: None,
            same: 0,
            gathered,
            hash,
            has_begun: false,
            is_ready: false,
        }
    }

    /// Returns the history to give up, in which the search began.
    pub(crate) fn left(&self) -> Option<Regime<P>> {
        self.left
    }

    /// Returns the history to adopt.
    pub(crate) fn regime(&self) -> Regime<P> {
        self.regime
    }

    /// Returns the peer to ask.
    pub(crate) fn peer(&self) -> P {
        self.peer
    }

    /// Takes a snapshot in place of the other log's beginning, if the peer no longer has those entries.
    pub(crate) fn take_start(&mut self, snapshot: Snapshot<P>, prefix: &Prefix<P>) {
        let is_same = prefix.hash_at(snapshot.index) == Some(snapshot.hash);
        (self.search, self.same, self.hash) = (None, snapshot.index, snapshot.hash);
        self.gathered = Entries::default();
        self.has_begun = snapshot.lineage.regime() == Some(self.regime);
        self.start = (!is_same).then(|| Box::new(snapshot));
    }

    /// Returns the next question: the index after which to send entries, and the running hash that belongs there.
    pub(crate) fn next(&self, prefix: &Prefix<P>) -> (u64, RunningHash) {
        match self.search {
            Some(Search { at, .. }) => (at, prefix.hash_at(at).unwrap_or_default()),
            None => (self.same + self.gathered.len(), self.hash),
        }
    }

    /// Takes an answer. Returns true if it helped: unless the search [is ready](Self::is_ready), another question
    /// follows.
    pub(crate) fn take(&mut self, batch: Lesson<P>, prefix: &Prefix<P>) -> bool {
        let Lesson { from, hash, .. } = batch;
        let Some(Search { at, .. }) = self.search else {
            let (is_next, brings_some) = (from == self.next(prefix).0, !batch.entries.is_empty());
            if is_next && (brings_some || from >= batch.decided) {
                self.gather(batch, prefix);
            }
            // Without progress, the same question would only bring the same answer.
            return is_next && (brings_some || self.is_ready);
        };
        match (hash, prefix.hash_at(from)) {
            _ if from > at => return false,
            (Some(theirs), Some(mine)) if theirs == mine => {
                // The peer may not know yet that later indexes are decided. Up to `shared` they belong to a history of
                // both logs.
                let same = if at == self.shared && from == batch.decided { at } else { from };
                (self.search, self.same, self.hash) = (None, same, prefix.hash_at(same).unwrap_or(mine));
                self.gather(batch, prefix);
            }
            (Some(_), Some(_)) => self.narrow(from),
            // The entries come from the other's store, which has no hashes. The lineages show that both logs are the
            // same up to `shared`.
            (None, Some(mine)) if from == self.shared => {
                (self.search, self.same, self.hash) = (None, from, mine);
                self.gather(batch, prefix);
            }
            // One of the two logs has no hash for this index in memory, so this peer reads the other from its start.
            _ => self.search = None,
        }
        true
    }

    /// Narrows the search to the indexes before `differ`, since both logs differ from there on.
    fn narrow(&mut self, differ: u64) {
        self.search = self.search.and_then(|Search { least, .. }| {
            let most = differ.checked_sub(1).filter(|most| least <= *most)?;
            Some(Search { least, most, at: least + (most - least) / 2 })
        });
    }

    fn gather(&mut self, batch: Lesson<P>, prefix: &Prefix<P>) {
        let mut mine = None;
        for entry in batch.entries.iter() {
            let index = self.same + self.gathered.len() + 1;
            self.hash = self.hash.then(&entry);
            self.has_begun |= entry.begins(index) == Some(self.regime);
            self.gathered.push(entry.into());
            mine = match mine {
                Some(before) => prefix.get(index).map(|entry| RunningHash::then(&before, &entry)),
                None => prefix.hash_at(index),
            };
            if mine == Some(self.hash) {
                (self.same, self.start) = (index, None);
                self.gathered = Entries::default();
            }
        }
        let end = self.same + self.gathered.len();
        // A member of a takeover may return to the history that it left, which began in the common part.
        self.has_begun |= self.start.is_none() && prefix.lineage().at(self.same) == Some(self.regime);
        // This log gives up no entry before its replacement reaches into the other history.
        let only_extends = self.start.is_none() && self.same == prefix.decided();
        let is_enough = end >= batch.decided || self.gathered.weight() >= MAX_SYNC_BYTES;
        self.is_ready = is_enough && (self.has_begun || only_extends);
    }

    /// Returns true once all entries are here, or so many that the rest may follow later.
    pub(crate) fn is_ready(&self) -> bool {
        self.is_ready
    }

    /// Returns the log to take over.
    pub(crate) fn finish(self) -> Replacement<P> {
        Replacement { start: self.start, common: self.same, entries: self.gathered.iter().collect() }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::Applied;
    use crate::log::entry::{Config, Entry, Fork};
    use crate::log::piece::Piece;

    /// Returns the history to adopt.
    fn other_regime() -> Regime<u8> {
        Regime { number: 1, by: std::cmp::Reverse(2) }
    }

    fn note(tag: u16) -> Piece<u8> {
        Entry::Note { tag, body: Bytes::new() }.into()
    }

    fn prefix(tags: &[u16]) -> Prefix<u8> {
        let mut prefix = Prefix::new();
        prefix.push(Entry::Config(Config { voters: vec![1], tie_breaker: 1, fork: None }).into());
        tags.iter().for_each(|tag| _ = prefix.push(note(*tag)));
        prefix
    }

    /// Returns a log with the entries `tags`, then the start of the other history, then the entries `later`.
    fn parted(tags: &[u16], later: &[u16]) -> Prefix<u8> {
        let mut prefix = prefix(tags);
        let fork = Fork { regime: other_regime(), index: prefix.decided(), hash: prefix.hash() };
        prefix.push(Entry::Config(Config { voters: vec![2], tie_breaker: 2, fork: Some(fork) }).into());
        later.iter().for_each(|tag| _ = prefix.push(note(*tag)));
        prefix
    }

    fn snapshot(prefix: &Prefix<u8>, index: u64) -> Snapshot<u8> {
        let mut lineage = prefix.lineage().clone();
        lineage.cut(index);
        Snapshot {
            index,
            hash: prefix.hash_at(index).unwrap(),
            lineage,
            config: prefix.config_at(index).unwrap().1.clone(),
            config_index: 1,
            applied: Applied::default(),
            state: Bytes::new(),
        }
    }

    fn answer(other: &Prefix<u8>, asked: u64, hash: RunningHash, most: usize) -> Lesson<u8> {
        let from = asked.min(other.decided());
        let mine = other.hash_at(from);
        let agrees = from == asked && mine == Some(hash) || mine.is_none();
        let entries = if agrees { other.after(from).take(most).collect() } else { Entries::default() };
        Lesson { regime: other_regime(), from, hash: mine, entries, decided: other.decided() }
    }

    /// Returns an answer from the other's disk, which has no hashes.
    fn from_store(other: &Prefix<u8>, from: u64) -> Lesson<u8> {
        let (entries, decided) = (other.after(from).collect(), other.decided());
        Lesson { regime: other_regime(), from, hash: None, entries, decided }
    }

    /// Returns the last common index, the other log's entries after it, and the number of questions.
    fn found(mine: &Prefix<u8>, other: &Prefix<u8>, most: usize) -> (u64, Entries<u8>, usize) {
        let mut switch = HistorySwitch::new(other_regime(), 2, u64::MAX, mine);
        let mut asked = 0;
        while !switch.is_ready() {
            let (from, hash) = switch.next(mine);
            assert!(switch.take(answer(other, from, hash, most), mine), "asked for {from}");
            asked += 1;
            assert!(asked < 1_000, "it never ends");
        }
        let Replacement { common, entries, .. } = switch.finish();
        (common, entries, asked)
    }

    #[test]
    fn the_last_common_place_is_found_wherever_two_logs_part() {
        let mine: Vec<u16> = (0..40).collect();
        for (parts, most) in (0..=40).flat_map(|parts| [(parts, 1), (parts, 7), (parts, 100)]) {
            for longer in [0, 3, 60] {
                let later: Vec<u16> = (0..longer).map(|n| 100 + n).collect();
                let (mine, other) = (prefix(&mine), parted(&mine[..parts], &later));
                let (same, entries, _) = found(&mine, &other, most);
                assert_eq!(same, 1 + parts as u64);
                assert_eq!(other.after(same).collect::<Entries<u8>>(), entries);
            }
        }
    }

    #[test]
    fn a_takeover_gives_way_to_the_history_that_it_left() {
        let all: Vec<u16> = (0..40).collect();
        let (mine, other) = (parted(&all[..30], &[100, 101]), prefix(&all));
        for most in [1, 7, 100] {
            let mut switch = HistorySwitch::new(other.regime().unwrap(), 2, 31, &mine);
            for _ in 0..100 {
                if switch.is_ready() {
                    break;
                }
                let (from, hash) = switch.next(&mine);
                assert!(switch.take(answer(&other, from, hash, most), &mine), "asked for {from}");
            }
            assert!(switch.is_ready(), "it never ends");
            let Replacement { start, common, entries } = switch.finish();
            assert_eq!((start, common), (None, 31));
            assert_eq!(other.after(31).collect::<Entries<u8>>(), entries);
        }
    }

    #[test]
    fn what_was_decided_before_a_takeover_stays_where_the_other_does_not_know_of_it_yet() {
        let all: Vec<u16> = (0..40).collect();
        let (mine, other) = (parted(&all[..30], &[100, 101]), prefix(&all[..20]));
        let mut switch = HistorySwitch::new(other.regime().unwrap(), 2, 31, &mine);
        let (from, hash) = switch.next(&mine);
        assert!(switch.take(answer(&other, from, hash, 100), &mine) && switch.is_ready());
        let Replacement { start, common, entries } = switch.finish();
        assert_eq!((start, common, entries.len()), (None, 31, 0));
    }

    #[test]
    fn halving_takes_few_questions() {
        let mine: Vec<u16> = (0..10_000).collect();
        let (same, _, asked) = found(&prefix(&mine), &parted(&mine[..10], &[20_000]), 100);
        assert_eq!(same, 11);
        assert!(asked < 12, "{asked}");
    }

    #[test]
    fn a_log_whose_beginning_is_not_in_memory_goes_over_from_where_it_is_or_from_the_start() {
        let all: Vec<u16> = (0..40).collect();
        for (parts, same) in [(30, 31), (9, 10), (8, 0), (0, 0)] {
            let mut mine = prefix(&all);
            mine.trim(10);
            let other = parted(&all[..parts], &[100, 101]);
            let found = found(&mine, &other, 5);
            assert_eq!(found.0, same, "they part after {parts}");
            assert_eq!(other.after(same).collect::<Entries<u8>>(), found.1);
        }
    }

    #[test]
    fn entries_from_the_others_store_follow_the_last_place_that_both_lineages_share() {
        let all: Vec<u16> = (0..40).collect();
        let (mine, whole) = (prefix(&all[..20]), parted(&all[..20], &all[20..]));
        let mut switch = HistorySwitch::new(other_regime(), 2, 21, &mine);
        let (from, _) = switch.next(&mine);
        assert!(switch.take(from_store(&whole, from), &mine) && switch.is_ready());
        let Replacement { common, entries, .. } = switch.finish();
        assert_eq!((common, entries.len()), (21, 21));
    }

    #[test]
    fn where_no_place_is_known_to_be_the_same_the_others_store_is_read_from_its_start() {
        let all: Vec<u16> = (0..40).collect();
        let (mine, whole) = (prefix(&all[..20]), parted(&all[..20], &all[20..]));
        let mut switch = HistorySwitch::new(other_regime(), 2, 21, &mine);
        let differs =
            Lesson { hash: Some(RunningHash::default()), entries: Entries::default(), ..from_store(&whole, 21) };
        assert!(switch.take(differs, &mine));
        let (from, _) = switch.next(&mine);
        assert!(from < 21 && switch.take(from_store(&whole, from), &mine));
        assert_eq!(switch.next(&mine), (0, RunningHash::default()));
        assert!(switch.take(from_store(&whole, 0), &mine));
        let Replacement { common, entries, .. } = switch.finish();
        assert_eq!((common, entries.len()), (21, 21));
    }

    #[test]
    fn a_snapshot_from_before_the_other_history_began_is_not_given_way_to_without_what_follows_it() {
        let all: Vec<u16> = (0..40).collect();
        let (mut mine, whole) = (prefix(&all), parted(&all[..30], &[100, 101, 102]));
        mine.trim(25);
        let start = || snapshot(&whole, 20);
        for most in [1, 4, 100] {
            let mut switch = HistorySwitch::new(other_regime(), 2, 10, &mine);
            switch.take_start(start(), &mine);
            while !switch.is_ready() {
                let (from, hash) = switch.next(&mine);
                assert!(switch.take(answer(&whole, from, hash, most), &mine));
            }
            let Replacement { start, common, entries } = switch.finish();
            assert_eq!((start, common), (None, 31), "what follows leads to what is here too");
            assert_eq!(whole.after(31).collect::<Entries<u8>>(), entries);
        }
        // Memory has nothing left that both logs have in common.
        mine.trim(35);
        let mut switch = HistorySwitch::new(other_regime(), 2, 10, &mine);
        switch.take_start(start(), &mine);
        while !switch.is_ready() {
            let (from, hash) = switch.next(&mine);
            assert!(switch.take(answer(&whole, from, hash, 4), &mine));
        }
        let Replacement { start: begin, common, entries } = switch.finish();
        assert_eq!((begin, common, entries.len()), (Some(Box::new(start())), 20, 15));
    }

    #[test]
    fn an_answer_to_something_else_changes_nothing() {
        let mine = prefix(&[1, 2, 3]);
        let mut switch = HistorySwitch::new(other_regime(), 2, u64::MAX, &mine);
        let before = switch.clone();
        let entries = Entries::default();
        assert!(!switch.take(
            Lesson { regime: other_regime(), from: 9, hash: Some(RunningHash::default()), entries, decided: 9 },
            &mine
        ));
        assert_eq!(switch, before);
    }
}
