//! Remembers the last confirmed records, such as chat messages, where that knowledge came from, and which of them the
//! application has seen.
//!
//! Suppose that Ben joins a group with 1,500 confirmed entries. The leader admits him with a welcome that has #1401 to
//! #1500, and he is shown those at once, as *earlier* records (`docs/decisions/007-welcome-lines.md`). Only then does
//! his own log fetch the entries, from #1 on. A member that restarts begins likewise with the last records on its disk.
//! This memory answers three questions:
//!
//! 1. **Has Ben seen this record?** When his log reaches #1401, he must not be shown it again.
//! 2. **Is its index still true?** A group can give up its history for another, in which the same index has another
//!    record. A lineage says to which history each index of a log belongs, so two logs have the same entry at an index
//!    if their lineages *agree* there. If the lineage of Ben's log contradicts the welcome's, the welcome is *refuted*.
//! 3. **What goes into the next welcome,** if Ben becomes the leader?
//!
//! In this file, `restored` refers to what this run of the member's process found on its disk.
//!
//! This module only keeps the facts. `delivery.rs` tells the application what follows from them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::{Duration, Instant};

use history::{Batch, Eraser, Index, Lineage, LogRecord, MessageId, Session};
use overlay::PeerId;

use super::tail::{Confirmed, Source, Tail};

/// How long a newcomer's log has to learn the records of the welcome. After that, the members that had them may be
/// gone, so the newcomer offers them to the others, to be confirmed again.
const OFFER_AFTER: Duration = Duration::from_secs(2);

/// The confirmed part of a history: its first `len` entries.
#[derive(Clone, Debug)]
pub(super) struct Prefix {
    pub(super) lineage: Lineage<PeerId>,
    pub(super) len: u64,
}

/// What a member knows of the end of the confirmed history, apart from its log.
#[derive(Clone, Debug)]
pub(super) struct Recent {
    /// The last confirmed records, each marked as coming from the log or only from the welcome.
    tail: Tail,
    /// The part of the history whose records count as earlier ones. It is what the welcome covered, or else the disk.
    welcomed: Prefix,
    /// The lineage that the log had when it reported the records in `tail`. The log itself may be a step ahead.
    log_lineage: Lineage<PeerId>,
    /// The number of the log's installs that `follow_log` has handled.
    installs: u64,
    /// The records of the welcome. These are ids and not indexes, because a record stays shown when it loses its index.
    welcome_ids: BTreeSet<MessageId>,
    /// The numbers of each author's records that an earlier run has shown, and that have since lost their indexes.
    shown_by_earlier_run: BTreeMap<Session, Range<u64>>,
    /// The time at which to offer those records of the welcome that the log still lacks.
    offer_at: Option<Instant>,
    /// The number of entries at the start of the log that were decided before this run.
    restored: u64,
    /// The first of the restored entries that the application was shown, if any.
    restored_shown_from: Option<Index>,
}

impl Recent {
    /// Creates the memory of a member whose log starts with a confirmed prefix, of which `lines` are the last.
    pub(super) fn new(restored: Prefix, lines: Vec<(Index, LogRecord)>) -> Self {
        let mut tail = Tail::default();
        for (index, record) in lines {
            tail.push(Confirmed { index, record, source: Source::Log });
        }
        Self {
            tail,
            log_lineage: restored.lineage.clone(),
            installs: 0,
            welcome_ids: BTreeSet::new(),
            shown_by_earlier_run: BTreeMap::new(),
            offer_at: None,
            restored: restored.len,
            restored_shown_from: None,
            welcomed: restored,
        }
    }

    /// Replaces the last records by those of the leader's welcome, unless this member already knows of later ones.
    pub(super) fn adopt(&mut self, welcomed: Prefix, lines: Vec<(Index, LogRecord)>, now: Instant) {
        if welcomed.len < self.welcomed.len {
            return;
        }
        self.welcomed = welcomed;
        self.offer_at = Some(now + OFFER_AFTER);
        self.welcome_ids = lines.iter().map(|(_, record)| record.id).collect();
        self.tail = Tail::default();
        for (index, record) in lines {
            // After a short absence, the log on the disk already has the start of the welcome.
            let source = if index.number() <= self.restored { Source::Log } else { Source::Welcome };
            self.tail.push(Confirmed { index, record, source });
        }
    }

