//! The memory of the confirmed history beside the log.
//!
//! It holds the last lines. A newcomer gets them with the leader's welcome, before its own log has learnt them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::{Duration, Instant};

use history::{Batch, Index, Lineage, MessageId, Say, Session};
use overlay::PeerId;

use super::tail::{Confirmed, Tail};

/// The time that a newcomer's log has to learn the lines of the welcome.
const OFFER_AFTER: Duration = Duration::from_secs(2);

/// The memory of the confirmed history beside the log.
#[derive(Clone, Debug)]
pub(super) struct Recent {
    tail: Tail,
    /// The last place whose lines count as earlier ones, in a log that shares the lineage `welcomed_in` there.
    welcomed_to: u64,
    welcomed_in: Lineage<PeerId>,
    /// The lineage of the log when it taught the learnt lines, and the number of its jumps over places without an
    /// event.
    decided_in: Lineage<PeerId>,
    jumps: u64,
    /// The lines that the application got as earlier ones before the log had them. It does not get them again from
    /// anywhere. The group may have given up their places before this member learnt them.
    delivered: BTreeSet<MessageId>,
    /// The lines that an earlier run showed before they were displaced.
    shown_before: BTreeMap<Session, Range<u64>>,
    /// The time at which the lines that the log still lacks go to the pool. The others get them from there.
    offer_at: Option<Instant>,
    /// The number of places that the log had decided before this run. Of these, the application knows those from
    /// `shown_from` on, if any.
    restored: u64,
    shown_from: Option<Index>,
}

impl Recent {
    /// Creates the memory of a member whose log has decided this before, with its last lines.
    pub(super) fn new((lineage, decided): (Lineage<PeerId>, u64), lines: Vec<(Index, Say)>) -> Self {
        let mut recent = Self {
            tail: Tail::default(),
            welcomed_to: decided,
            welcomed_in: lineage.clone(),
            decided_in: lineage,
            jumps: 0,
            delivered: BTreeSet::new(),
            shown_before: BTreeMap::new(),
            offer_at: None,
            restored: decided,
            shown_from: None,
        };
        let tail = lines.into_iter().map(|(index, say)| Confirmed { index, say, decided_here: true });
        tail.for_each(|line| recent.tail.push(line));
        recent
    }

    /// Takes over the confirmed lines of the leader's welcome. This newcomer's log will learn those after its own end.
    pub(super) fn adopt(&mut self, decided: (Lineage<PeerId>, u64), lines: Vec<(Index, Say)>, now: Instant) {
        if decided.1 >= self.welcomed_to {
            (self.welcomed_in, self.welcomed_to) = decided;
            self.tail = Tail::default();
            self.offer_at = Some(now + OFFER_AFTER);
            self.delivered = lines.iter().map(|(_, say)| say.id).collect();
            for (index, say) in lines {
                self.tail.push(Confirmed { index, say, decided_here: index.number() <= self.restored });
            }
        }
    }

    /// Returns the last confirmed lines that a history of this lineage and length has too, for a newcomer. The log may
    /// have switched histories before its events have reached this memory.
    pub(super) fn lines_in(&self, (lineage, decided): &(Lineage<PeerId>, u64)) -> Vec<(Index, Say)> {
        let is_shared = |line: &&Confirmed| {
            let origin = if line.decided_here { &self.decided_in } else { &self.welcomed_in };
            line.index.number() <= *decided && origin.agrees(lineage, line.index.number())
        };
        self.tail.iter().filter(is_shared).map(|line| (line.index, line.say.clone())).collect()
    }

    /// Returns the last confirmed lines.
    pub(super) fn lines(&self) -> Vec<(Index, Say)> {
        self.tail.iter().map(|line| (line.index, line.say.clone())).collect()
    }

    /// Returns the last confirmed lines, and notes that the application gets them now.
    pub(super) fn deliver(&mut self) -> Vec<(Index, Say)> {
        let is_restored = |line: &&Confirmed| line.decided_here && line.index.number() <= self.restored;
        self.shown_from = self.tail.iter().find(is_restored).map(|line| line.index);
        self.lines()
    }

    /// Adds lines that the log has decided, from the place `index` on.
    pub(super) fn remember(&mut self, index: Index, lines: &Batch) {
        self.tail.extend(index, lines);
    }

    /// Notes that the log has learnt the places from `first` to `last`, and all before them. The application knows
    /// these places, whichever run of the member confirmed them.
    pub(super) fn learn(&mut self, first: Index, last: Index) {
        self.restored = self.restored.min(first.number() - 1);
        self.tail.learn(last);
    }

    /// Forgets the learnt lines from this place on: the log has taken them back.
    pub(super) fn unlearn(&mut self, index: Index) {
        self.tail.remove(|line| line.decided_here && line.index >= index);
    }

