//! The side of the pool that faces the replicated log: records leave the pool when the log confirms them.
//!
//! The pool keeps each author's unconfirmed records, numbered within a session. If the log decides Ana's record 7,
//! [`Pool::confirm`] drops it together with all her earlier ones. If the pool has not delivered it to the application
//! yet, it does so first, so that each record is shown once, whichever way it came.
//!
//! The other methods serve the code that joins pool and log. The leader reads here which records it can propose, and
//! searches for those that its log needs but its pool has passed over. When two histories merge, the records of the
//! losing one are put back, so that they can be confirmed again.

use std::collections::BTreeMap;
use std::time::Instant;

use super::Pool;
use super::gaps::Lost;
use super::message::{Message, Range, Want};
use super::output::{To, Transmit};
use super::stream::{Kept, Stream};
use crate::{Batch, Eraser, Index, LogRecord, Session, is_tombstone, is_withheld};

impl<P: Copy + Ord + std::fmt::Debug> Pool<P> {
    /// Returns the number of kept records.
    pub fn len(&self) -> usize {
        self.streams.with_records().map(|(_, stream)| stream.len()).sum::<u64>() as usize
    }

    /// Returns true if the pool keeps no record.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns false if the author did not say the records so. This peer knows that if it is the author, or if the pool
    /// keeps another record with one of these ids.
    pub(crate) fn agrees(&self, records: &Batch) -> bool {
        let session = records.session();
        let numbers = records.numbers();
        let is_said = session != self.session || numbers.end <= self.streams.next(session);
        let shown = numbers.start..numbers.end.min(self.streams.delivered(session));
        let kept = self.kept(session, shown);
        let is_same = |kept: Batch| {
            let Some(records) = records.numbered(kept.numbers()) else { return true };
            records == kept || kept.bodies().any(is_withheld) || differ_only_by_erasure(&records, &kept)
        };
        is_said && kept.chain(self.gaps.records(session).cloned()).all(is_same)
    }

    /// Returns true if records that bypass the pool would have passed its checks.
    pub(crate) fn is_plausible(&self, records: &Batch) -> bool {
        super::exchange::is_sound(records, self.horizon()) && self.agrees(records)
    }

    /// Confirms records. Shows those that the pool has not, and drops them with all earlier records of their session.
    /// `last` is the index of the last one.
    pub(crate) fn confirm(&mut self, records: &Batch, last: Index, now: Instant) {
        let session = records.session();
        let numbers = records.numbers();
        self.after = Some(last);
        self.lamport = self.lamport.max(records.lamports().1);
        if self.streams.get(session).is_none() && !self.admit(session, Stream::starting_at(numbers.start, 0), now) {
            return;
        }
        let next = self.streams.next(session);
        if let Some(records) = records.numbered(next..u64::MAX).filter(|records| records.numbers().start == next) {
            self.streams.push(Kept { records, came: now });
        }
        self.fetches.advance(session, self.streams.next(session), now);
        self.missing.advance(session, self.streams.next(session), now);
        self.pass_gap(session, numbers.end, now);
        self.leave_below(session, numbers.end, now);
    }

    /// Confirms all records of a session below `next`. The pool never shows those that it lacks. Returns the number of
    /// the first of these that it has not reported as lost, if it knew the session.
    pub(crate) fn confirmed_below(&mut self, session: Session, next: u64, lamport: u64, now: Instant) -> Option<u64> {
        self.pass_gap(session, next, now);
        self.leave_below(session, next, now);
        let from = self.streams.awaited(session);
        let known = self.streams.get(session).is_some();
        if self.streams.next(session) < next {
            self.skip_confirmed(session, next, lamport, now);
        }
        (known && from < next).then_some(from)
    }

    /// Takes back records that lost their indexes. The pool keeps them again if the next record is the oldest that it
    /// keeps.
    pub(crate) fn take_back(&mut self, records: Batch, now: Instant) {
        self.touched.push(records.session());
        self.streams.put_back(Kept { records, came: now });
    }