    /// Notes the records that an earlier run has shown, and that have since lost their indexes.
    pub(super) fn note_shown(&mut self, lines: BTreeMap<Session, Range<u64>>) {
        self.shown_by_earlier_run = lines;
    }

    /// Returns the last confirmed records, and notes that the application is being shown them as earlier ones.
    pub(super) fn deliver(&mut self) -> Vec<(Index, LogRecord)> {
        let is_restored = |line: &&Confirmed| line.source == Source::Log && line.index.number() <= self.restored;
        self.restored_shown_from = self.tail.iter().find(is_restored).map(|line| line.index);
        self.lines()
    }

    /// Adds records that the log has decided, the first of them at `index`.
    pub(super) fn remember(&mut self, index: Index, lines: &Batch) {
        self.tail.extend(index, lines);
    }

    /// Erases records, so that no welcome has their text.
    pub(super) fn erase(&mut self, eraser: &dyn Eraser) {
        self.tail.erase(eraser);
    }

    /// Notes that the log has decided the entries from `first` to `last`, and so has all before them too.
    pub(super) fn handle_decided(&mut self, first: Index, last: Index) {
        // After a switch of history, the log decides indexes anew that it had restored. They then belong to this run.
        self.restored = self.restored.min(first.number() - 1);
        self.tail.mark_decided(last);
    }

    /// Forgets the log's records from an index on, because it has taken them back. That says nothing about the records
    /// that came only with the welcome, which may well be of the history that the log is switching to.
    pub(super) fn handle_undecided(&mut self, index: Index) {
        self.tail.remove(|line| line.source == Source::Log && line.index >= index);
    }

    /// Catches up with the state of the log. Returns the records that have lost their indexes without any event of the
    /// log, the last first.
    ///
    /// The log normally reports each index that it decides or takes back. An install has no such events: the log goes
    /// on from a snapshot, or begins anew in another history. `installs` counts those, and `skipped` is the number of
    /// entries before the first one that the log has in memory.
    pub(super) fn follow_log(
        &mut self,
        lineage: &Lineage<PeerId>,
        installs: u64,
        skipped: u64,
    ) -> Vec<(Index, LogRecord)> {
        if self.installs >= installs {
            // This runs for every decision, and comparing is cheaper than cloning.
            if self.log_lineage != *lineage {
                self.log_lineage = lineage.clone();
            }
            return Vec::new();
        }
        self.installs = installs;
        let former_lineage = std::mem::replace(&mut self.log_lineage, lineage.clone());

        // A gap would follow the records from before the install, and a newcomer would be shown them as the latest. The
        // same goes for the records of the welcome if the install leads beyond its end.
        let mut forgotten = self.tail.remove(|line| line.source == Source::Log);
        if self.welcomed.len < skipped {
            self.tail.remove(|line| line.index.number() <= skipped);
        }
        // Where the history is still the same, a forgotten record keeps its index.
        forgotten.retain(|(index, _)| !former_lineage.agrees(lineage, index.number()));
        forgotten
    }

    /// Forgets the part of a refuted welcome that a log of this lineage does not share. Returns the forgotten records,
    /// the last first.
    pub(super) fn forget_welcome(&mut self, lineage: &Lineage<PeerId>) -> Vec<(Index, LogRecord)> {
        let welcomed = &mut self.welcomed;
        // From the fork on, the log's records are not those that the application has seen, so they count as new.
        welcomed.len = welcomed.len.min(welcomed.lineage.shared(lineage));
        let is_shared = |line: &Confirmed| welcomed.lineage.agrees(lineage, line.index.number());
        self.tail.remove(|line| line.source == Source::Welcome && !is_shared(line))
    }

    /// Returns the records of the welcome that a log of `decided` entries still lacks when its time is up, the last
    /// first. They are returned only once.
    pub(super) fn poll_offer(&mut self, decided: u64, now: Instant) -> Vec<LogRecord> {
        if self.offer_at.is_none_or(|at| now < at) {
            return Vec::new();
        }
        self.offer_at = None;
        self.ahead_of_log(decided).rev().map(|(_, record)| record.clone()).collect()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.offer_at
    }