    /// Returns the last place up to which a log of this lineage has the learnt lines too.
    pub(super) fn kept(&self, lineage: &Lineage<PeerId>) -> u64 {
        self.decided_in.shared(lineage)
    }

    /// Notes the lineage of the log. After a jump, returns the learnt lines that have no place any more, the last
    /// first.
    ///
    /// The log jumps if it goes on from a snapshot of the first `skipped` places. The lines from before would end in a
    /// gap, so this forgets them. The log also jumps if it gives up its history for another, and no longer has all of
    /// it in memory.
    pub(super) fn note_jump(&mut self, lineage: &Lineage<PeerId>, jumps: u64, skipped: u64) -> Vec<(Index, Say)> {
        if self.jumps >= jumps {
            // Usually this copies nothing.
            if self.decided_in != *lineage {
                self.decided_in = lineage.clone();
            }
            return Vec::new();
        }
        self.jumps = jumps;
        let decided_in = std::mem::replace(&mut self.decided_in, lineage.clone());
        // The lines of the welcome end at the leader's place of that time.
        let ends_early = self.welcomed_to < skipped;
        let mut forgotten = self.tail.remove(|line| line.decided_here);
        self.tail.remove(|line| ends_early && line.index.number() <= skipped);
        forgotten.retain(|(index, _)| !decided_in.agrees(lineage, index.number()));
        forgotten
    }

    /// Returns true if the log contradicts the welcome: at a place that both have reached, it is of another history.
    pub(super) fn is_refuted(&self, lineage: &Lineage<PeerId>, decided: u64) -> bool {
        let seen = decided.min(self.welcomed_to);
        seen > 0 && !self.welcomed_in.agrees(lineage, seen)
    }

    /// Forgets the lines of the welcome, except those in a history that the log shares. Returns the forgotten ones, the
    /// last first.
    pub(super) fn forget_welcome(&mut self, lineage: &Lineage<PeerId>) -> Vec<(Index, Say)> {
        self.welcomed_to = self.welcomed_to.min(self.welcomed_in.shared(lineage));
        self.tail.remove(|line| !line.decided_here && !self.welcomed_in.agrees(lineage, line.index.number()))
    }

    /// Returns true if the application got this line as an earlier one. It does not get the line again from a pool.
    pub(super) fn was_delivered(&self, id: MessageId) -> bool {
        self.delivered.contains(&id)
            || self.shown_before.get(&id.session).is_some_and(|shown| shown.contains(&id.number))
    }

    pub(super) fn note_shown(&mut self, lines: BTreeMap<Session, Range<u64>>) {
        self.shown_before = lines;
    }

    /// Returns the lines of the welcome that the log still lacks when its time is over: the peers that had them may be
    /// gone. They come once, the last first.
    pub(super) fn poll_offer(&mut self, decided: u64, now: Instant) -> Vec<Say> {
        if self.offer_at.is_none_or(|at| now < at) {
            return Vec::new();
        }
        self.offer_at = None;
        self.missing(decided).rev().map(|(_, say)| say.clone()).collect()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.offer_at
    }

    /// Returns the lines of the welcome that the log does not have yet.
    pub(super) fn missing(&self, decided: u64) -> impl DoubleEndedIterator<Item = (Index, &Say)> {
        let missing = self.tail.iter().filter(move |line| !line.decided_here && line.index.number() > decided);
        missing.map(|line| (line.index, &line.say))
    }

    /// Returns the place and the lineage up to which the leader's welcome knew the history.
    pub(super) fn welcomed(&self) -> (Lineage<PeerId>, u64) {
        (self.welcomed_in.clone(), self.welcomed_to)
    }

    /// Returns true if a line at this place, in a log of this lineage, counts as an earlier one. The lineage matters:
    /// the group may have given up the welcome's history before this newcomer learnt it.
    pub(super) fn was_welcomed(&self, index: Index, lineage: &Lineage<PeerId>) -> bool {
        index.number() <= self.welcomed_to && self.welcomed_in.agrees(lineage, index.number())
    }

    /// Returns the last place whose lines count as earlier ones, or 0.
    pub(super) fn last_welcomed(&self) -> u64 {
        self.welcomed_to
    }