    /// Replaces each kept batch by others with the same numbers. Unsent records are dropped, and peers pull them
    /// instead.
    pub(crate) fn replace_records(&mut self, replace: impl FnMut(&Batch) -> Vec<Batch>) {
        self.streams.replace_records(replace);
        self.gaps.close_all();
        self.transmits.retain(|transmit| !matches!(transmit.message, Message::Records(_)));
    }

    /// Erases the records that the pool keeps or has yet to send.
    pub(crate) fn erase(&mut self, eraser: &dyn Eraser) {
        self.streams.replace_records(|records| records.without_erased(eraser));
        self.gaps.erase(eraser);
        for transmit in std::mem::take(&mut self.transmits) {
            match &transmit.message {
                Message::Records(records) => {
                    records
                        .without_erased(eraser)
                        .into_iter()
                        .for_each(|records| self.send_records(transmit.to, records));
                }
                _ => self.transmits.push_back(transmit),
            }
        }
    }

    /// Stops waiting for a peer's answers, so that its next digest is followed by new pulls.
    pub(crate) fn forget_pulls(&mut self, peer: P) {
        self.fetches.forget_peer(peer);
    }

    /// Sends the own unconfirmed records to a peer, as if it had pulled them.
    pub(crate) fn repeat_own(&mut self, peer: P) {
        self.answer(peer, &[Want { session: self.session, from: self.lowest(self.session) }]);
    }

    /// Returns a session of which the pool has shown records since the log last asked.
    pub(crate) fn pop_delivered(&mut self) -> Option<Session> {
        self.touched.pop()
    }

    /// Forgets these sessions, because the log does not ask for them.
    pub(crate) fn forget_delivered(&mut self) {
        self.touched.clear();
    }

    /// Returns the sessions with kept records.
    pub(crate) fn with_records(&self) -> Vec<Session> {
        self.streams.with_records().map(|(session, _)| session).collect()
    }

    /// Returns the kept records of a session with these numbers, in their order.
    pub(crate) fn kept(&self, session: Session, numbers: std::ops::Range<u64>) -> impl Iterator<Item = Batch> {
        self.streams.get(session).into_iter().flat_map(move |stream| stream.numbered(numbers.clone()))
    }

    /// Returns the record of `session` with this number and those that came with it, if the pool keeps and has shown
    /// them.
    pub(crate) fn delivered_records(&self, session: Session, number: u64) -> Option<Batch> {
        let stream = self.streams.get(session)?;
        if number < stream.lo() {
            return self.gaps.record(session, number);
        }
        stream.numbered(number..stream.delivered()).next()
    }

    /// Returns the number of `session` that the pool shows next.
    pub(crate) fn delivered(&self, session: Session) -> u64 {
        self.streams.delivered(session)
    }

    /// Returns the wanted numbers of each session that have left the pool because the log confirmed them.
    pub(crate) fn wanted_of_log(&mut self, wants: &[Want]) -> BTreeMap<Session, std::ops::Range<u64>> {
        let wants = self.within_table(wants).iter();
        let below = wants.filter_map(|want| Some((want.session, want.from..self.streams.get(want.session)?.lo())));
        below.filter(|(_, numbers)| !numbers.is_empty()).collect()
    }

    /// Handles a message from a peer of another history. This peer's log does not bring the records confirmed there.
    pub(crate) fn handle_message_from_elsewhere(&mut self, from: P, message: Message, now: Instant) {
        self.from_elsewhere = true;
        self.handle_message(from, message, now);
        self.from_elsewhere = false;
    }

    /// Returns the number of `session` that the pool takes next.
    pub(crate) fn next(&self, session: Session) -> u64 {
        self.streams.next(session)
    }

    /// Gives up the missing records before these, so that the pool takes these next.
    pub(crate) fn skip_before(&mut self, records: &Batch, now: Instant) {
        self.fetches.forget(records.session());
        self.missing.forget(records.session());
        self.skip(records.session(), records.numbers().start, records.lamports().0.saturating_sub(1), now);
    }