    /// Returns the last confirmed records.
    pub(super) fn lines(&self) -> Vec<(Index, LogRecord)> {
        self.tail.iter().map(|line| (line.index, line.record.clone())).collect()
    }

    /// Returns those of the last confirmed records that lie within a prefix, for a welcome that describes that prefix.
    ///
    /// The log may have just switched histories, and its events may not have reached this memory yet. A newcomer that
    /// got the old records under the new lineage would never find them refuted, and would confirm them at two indexes.
    pub(super) fn lines_in(&self, prefix: &Prefix) -> Vec<(Index, LogRecord)> {
        let is_within = |line: &&Confirmed| {
            let lineage = match line.source {
                Source::Log => &self.log_lineage,
                Source::Welcome => &self.welcomed.lineage,
            };
            line.index.number() <= prefix.len && lineage.agrees(&prefix.lineage, line.index.number())
        };
        self.tail.iter().filter(is_within).map(|line| (line.index, line.record.clone())).collect()
    }

    /// Returns the records of the welcome that a log of `decided` entries does not have yet.
    pub(super) fn ahead_of_log(&self, decided: u64) -> impl DoubleEndedIterator<Item = (Index, &LogRecord)> {
        let is_ahead = move |line: &&Confirmed| line.source == Source::Welcome && line.index.number() > decided;
        self.tail.iter().filter(is_ahead).map(|line| (line.index, &line.record))
    }

    /// Returns the part of the history that was confirmed before this member joined, or before its restart.
    pub(super) fn welcomed(&self) -> &Prefix {
        &self.welcomed
    }

    /// Returns the last index up to which a log of this lineage has the same entries as the log has reported so far.
    pub(super) fn shared_with(&self, lineage: &Lineage<PeerId>) -> u64 {
        self.log_lineage.shared(lineage)
    }

    /// Returns true if a log of this lineage and length contradicts the welcome, at an index that both have reached.
    pub(super) fn is_refuted(&self, lineage: &Lineage<PeerId>, decided: u64) -> bool {
        // Histories never rejoin once they have forked, so comparing the last common index covers all before it.
        let common_len = decided.min(self.welcomed.len);
        common_len > 0 && !self.welcomed.lineage.agrees(lineage, common_len)
    }

    /// Returns true if the record at an index, in a log of this lineage, counts as an earlier one. The index alone does
    /// not tell, because the group may have given up the welcome's history before this member's log got there.
    pub(super) fn is_earlier(&self, index: Index, lineage: &Lineage<PeerId>) -> bool {
        index.number() <= self.welcomed.len && self.welcomed.lineage.agrees(lineage, index.number())
    }

    /// Returns true if a record was shown with the welcome or by an earlier run. It is then not shown as a new one when
    /// it arrives in some other way.
    pub(super) fn was_delivered(&self, id: MessageId) -> bool {
        self.welcome_ids.contains(&id)
            || self.shown_by_earlier_run.get(&id.session).is_some_and(|numbers| numbers.contains(&id.number))
    }