    /// Returns true if the application knows the log's line at this place, from this run or the one before.
    pub(super) fn was_shown(&self, index: Index) -> bool {
        index.number() > self.restored || self.shown_from.is_some_and(|from| from <= index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::body::Body;
    use crate::clock;

    fn said(place: u64) -> (Index, Say) {
        let line = crate::body::Line {
            name: "al".parse().unwrap(),
            sent_at: crate::Timestamp::from_millis(0),
            text: "Hi".into(),
        };
        let body = overlay::encode(&Body::Line(line)).unwrap().into();
        let id = MessageId { session: history::Session::new(uuid::Uuid::nil()), number: place };
        (Index::new(place).unwrap(), Say { id, lamport: place + 1, after: None, heads: Vec::new(), body, author: None })
    }

    #[test]
    fn the_last_hundred_lines_are_remembered_in_order_and_once() {
        let mut recent = Recent::new((Lineage::default(), 0), Vec::new());
        for place in (1..=150).chain(100..=150) {
            let (index, say) = said(place);
            recent.remember(index, &say.into());
        }
        let places: Vec<_> = recent.lines().iter().map(|(index, _)| index.number()).collect();
        assert_eq!(places, (51..=150).collect::<Vec<_>>());
    }

    fn places(recent: &Recent) -> Vec<u64> {
        recent.lines().iter().map(|(index, _)| index.number()).collect()
    }

    /// Returns the lineage of a log that this peer founded.
    fn founded(n: u128) -> Lineage<PeerId> {
        Lineage::known_from(1, history::Regime::founded(PeerId::new(uuid::Uuid::from_u128(n))))
    }

    #[test]
    fn a_newcomer_gets_no_line_of_a_history_that_the_log_has_just_left() {
        let recent = Recent::new((founded(1), 9), (1..=9).map(said).collect());
        let logs = [(founded(1), 9), (founded(1), 3), (founded(2), 9)];
        assert_eq!(logs.map(|log| recent.lines_in(&log).len()), [9, 3, 0]);
    }

    #[test]
    fn what_lost_its_place_is_no_longer_remembered() {
        let mut recent = Recent::new((Lineage::default(), 9), (1..=9).map(said).collect());
        recent.unlearn(Index::new(7).unwrap());
        assert_eq!(places(&recent), [1, 2, 3, 4, 5, 6]);
    }

    #[test]
    fn what_was_learnt_of_another_history_is_forgotten_where_the_log_gave_way_beyond_its_memory() {
        let mut recent = Recent::new((founded(1), 9), (1..=9).map(said).collect());
        assert!(recent.note_jump(&founded(1), 0, 0).is_empty());
        assert!(recent.note_jump(&founded(2), 0, 0).is_empty(), "told place by place");
        let lost = recent.note_jump(&founded(3), 1, 20);
        assert_eq!(lost.iter().map(|(index, _)| index.number()).collect::<Vec<_>>(), (1..=9).rev().collect::<Vec<_>>());
        assert!(places(&recent).is_empty());
    }

    #[test]
    fn what_stands_before_a_snapshot_is_forgotten_for_newcomers_and_keeps_its_place() {
        let mut recent = Recent::new((founded(1), 9), (1..=9).map(said).collect());
        assert!(recent.note_jump(&founded(1), 1, 20).is_empty(), "nothing waits again");
        assert!(places(&recent).is_empty(), "and nothing is shown that a gap follows");
    }

    #[test]
    fn what_a_newcomer_was_told_is_forgotten_if_its_log_goes_on_from_a_later_snapshot() {
        for (skipped, kept) in [(9, 9), (10, 0)] {
            let mut recent = Recent::new((Lineage::default(), 0), Vec::new());
            recent.adopt((founded(1), 9), (1..=9).map(said).collect(), clock::start());
            assert!(recent.note_jump(&founded(1), 1, skipped).is_empty());
            assert_eq!(places(&recent).len(), kept);
        }
    }

    #[test]
    fn what_was_told_of_another_history_counts_for_nothing_once_the_log_shows_which_it_has() {
        let mut recent = Recent::new((Lineage::default(), 0), Vec::new());
        let index = |place| Index::new(place).unwrap();
        recent.adopt((founded(1), 9), (1..=9).map(said).collect(), clock::start());
        assert!(recent.was_welcomed(index(3), &founded(1)));
        assert!(!recent.was_welcomed(index(3), &founded(2)));
        recent.unlearn(index(2));
        assert_eq!(places(&recent).len(), 9, "these are not the log's");
        recent.learn(index(1), index(7));
        assert!(!recent.is_refuted(&founded(1), 7) && recent.is_refuted(&founded(2), 7));
        let told = recent.forget_welcome(&founded(2));
        assert_eq!(told.iter().map(|(index, _)| index.number()).collect::<Vec<_>>(), [9, 8]);
        assert_eq!(places(&recent), [1, 2, 3, 4, 5, 6, 7]);
        assert!(!recent.was_welcomed(index(3), &founded(1)));
        assert!(recent.was_delivered(said(9).1.id), "it was shown, whatever became of its place");
    }
}
