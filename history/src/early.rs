//! Live messages that have arrived before earlier ones of their session.
//!
//! The pool takes a session only in order. A busy author is always a little ahead of the log, so without this buffer a
//! pool that had missed one message would have to discard all later ones.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::{Duration, Instant};

use crate::{Batch, Eraser, Message, MessageId, Peer, Pool, Session};

/// The greatest weight of all waiting messages. A session makes room by dropping its oldest, which the log brings first.
const MAX_BYTES: usize = 1 << 20;

/// The most sessions that wait. Each is looked at after every input.
const MAX_SESSIONS: usize = 64;

/// How long a session waits for its gap to be filled.
const MAX_WAIT: Duration = Duration::from_secs(10);

/// How long a session waits before it asks for the end of its gap, which it would otherwise skip with the rest.
const RECAP_DELAY: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Default)]
pub(crate) struct Early {
    sessions: BTreeMap<Session, Waiting>,
    weight: usize,
}

#[derive(Clone, Debug)]
struct Waiting {
    /// In the order of their numbers.
    batches: VecDeque<Batch>,
    /// `None` once the recap has been asked for.
    recap_at: Option<Instant>,
    until: Instant,
}

impl Early {
    /// Keeps messages if the pool cannot take them yet.
    pub(crate) fn offer<P: Peer>(&mut self, records: &Batch, pool: &Pool<P>, now: Instant) {
        let session = records.session();
        let has_room = self.sessions.len() < MAX_SESSIONS || self.sessions.contains_key(&session);
        if records.numbers().start <= pool.next(session) || !has_room || !pool.is_plausible(records) {
            return;
        }
        let waiting = Waiting { batches: VecDeque::new(), recap_at: Some(now + RECAP_DELAY), until: now + MAX_WAIT };
        let batches = &mut self.sessions.entry(session).or_insert(waiting).batches;
        if batches.back().is_none_or(|last| last.numbers().end <= records.numbers().start) {
            self.weight += records.weight();
            batches.push_back(records.clone());
        } else if batches.front().is_some_and(|first| records.numbers().end == first.numbers().start) {
            self.weight += records.weight();
            batches.push_front(records.clone());
        }
        while self.weight > MAX_BYTES
            && let Some(oldest) = batches.pop_front()
        {
            self.weight -= oldest.weight();
        }
    }

    /// Returns the first waiting message of each session whose recap is due, once.
    pub(crate) fn due_recaps(&mut self, now: Instant) -> impl Iterator<Item = MessageId> {
        self.sessions.values_mut().filter_map(move |waiting| {
            waiting.recap_at.take_if(|at| *at <= now)?;
            waiting.batches.front()?.ids().next()
        })
    }

    /// Makes the pool skip the gaps that have held up live messages for too long.
    pub(crate) fn skip_overdue<P: Peer>(&self, pool: &mut Pool<P>, now: Instant) {
        let overdue = self.sessions.values().filter(|waiting| waiting.until <= now);
        for first in overdue.filter_map(|waiting| waiting.batches.front()) {
            pool.skip_before(first, now);
        }
    }

    /// Gives the pool of the peer `me` the messages whose turn has come, and drops those that are overdue.
    pub(crate) fn release<P: Peer>(&mut self, me: P, pool: &mut Pool<P>, now: Instant) {
        self.sessions.retain(|session, waiting| {
            while let Some(first) = waiting.batches.pop_front() {
                let next = pool.next(*session);
                if next < first.numbers().start && now < waiting.until {
                    waiting.batches.push_front(first);
                    return true;
                }
                self.weight -= first.weight();
                if first.numbers().contains(&next) {
                    pool.handle_message(me, Message::Records(first), now);
                }
            }
            false
        });
    }

    /// Erases the waiting messages.
    pub(crate) fn erase(&mut self, eraser: &dyn Eraser) {
        self.weight = 0;
        for Waiting { batches, .. } in self.sessions.values_mut() {
            *batches = batches.iter().flat_map(|records| records.without_erased(eraser)).collect();
            self.weight += batches.iter().map(Batch::weight).sum::<usize>();
        }
    }

    /// Returns the waiting messages of a session with these numbers.
    pub(crate) fn kept(&self, session: Session, numbers: Range<u64>) -> impl Iterator<Item = Batch> {
        let batches = self.sessions.get(&session).into_iter().flat_map(|waiting| &waiting.batches);
        batches.filter_map(move |records| records.numbered(numbers.clone()))
    }
}
