//! Makes the pools of unconfirmed records equal, by anti-entropy: they compare digests, and pull what they lack.
//!
//! An author broadcasts each record once, so a peer that is cut off at that moment misses it. Records are numbered
//! within their author's session, and a pool keeps a range without gaps of each session. A digest is therefore just
//! those ranges. If Ben's pool has Ana's records up to 4, and Carol's digest shows them up to 9, Ben pulls from 5 on.
//! He does the same if record 9 itself arrives. Carol can answer although Ana has gone.
//!
//! A digest also names the *idle* sessions, which keep no records, because a peer may have to ask what became of them.
//! Each run of a member leaves one behind, and comparing thousands every second would keep a quiet group busy. So
//! peers compare all of them when they meet, and afterwards a *sample* in which they take turns.
//!
//! An answer has a size limit, and ends with a `Rest` if there is more. A `Rest` also reveals records that the peer no
//! longer has. The pool then asks all other peers before it skips them: see `missing`.
//!
//! Any peer can send any numbers, so each input is checked, and what no honest pool would send is only counted.

use std::time::Instant;

use rand::RngExt;

use super::Pool;
use super::limits::{LAMPORT_JUMP, MAX_BODY_BYTES, MAX_HEADS, MAX_PULL_ANSWER_BYTES};
use super::message::{Message, Range, Want};
use super::missing::Skip;
use super::output::{To, Transmit};
use super::stream::{Kept, Stream};
use super::streams::SAMPLED_SESSIONS;
use crate::{Batch, Session};

impl<P: Copy + Ord> Pool<P> {
    /// Takes the records that are the next of their session. If records before them are missing, pulls those.
    pub(super) fn handle_records(&mut self, from: P, records: &Batch, now: Instant) {
        let session = records.session();
        if !is_sound(records, self.horizon()) {
            self.counts.malformed += records.count();
            return;
        }
        let next = self.streams.next(session);
        if let Some(known) = records.numbered(0..next) {
            self.take_below(&known, now);
        }
        let Some(new) = records.numbered(next..u64::MAX) else {
            return;
        };
        let (room, bytes) = self.room_for(session);
        // Later digests offer the other records again, until the log has confirmed some of the kept ones.
        let fitting = if bytes > 0 { new.slice(0..room) } else { None };
        let left_out = new.count() - fitting.as_ref().map_or(0, Batch::count);
        match fitting {
            // No other peer can have records of this session that this pool has not said.
            _ if session == self.session => self.counts.malformed += new.count(),
            Some(records) if records.numbers().start > next => self.pull_gap(from, &new, now),
            fitting => {
                self.counts.refused += left_out;
                fitting.into_iter().for_each(|records| self.take(&records, now));
            }
        }
    }

    /// Pulls the records that a digest or a rest offers and this pool lacks.
    pub(super) fn compare(&mut self, peer: P, ranges: &[Range], now: Instant) {
        let ranges = self.within_table(ranges);
        let wants = ranges.iter().filter_map(|range| self.handle_offer(peer, *range, now)).collect();
        self.pull(peer, wants);
    }

    /// Pulls the records that a digest offers out of those missing below the kept ones.
    pub(super) fn fill_gaps(&mut self, peer: P, ranges: &[Range], now: Instant) {
        if !self.gaps.is_empty() {
            let ranges = self.within_table(ranges);
            let wants = self.gaps.handle_offer(peer, ranges, now);
            self.pull(peer, wants);
        }
    }

    /// Answers a pull with records up to a size limit, and then with the ranges of the unfinished sessions.
    pub(super) fn answer(&mut self, peer: P, wants: &[Want]) {
        let wants = self.within_table(wants);
        let mut room = MAX_PULL_ANSWER_BYTES;
        let mut found = Vec::new();
        let mut ranges = Vec::new();
        for Want { session, from } in wants.iter().copied() {
            let Some(stream) = self.streams.get(session) else {
                continue;
            };
            if from < stream.lo() {
                // The log answers for confirmed records.
                continue;
            }
            for records in stream.numbered(from..u64::MAX) {
                let Some(left) = room.checked_sub(records.weight()) else {
                    ranges.push(stream.range(session));
                    break;
                };
                room = left;
                found.extend(records.records());
            }
        }
        // Records that were said one by one travel together.
        Batch::gather(found).into_iter().for_each(|records| self.send_records(To::One(peer), records));
        if !ranges.is_empty() {
            self.send(peer, Message::Rest { ranges });
        }
    }

    /// Sends records.
    pub(crate) fn send_records(&mut self, to: To<P>, records: Batch) {
        self.transmits.push_back(Transmit { to, message: Message::Records(records) });
    }

