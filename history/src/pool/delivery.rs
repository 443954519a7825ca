//! Delivers the pool's records to the application in causal order, and removes them.
//!
//! Ben answers Ana's question, and his answer may reach this peer first. Each record names the records that it follows,
//! its *heads*, so the answer is held until the question has been shown. It waits for [`MAX_HOLD`] at most, because the
//! question may be lost with its author. Showing one record can release others, which [`Pool::settle`] follows up.
//!
//! Only `let_go` removes a record, and it first shows any that are still held. So no record leaves the pool unseen.

use std::time::Instant;

use super::limits::MAX_HOLD;
use super::output::Event;
use super::stream::Stream;
use super::{Pool, stream::Kept};
use crate::Session;

impl<P: Copy + Ord> Pool<P> {
    /// Takes the next records of a known session, and shows those that are ready.
    pub(super) fn keep(&mut self, kept: Kept, now: Instant) {
        let session = kept.records.session();
        self.streams.push(kept);
        self.settle(session, now);
    }

    /// Shows all records that are ready after a change in `session`, there and in the sessions that waited for it.
    pub(super) fn settle(&mut self, session: Session, now: Instant) {
        let mut settled = session;
        let mut woken = Vec::new();
        loop {
            self.deliver_ready(settled, now);
            let below = self.streams.settled(settled);
            while let Some(session) = self.causal.pop_woken(settled, below) {
                woken.push(session);
            }
            match woken.pop() {
                Some(session) => settled = session,
                None => return,
            }
        }
    }

    /// Adds a session, and forgets others if the table is full. Returns false if there is no room.
    pub(super) fn admit(&mut self, session: Session, stream: Stream, now: Instant) -> bool {
        while self.streams.len() >= self.limits.sessions {
            let Some(least) = self.streams.least_missed(self.session) else {
                return false;
            };
            self.forget(least, now);
        }
        self.streams.open(session, stream);
        true
    }

    /// Reports the numbers of `session` below `to` as lost, without a change to the kept records. Other peers may lack
    /// those, and no later record needs their place.
    pub(super) fn write_off(&mut self, session: Session, to: u64, now: Instant) {
        let from = self.streams.awaited(session);
        if from < to {
            self.streams.write_off(session, to);
            self.note_lost(session, from, to);
            self.settle(session, now);
        }
    }

    /// Goes on with `session` at `to`, for the records from there on. Its kept records leave, because a range has no
    /// gaps.
    pub(super) fn skip(&mut self, session: Session, to: u64, lamport: u64, now: Instant) {
        let from = self.streams.awaited(session);
        if to <= self.streams.next(session) {
            return;
        }
        let lamport = match self.streams.get(session) {
            Some(stream) => {
                let lamport = lamport.max(stream.lamport());
                self.clear(session, now);
                self.streams.close(session);
                lamport
            }
            None => lamport,
        };
        if self.admit(session, Stream::starting_at(to, lamport), now) {
            self.streams.write_off(session, from);
            self.note_lost(session, from, to);
            self.settle(session, now);
        }
    }

    fn note_lost(&mut self, session: Session, from: u64, to: u64) {
        if from < to {
            self.counts.skipped += to - from;
            self.events.push_back(Event::Skipped { session, from, to });
        }
    }

    /// Shows the records of `session` up to the first that has to wait.
    fn deliver_ready(&mut self, session: Session, now: Instant) {
        if self.causal.contains(session) {
            return;
        }
        while let Some(kept) = self.streams.get(session).and_then(Stream::undelivered) {
            let until = kept.came + MAX_HOLD;
            let missing = kept.records.heads().iter().find(|id| !self.streams.is_settled(**id));
            match missing {
                Some(head) if now < until => return self.causal.hold(session, *head, until),
                _ => self.deliver(session),
            }
        }
    }

    /// Shows the next records of `session`, even if records that they follow are missing.
    fn deliver(&mut self, session: Session) {
        if self.touched.last() != Some(&session) {
            self.touched.push(session);
        }
        if let Some(records) = self.streams.deliver(session) {
            self.frontier.deliver(&records);
            self.events.push_back(Event::Delivered(records));
        }
    }

    /// Drops the records of `session` below a number. Shows them first if they were held: late is better than never.
    pub(super) fn let_go(&mut self, session: Session, number: u64) {
        let number = number.min(self.streams.next(session));
        while self.streams.delivered(session) < number {
            self.causal.release(session);
            self.deliver(session);
        }
        self.streams.drop_below(session, number);
    }

    /// Drops all records of `session`.
    fn clear(&mut self, session: Session, now: Instant) {
        self.counts.left += self.streams.get(session).map_or(0, Stream::len);
        self.let_go(session, u64::MAX);
        self.settle(session, now);
    }

    /// Forgets `session` and all references to it.
    pub(super) fn forget(&mut self, session: Session, now: Instant) {
        self.clear(session, now);
        self.streams.forget(session);
        self.frontier.forget(session);
        self.fetches.forget(session);
        self.missing.forget(session);
    }
}
