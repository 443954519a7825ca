//! Applies the log's decisions to the pool of unconfirmed records, and tells the application of both in a consistent
//! order.
//!
//! Usually the pool has shown Ana's message to the application before the log decides it, and the decision only takes
//! it out of the pool. But her message 7 may first arrive with the log, while her message 8 already waits for it. The
//! application must then get 7 once, as part of the decision, and 8 only after that. So the events of pool and log are
//! merged here.
//!
//! Records also go the other way. If the log drops entries, because another leader's log or another history has won,
//! they return to the pool, from which they can be confirmed again.

use std::collections::VecDeque;
use std::time::Instant;

use crate::early::Early;
use crate::event::HistoryEvent;
use crate::flow::Flow;
use crate::log::{Alarm, Entry, Log, LogEvent, Peer, Piece};
use crate::pool::{Event, Message, Pool};
use crate::withholding::{Fate, Move, Withholding};
use crate::{Batch, Index, Session, is_withheld, pulls};

/// The parts of a history, while it handles the events of its log.
pub(crate) struct Confirmation<'a, P> {
    pub(crate) pool: &'a mut Pool<P>,
    pub(crate) log: &'a mut Log<P>,
    pub(crate) early: &'a mut Early,
    pub(crate) flow: &'a mut Flow<P>,
    pub(crate) withholding: &'a mut Withholding<P>,
    pub(crate) events: &'a mut VecDeque<HistoryEvent<P>>,
}

impl<P: Peer> Confirmation<'_, P> {
    /// Handles all events that the log has.
    pub(crate) fn run(&mut self, now: Instant) {
        let moved = self.withholding.follow(self.log, now);
        if moved == Some(Move::Left) {
            *self.early = Early::default();
            self.pool.replace_records(|records| self.withholding.give_up(records));
        }
        while let Some(mut event) = self.log.poll_event() {
            if let (LogEvent::Dropped(dropped), Some(Move::Left)) = (&mut event, moved) {
                *dropped = dropped.iter().flat_map(|records| self.withholding.give_up(records)).collect();
            }
            self.handle(event, now);
        }
        if moved.is_some() {
            for peer in self.log.reachable() {
                pulls::start_over(peer, self.pool, self.log, self.withholding.filter);
            }
        }
    }

    fn handle(&mut self, event: LogEvent<P>, now: Instant) {
        match &event {
            LogEvent::Decided { index, piece, applies } => return self.confirm(*index, piece.clone(), *applies, now),
            LogEvent::Undecided { index, entry } => {
                if let Entry::Record(record) = &**entry {
                    for records in self.withholding.give_up(&record.clone().into()) {
                        self.pool.take_back(records, now);
                    }
                    self.events.push_back(HistoryEvent::Unconfirmed { id: record.id, was: *index });
                }
            }
            LogEvent::Dropped(records) => {
                let me = self.log.me();
                records.iter().for_each(|records| self.pool.handle_message(me, Message::Records(records.clone()), now));
            }
            LogEvent::Skipped { .. } => {
                let rows: Vec<_> = self.log.applied().rows().collect();
                for row in rows {
                    self.pass_over(row.session, row.next, row.lamport, now);
                }
            }
            _ => {}
        }
        self.events.push_back(HistoryEvent::Log(event));
    }

    fn confirm(&mut self, index: Index, piece: Piece<P>, applies: bool, now: Instant) {
        self.flow.note_decided(piece.weight());
        let mut unseen = None;
        let mut later = Vec::new();
        match &piece {
            _ if !applies => {}
            Piece::Records(records) => (unseen, later) = self.confirm_records(records, index, now),
            Piece::Other(entry) => {
                if let Entry::Skip { session, next } = **entry {
                    self.leave_out(session, next, now);
                }
            }
        }
        self.events.push_back(HistoryEvent::Decided { index, piece, applies, unseen });
        self.events.extend(later.into_iter().map(HistoryEvent::Said));
    }

    /// Confirms records in the pool. Returns those of them that the pool has not shown before, and the events that come
    /// after them.
    fn confirm_records(&mut self, records: &Batch, index: Index, now: Instant) -> (Option<Batch>, Vec<Event>) {
        let session = records.session();
        let numbers = records.numbers();
        self.withholding.note_confirmed(records);
        let alarm = LogEvent::Alarm(Alarm::Altered { index: index.number() });
        self.events.extend((!self.pool.agrees(records)).then_some(HistoryEvent::Log(alarm)));
        // The records that the pool has shown so far were said, not confirmed.
        while let Some(event) = self.pool.poll_event() {
            self.events.push_back(HistoryEvent::Said(event));
        }
        let before = self.pool.delivered(session);
        let last = Index::new(index.number() + records.count() - 1).unwrap_or(index);
        self.pool.confirm(records, last, now);
        let unseen = records.numbered(before..self.pool.delivered(session));
        // The pool may show other records only because of these, such as their author's next. They come after them.
        let mut later = Vec::new();
        let mut is_shown = false;
        while let Some(event) = self.pool.poll_event() {
            match event {
                Event::Delivered(shown) if shown.session() == session && shown.numbers().start < numbers.end => {
                    is_shown = true;
                    later.extend(shown.numbered(numbers.end..u64::MAX).map(Event::Delivered));
                }
                event if is_shown => later.push(event),
                event => self.events.push_back(HistoryEvent::Said(event)),
            }
        }
        (unseen, later)
    }

    /// Skips the records of a session below `to`, which get no index because no peer has them. If this peer has not
    /// shown them, it never will.
    fn leave_out(&mut self, session: Session, to: u64, now: Instant) {
        self.note_fates(session, to, Fate::Skipped);
        let from = self.pool.awaited(session);
        self.pool.confirmed_below(session, to, 0, now);
        if from < to {
            self.events.push_back(HistoryEvent::Said(Event::Skipped { session, from, to }));
        }
    }

    /// Counts all records of a session below `to` as confirmed.
    fn pass_over(&mut self, session: Session, to: u64, lamport: u64, now: Instant) {
        self.note_fates(session, to, Fate::Unknown);
        if let Some(from) = self.pool.confirmed_below(session, to, lamport, now) {
            self.events.push_back(HistoryEvent::Said(Event::Skipped { session, from, to }));
        }
    }

    /// Records the own writes that the log passes without confirming them, so that their callers get an error.
    fn note_fates(&mut self, session: Session, to: u64, fate: Fate) {
        if session != self.pool.session() {
            return;
        }
        for records in self.pool.kept(session, 0..to) {
            for (id, body) in records.ids().zip(records.bodies()) {
                // The leader may have had a placeholder from elsewhere, although this pool still has the write.
                if is_withheld(body) || fate == Fate::Skipped && self.withholding.filter.is_write(body) {
                    self.withholding.note_fate(id, fate);
                }
            }
        }
    }
}