    /// Goes on with a pull that the peer has answered in part.
    pub(super) fn handle_rest(&mut self, peer: P, ranges: &[Range], now: Instant) {
        let ranges = self.within_table(ranges);
        ranges.iter().for_each(|range| self.fetches.answered(range.session, peer));
        // If a range begins above the next number, the peer has the wanted records neither in its pool nor in its log.
        let is_lost = |range: &&Range| {
            let is_of_others = range.session != self.session && range.is_sound(self.horizon());
            // A full pool has refused the records of the answer, which is no sign that they are lost.
            let is_beyond = range.lo > self.streams.next(range.session) && self.can_take(range.session);
            is_of_others && is_beyond && !self.is_written_off(range)
        };
        let lost: Vec<Range> = ranges.iter().filter(is_lost).copied().collect();
        if lost.iter().any(|range| !self.missing.contains(range.session)) {
            // Another peer may have some of these records.
            let everybody: Vec<P> = self.reachable.iter().copied().collect();
            everybody.into_iter().for_each(|peer| self.send_digest(peer, true));
        }
        let skips: Vec<_> = lost.iter().filter_map(|range| self.missing.offer(peer, *range, now)).collect();
        let wants = skips.into_iter().filter_map(|skip| self.skip_to(skip, now)).collect();
        self.pull(peer, wants);
        let is_there = |range: &&Range| range.lo <= self.streams.next(range.session);
        let there: Vec<Range> = ranges.iter().filter(is_there).copied().collect();
        self.compare(peer, &there, now);
    }

    /// Exchanges samples with one random reachable peer.
    pub(super) fn exchange(&mut self) {
        if self.reachable.is_empty() {
            return;
        }
        let at = self.rng.random_range(0..self.reachable.len());
        if let Some(peer) = self.reachable.iter().nth(at).copied() {
            let ranges = self.streams.sample();
            self.send(peer, Message::Digest { ranges, reply: true });
        }
    }

    /// Answers a sample with a sample, and a whole digest with a whole one.
    pub(super) fn answer_digest(&mut self, peer: P, theirs: &[Range]) {
        // The message has no flag for this, but a sample that leaves anything out has exactly so many idle sessions.
        // A whole digest that has as many by chance gets the rest in later samples.
        let is_sample = theirs.iter().filter(|range| range.lo == range.hi).count() == SAMPLED_SESSIONS;
        let ranges = if is_sample { self.streams.sample() } else { self.streams.ranges() };
        self.send(peer, Message::Digest { ranges, reply: false });
    }

    /// Sends this pool's whole digest to a peer.
    pub(super) fn send_digest(&mut self, peer: P, reply: bool) {
        let ranges = self.streams.ranges();
        self.send(peer, Message::Digest { ranges, reply });
    }

    /// Skips the records that no reachable peer has offered for long enough.
    pub(super) fn give_up(&mut self, now: Instant) {
        for skip in self.missing.due(now) {
            let want = self.skip_to(skip, now);
            self.pull(skip.peer, want.into_iter().collect());
        }
    }

    /// Takes records that are the next of their session.
    fn take(&mut self, records: &Batch, now: Instant) {
        let session = records.session();
        let numbers = records.numbers();
        let (first, last) = records.lamports();
        let stream = self.streams.get(session);
        if stream.is_some_and(|stream| stream.has_begun() && first <= stream.lamport()) {
            self.counts.malformed += records.count();
            return;
        }
        let begun = stream.is_some_and(Stream::has_begun);
        if stream.is_none() && !self.admit(session, Stream::starting_at(0, 0), now) {
            self.counts.refused += records.count();
            return;
        }
        self.lamport = self.lamport.max(last);
        self.missing.advance(session, numbers.end, now);
        // The pool may have shown the records up to its floor before it forgot their session.
        let expired =
            if begun { 0 } else { self.streams.floor().saturating_add(1).saturating_sub(first).min(records.count()) };
        if expired > 0 {
            self.counts.refused += expired;
            self.streams.pass_over(session, numbers.start + expired, first + expired - 1);
        }
        if let Some(records) = records.slice(expired..u64::MAX) {
            self.keep(Kept { records, came: now }, now);
        }
        self.pull_more(session, now);
    }

    /// Takes records that are missing below the kept ones.
    fn take_below(&mut self, records: &Batch, now: Instant) {
        let session = records.session();
        if self.gaps.is_empty() {
            self.counts.duplicates += records.count();
            return;
        }
        for record in records.records() {
            let lo = self.streams.get(session).map_or(0, Stream::lo);
            match self.gaps.take(Kept { records: record.into(), came: now }, lo, &self.limits) {
                Some(records) => {
                    self.touched.push(session);
                    records.into_iter().rev().for_each(|record| self.streams.put_back(record));
                }
                None => self.counts.duplicates += 1,
            }
        }
    }