    /// Returns true if the table has this session.
    pub(crate) fn knows(&self, session: Session) -> bool {
        self.streams.get(session).is_some()
    }

    /// Returns the first number of a session to take that this pool has not reported as lost.
    pub(crate) fn awaited(&self, session: Session) -> u64 {
        self.streams.awaited(session)
    }

    /// Exchanges digests with a reachable peer that has changed to another history, or back to this one.
    pub(crate) fn meet(&mut self, peer: P) {
        if self.reachable.contains(&peer) {
            self.send_digest(peer, true);
        }
    }

    /// Returns true if this pool has passed over a number of a session, and does not keep its record.
    pub(crate) fn has_passed(&self, session: Session, number: u64) -> bool {
        number < self.lowest(session)
    }

    /// Returns the first number of a session that this pool keeps, or else takes next.
    fn lowest(&self, session: Session) -> u64 {
        self.streams.get(session).map_or(0, Stream::lo)
    }

    /// Asks every reachable peer for a record below the kept ones, which the log needs next.
    pub(crate) fn want_below(&mut self, session: Session, from: u64, now: Instant) {
        if self.gaps.open(session, from, now) {
            let everybody: Vec<P> = self.reachable.iter().copied().collect();
            everybody.into_iter().for_each(|peer| self.send_digest(peer, true));
        }
    }

    /// Returns a record below the kept ones that no reachable peer has.
    pub(crate) fn lost(&self, now: Instant) -> Option<Lost> {
        let lost = self.gaps.lost(&self.reachable, now)?;
        let kept = self.oldest(lost.session).map(|records| records.numbers().start);
        Some(Lost { next: lost.next.into_iter().chain(kept).min(), ..lost })
    }

    /// Ends the search for the records of a session below `next`.
    pub(crate) fn pass_gap(&mut self, session: Session, next: u64, now: Instant) {
        if !self.gaps.is_empty() {
            self.gaps.pass(session, next, self.lowest(session), now);
        }
    }

    /// Ends the search for all records of a session below the kept ones.
    pub(crate) fn close_gap(&mut self, session: Session) {
        self.gaps.close(session);
    }

    /// Ends the search for all records below the kept ones.
    pub(crate) fn close_gaps(&mut self) {
        self.gaps.close_all();
    }

    /// Returns the oldest kept records of a session.
    pub(crate) fn oldest(&self, session: Session) -> Option<&Batch> {
        self.streams.get(session)?.first()
    }

    /// Answers a pull with the ranges of these sessions, each from the given number on.
    pub(crate) fn send_rest(&mut self, peer: P, there: &[(Session, u64)]) {
        let range =
            |(session, lo): &(Session, u64)| Some(Range { lo: *lo, ..self.streams.get(*session)?.range(*session) });
        let ranges: Vec<Range> = there.iter().filter_map(range).collect();
        if !ranges.is_empty() && self.reachable.contains(&peer) {
            self.transmits.push_back(Transmit { to: To::One(peer), message: Message::Rest { ranges } });
        }
    }

    fn leave_below(&mut self, session: Session, next: u64, now: Instant) {
        self.let_go(session, next);
        self.settle(session, now);
    }

    fn skip_confirmed(&mut self, session: Session, next: u64, lamport: u64, now: Instant) {
        let awaited = self.streams.awaited(session);
        if self.streams.get(session).is_some() {
            self.streams.close(session);
        }
        if self.admit(session, Stream::starting_at(next, lamport), now) {
            self.streams.write_off(session, awaited);
            self.settle(session, now);
        }
    }
}

/// Returns true if two batches have the same records, apart from the bodies of those that either has erased.
fn differ_only_by_erasure(one: &Batch, other: &Batch) -> bool {
    let is_same = |(one, other): (LogRecord, LogRecord)| {
        let is_erased = is_tombstone(&one.body) || is_tombstone(&other.body);
        if is_erased { LogRecord { body: other.body.clone(), ..one } == other } else { one == other }
    };
    one.count() == other.count() && one.records().zip(other.records()).all(is_same)
}
