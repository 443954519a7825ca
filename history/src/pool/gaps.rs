//! Gaps: records that a leader's log needs next, and that its pool has passed over.
//!
//! Usually there are no gaps, because a pool passes over confirmed records only. Two cases differ. After a member gives
//! up its history for another, the records need a new confirmation, and any peer may hold them. A peer that was away
//! for long passes over records that no reachable peer had, and a later one may bring them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use super::limits::{GIVE_UP, Limits, PULL_TIMEOUT};
use super::message::{Range, Want};
use super::stream::Kept;
use crate::{Batch, Eraser, Session};

#[derive(Clone, Debug)]
pub(super) struct Gaps<P> {
    gaps: BTreeMap<Session, Gap<P>>,
}

#[derive(Clone, Debug)]
struct Gap<P> {
    /// The time since which the next record is missing.
    since: Instant,
    /// The number of the first of `records`, or of the missing record if there are none.
    from: u64,
    /// The records received so far, in sequence and each by itself.
    records: Vec<Kept>,
    weight: usize,
    /// The time until which the pool waits for an answer.
    asked: Option<Instant>,
    /// The peers that lack the next missing record, each with the first later number that it has.
    without: BTreeMap<P, Option<u64>>,
}

/// A record that no reachable peer has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Lost {
    /// The record's session.
    pub(crate) session: Session,
    /// The record's number.
    pub(crate) number: u64,
    /// The number of the first later record that a peer has. `None` if no record waits for the lost one.
    pub(crate) next: Option<u64>,
}

impl<P: Copy + Ord> Gaps<P> {
    pub(super) fn new() -> Self {
        Self { gaps: BTreeMap::new() }
    }

    /// Notes that the numbers from `from` on are missing. Returns false if that was known.
    pub(super) fn open(&mut self, session: Session, from: u64, now: Instant) -> bool {
        let is_known = self.gaps.get(&session).is_some_and(|known| (known.from..=known.next()).contains(&from));
        if !is_known {
            self.gaps.insert(session, Gap::new(from, now));
        }
        !is_known
    }

    /// Ends the search below `next`. The gap closes if `next` reaches `lo`, the first number that the pool keeps.
    pub(super) fn pass(&mut self, session: Session, next: u64, lo: u64, now: Instant) {
        let Some(gap) = self.gaps.get_mut(&session) else { return };
        if next >= lo {
            self.gaps.remove(&session);
        } else if gap.next() < next {
            *gap = Gap::new(next, now);
        } else if gap.from < next {
            let passed = usize::try_from(next - gap.from).unwrap_or(usize::MAX).min(gap.records.len());
            gap.weight -= gap.records.drain(..passed).map(|record| record.records.weight()).sum::<usize>();
            gap.from = next;
        }
    }

    pub(super) fn close(&mut self, session: Session) {
        self.gaps.remove(&session);
    }

    pub(super) fn close_all(&mut self) {
        self.gaps.clear();
    }

    /// Erases the records that have come.
    pub(super) fn erase(&mut self, eraser: &dyn Eraser) {
        for gap in self.gaps.values_mut() {
            for record in &mut gap.records {
                if let Some(tombstone) = record.records.erased(eraser, || None).and_then(|mut one| one.pop()) {
                    gap.weight = gap.weight - record.records.weight() + tombstone.weight();
                    record.records = tombstone;
                }
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.gaps.is_empty()
    }

    /// Returns the records of a gap that have already come.
    pub(super) fn records(&self, session: Session) -> impl Iterator<Item = &Batch> {
        self.gaps.get(&session).into_iter().flat_map(|gap| &gap.records).map(|record| &record.records)
    }

    /// Returns a record of a gap that has already come.
    pub(super) fn record(&self, session: Session, number: u64) -> Option<Batch> {
        let gap = self.gaps.get(&session)?;
        let at = usize::try_from(number.checked_sub(gap.from)?).ok()?;
        gap.records.get(at).map(|record| record.records.clone())
    }

    /// Compares the ranges that a peer offers with the gaps. Returns the requests for that peer.
    pub(super) fn handle_offer(&mut self, peer: P, ranges: &[Range], now: Instant) -> Vec<Want> {
        let offered: BTreeMap<Session, &Range> = ranges.iter().map(|range| (range.session, range)).collect();
        let mut wants = Vec::new();
        for (session, gap) in &mut self.gaps {
            let next = gap.next();
            match offered.get(session).filter(|range| next < range.hi) {
                Some(range) if range.lo <= next => {
                    gap.without.remove(&peer);
                    if gap.asked.is_none_or(|until| until <= now) {
                        gap.asked = Some(now + PULL_TIMEOUT);
                        wants.push(Want { session: *session, from: next });
                    }
                }
                later => {
                    gap.without.insert(peer, later.filter(|range| range.lo < range.hi).map(|range| range.lo));
                }
            }
        }
        wants
    }

    /// Takes a record if it is the next missing one and there is room. Returns all records of the gap once they reach
    /// `lo`, and an empty list before that.
    pub(super) fn take(&mut self, record: Kept, lo: u64, limits: &Limits) -> Option<Vec<Kept>> {
        let session = record.records.session();
        let numbers = record.records.numbers();
        let gap = self.gaps.get_mut(&session)?;
        let is_full = gap.records.len() as u64 >= limits.session_records || gap.weight >= limits.session_bytes;
        let is_later = gap.records.last().is_none_or(|last| last.records.lamports() < record.records.lamports());
        if numbers.start != gap.next() || !is_later || is_full {
            return None;
        }
        gap.since = record.came;
        gap.weight += record.records.weight();
        gap.records.push(record);
        gap.without.clear();
        gap.asked = None;
        if gap.next() < lo {
            return Some(Vec::new());
        }
        self.gaps.remove(&session).map(|gap| gap.records)
    }

    /// Forgets a peer that has become unreachable.
    pub(super) fn forget_peer(&mut self, peer: P) {
        for gap in self.gaps.values_mut() {
            gap.without.remove(&peer);
        }
    }

    /// Returns a record that no reachable peer has, after a wait of [`GIVE_UP`].
    pub(super) fn lost(&self, reachable: &BTreeSet<P>, now: Instant) -> Option<Lost> {
        let is_lost =
            |gap: &Gap<P>| gap.since + GIVE_UP <= now && reachable.iter().all(|peer| gap.without.contains_key(peer));
        let (session, gap) = self.gaps.iter().find(|(_, gap)| is_lost(gap))?;
        let next = gap.without.values().flatten().min().copied();
        Some(Lost { session: *session, number: gap.next(), next })
    }
}

impl<P> Gap<P> {
    fn new(from: u64, now: Instant) -> Self {
        Self { since: now, from, records: Vec::new(), weight: 0, asked: None, without: BTreeMap::new() }
    }

    fn next(&self) -> u64 {
        self.from + self.records.len() as u64
    }
}