    /// Returns true if the application must hear when the log takes back an index: this run has decided that index, or
    /// has shown its record from the disk.
    pub(super) fn was_shown(&self, index: Index) -> bool {
        index.number() > self.restored || self.restored_shown_from.is_some_and(|first| first <= index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::body::Body;
    use crate::clock;

    fn prefix(lineage: Lineage<PeerId>, len: u64) -> Prefix {
        Prefix { lineage, len }
    }

    fn said(place: u64) -> (Index, LogRecord) {
        let line = crate::body::Line {
            name: "al".parse().unwrap(),
            sent_at: crate::Timestamp::from_millis(0),
            text: "Hi".into(),
        };
        let body = overlay::encode(&Body::Line(line)).unwrap().into();
        let id = MessageId { session: history::Session::new(uuid::Uuid::nil()), number: place };
        (
            Index::new(place).unwrap(),
            LogRecord { id, lamport: place + 1, after: None, heads: Vec::new(), body, author: None },
        )
    }

    #[test]
    fn the_last_hundred_lines_are_remembered_in_order_and_once() {
        let mut recent = Recent::new(prefix(Lineage::default(), 0), Vec::new());
        for place in (1..=150).chain(100..=150) {
            let (index, record) = said(place);
            recent.remember(index, &record.into());
        }
        let places: Vec<_> = recent.lines().iter().map(|(index, _)| index.number()).collect();
        assert_eq!(places, (51..=150).collect::<Vec<_>>());
    }

    fn places(recent: &Recent) -> Vec<u64> {
        recent.lines().iter().map(|(index, _)| index.number()).collect()
    }

    /// Returns the lineage of a log that this peer founded.
    fn founded(n: u128) -> Lineage<PeerId> {
        Lineage::known_from(1, history::HistoryId::founded(PeerId::new(uuid::Uuid::from_u128(n))))
    }

    #[test]
    fn a_newcomer_gets_no_line_of_a_history_that_the_log_has_just_left() {
        let recent = Recent::new(prefix(founded(1), 9), (1..=9).map(said).collect());
        let logs = [prefix(founded(1), 9), prefix(founded(1), 3), prefix(founded(2), 9)];
        assert_eq!(logs.map(|log| recent.lines_in(&log).len()), [9, 3, 0]);
    }

    #[test]
    fn what_lost_its_place_is_no_longer_remembered() {
        let mut recent = Recent::new(prefix(Lineage::default(), 9), (1..=9).map(said).collect());
        recent.handle_undecided(Index::new(7).unwrap());
        assert_eq!(places(&recent), [1, 2, 3, 4, 5, 6]);
    }

    #[test]
    fn what_was_learnt_of_another_history_is_forgotten_where_the_log_gave_way_beyond_its_memory() {
        let mut recent = Recent::new(prefix(founded(1), 9), (1..=9).map(said).collect());
        assert!(recent.follow_log(&founded(1), 0, 0).is_empty());
        assert!(recent.follow_log(&founded(2), 0, 0).is_empty(), "told place by place");
        let lost = recent.follow_log(&founded(3), 1, 20);
        assert_eq!(lost.iter().map(|(index, _)| index.number()).collect::<Vec<_>>(), (1..=9).rev().collect::<Vec<_>>());
        assert!(places(&recent).is_empty());
    }

    #[test]
    fn what_stands_before_a_snapshot_is_forgotten_for_newcomers_and_keeps_its_place() {
        let mut recent = Recent::new(prefix(founded(1), 9), (1..=9).map(said).collect());
        assert!(recent.follow_log(&founded(1), 1, 20).is_empty(), "nothing waits again");
        assert!(places(&recent).is_empty(), "and nothing is shown that a gap follows");
    }

    #[test]
    fn what_a_newcomer_was_told_is_forgotten_if_its_log_goes_on_from_a_later_snapshot() {
        for (skipped, kept) in [(9, 9), (10, 0)] {
            let mut recent = Recent::new(prefix(Lineage::default(), 0), Vec::new());
            recent.adopt(prefix(founded(1), 9), (1..=9).map(said).collect(), clock::start());
            assert!(recent.follow_log(&founded(1), 1, skipped).is_empty());
            assert_eq!(places(&recent).len(), kept);
        }
    }

    #[test]
    fn what_was_told_of_another_history_counts_for_nothing_once_the_log_shows_which_it_has() {
        let mut recent = Recent::new(prefix(Lineage::default(), 0), Vec::new());
        let index = |place| Index::new(place).unwrap();
        recent.adopt(prefix(founded(1), 9), (1..=9).map(said).collect(), clock::start());
        assert!(recent.is_earlier(index(3), &founded(1)));
        assert!(!recent.is_earlier(index(3), &founded(2)));
        recent.handle_undecided(index(2));
        assert_eq!(places(&recent).len(), 9, "these are not the log's");
        recent.handle_decided(index(1), index(7));
        assert!(!recent.is_refuted(&founded(1), 7) && recent.is_refuted(&founded(2), 7));
        let told = recent.forget_welcome(&founded(2));
        assert_eq!(told.iter().map(|(index, _)| index.number()).collect::<Vec<_>>(), [9, 8]);
        assert_eq!(places(&recent), [1, 2, 3, 4, 5, 6, 7]);
        assert!(!recent.is_earlier(index(3), &founded(1)));
        assert!(recent.was_delivered(said(9).1.id), "it was shown, whatever became of its place");
    }
}