    /// Asks another peer for more of `session`, if a record has just ended its pull.
    fn pull_more(&mut self, session: Session, now: Instant) {
        let next = self.streams.next(session);
        if let Some((peer, hi)) = self.fetches.advance(session, next, now) {
            let want = self.want(session, peer, hi, now);
            self.pull(peer, want.into_iter().collect());
        }
    }

    /// Pulls the records missing before these from their sender.
    fn pull_gap(&mut self, from: P, records: &Batch, now: Instant) {
        let session = records.session();
        let expired = self.streams.get(session).is_none() && records.lamports().1 <= self.streams.floor();
        if expired {
            self.counts.refused += records.count();
        } else if self.reachable.contains(&from) {
            let want = self.want(session, from, records.numbers().end, now);
            self.pull(from, want.into_iter().collect());
        }
    }

    /// Compares an offered range with the kept records. Returns the request for `peer`, if any.
    fn handle_offer(&mut self, peer: P, range: Range, now: Instant) -> Option<Want> {
        if !range.is_sound(self.horizon()) {
            self.counts.malformed += 1;
            return None;
        }
        self.lamport = self.lamport.max(range.lamport);
        let stream = self.streams.get(range.session);
        let next = stream.map_or(0, Stream::next);
        let expired = stream.is_none() && range.lamport <= self.streams.floor();
        if range.hi <= next || self.is_written_off(&range) || expired || range.session == self.session {
            return None;
        }
        if range.lo > next && range.lo == range.hi && !self.from_elsewhere {
            // The peer keeps no records of this session, as a newcomer does. That does not show whether other peers
            // have them.
            return None;
        }
        if range.lo > next {
            // The peer has confirmed the missing records. They come with the log or, from another history, in answer to
            // a pull. If the peer has lost them, its answer says so. After such an answer, this pool skips to the
            // records that peers offer.
            if self.missing.contains(range.session)
                && let Some(skip) = self.missing.offer(peer, range, now)
            {
                return self.skip_to(skip, now);
            }
            return self.want(range.session, peer, range.hi, now);
        }
        self.missing.met(range.session);
        self.want(range.session, peer, range.hi, now)
    }

    /// Returns true if a peer only says again that records are lost.
    fn is_written_off(&self, range: &Range) -> bool {
        range.lo == range.hi && range.hi <= self.streams.awaited(range.session)
    }

    fn skip_to(&mut self, skip: Skip<P>, now: Instant) -> Option<Want> {
        let Range { session, hi, lamport, .. } = skip.range;
        self.fetches.forget(session);
        if skip.to == hi && self.streams.get(session).is_some_and(|stream| stream.len() > 0) {
            self.missing.forget(session);
            self.write_off(session, hi, now);
            return None;
        }
        self.skip(session, skip.to, lamport, now);
        (skip.to < hi).then(|| self.want(session, skip.peer, hi, now))?
    }

    /// Returns the request for `peer`, which has `session` up to `hi`. Returns `None` while another pull is under way,
    /// or while the pool would refuse the answer.
    fn want(&mut self, session: Session, peer: P, hi: u64, now: Instant) -> Option<Want> {
        let from = self.streams.next(session);
        (self.can_take(session) && self.fetches.ask(session, peer, hi, now)).then_some(Want { session, from })
    }

    fn can_take(&self, session: Session) -> bool {
        let (records, bytes) = self.room_for(session);
        records > 0 && bytes > 0
    }

    fn pull(&mut self, peer: P, wants: Vec<Want>) {
        if !wants.is_empty() {
            self.send(peer, Message::Pull { wants });
        }
    }

    fn send(&mut self, peer: P, message: Message) {
        let to = To::One(peer);
        self.transmits.push_back(Transmit { to, message });
    }

    /// Returns as many of `items` as the session table has room for. An honest peer sends no more.
    pub(crate) fn within_table<'a, T>(&mut self, items: &'a [T]) -> &'a [T] {
        let (within, beyond) = items.split_at(items.len().min(self.limits.sessions));
        self.counts.malformed += beyond.len() as u64;
        within
    }

    /// Returns the greatest Lamport time to believe.
    pub(super) fn horizon(&self) -> u64 {
        self.lamport.saturating_add(LAMPORT_JUMP)
    }
}

/// Returns true if an honest pool could have sent these records. `horizon` is the greatest Lamport time to believe.
pub(super) fn is_sound(records: &Batch, horizon: u64) -> bool {
    let (first, last) = records.lamports();
    records.numbers().start < first
        && last <= horizon
        && records.heads().len() <= MAX_HEADS
        && records.bodies().all(|body| body.len() <= MAX_BODY_BYTES)
}
