//! The rules of one pool, checked against all that goes in and comes out.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::{Event, Limits, LogRecord, MessageId, Pool, Session};

/// More than any batch of these runs weighs.
const HEAVIEST: usize = 5_000;

/// The record of one pool.
#[derive(Clone, Default)]
pub(crate) struct Check {
    /// Of each session the number after the last that was shown, skipped, or below the baseline.
    had: BTreeMap<Session, u64>,
    arrived: BTreeMap<MessageId, Instant>,
}

impl Check {
    /// The record of a newcomer that adopts the baseline of the pool with this record: the records kept there are to
    /// come.
    pub(crate) fn adopted(&self, pool: &Pool<usize>) -> Self {
        let mut had = self.had.clone();
        for record in pool.records() {
            let had = had.entry(record.id.session).or_default();
            *had = record.id.number.min(*had);
        }
        Self { had, arrived: BTreeMap::new() }
    }

    pub(crate) fn arrive(&mut self, id: MessageId, now: Instant) {
        self.arrived.entry(id).or_insert(now);
    }

    pub(crate) fn had(&self, session: Session) -> u64 {
        self.had.get(&session).copied().unwrap_or(0)
    }

    /// Checks one event. `strict` if the session table never overflows.
    pub(crate) fn event(&mut self, pool: &Pool<usize>, event: &Event, strict: bool, now: Instant) {
        match event {
            Event::Delivered(records) => records.records().for_each(|record| self.record(pool, &record, strict, now)),
            Event::Skipped { session, from, to } => {
                let next = self.had(*session);
                assert!(from < to);
                assert!(!strict || *from == next, "skips {from}, had {next}");
                self.had.insert(*session, next.max(*to));
            }
        }
    }

    fn record(&mut self, pool: &Pool<usize>, record: &LogRecord, strict: bool, now: Instant) {
        let next = self.had(record.id.session);
        assert!(next <= record.id.number, "{} is shown twice or late", record.id);
        assert!(!strict || next == record.id.number, "{next} is missing before {}", record.id);
        if strict && pool.counts().left == 0 && pool.counts().skipped == 0 {
            self.causal(pool, record, now);
        }
        self.had.insert(record.id.session, record.id.number + 1);
    }

    /// A record comes after what it follows, or five seconds after it came.
    fn causal(&self, pool: &Pool<usize>, record: &LogRecord, now: Instant) {
        if record.id.session == pool.session() {
            return;
        }
        let waited = now - self.arrived[&record.id];
        for head in &record.heads {
            let delivered = head.number < self.had(head.session);
            assert!(delivered || waited >= Duration::from_secs(5), "{} is shown before {head}", record.id);
        }
    }

    /// The kept records are within their bounds, in order, gapless, and were shown.
    pub(crate) fn kept(&self, pool: &Pool<usize>, limits: &Limits) {
        assert!(pool.weight() < limits.total_bytes + HEAVIEST);
        assert!(pool.sessions() <= limits.sessions);
        assert!(pool.records().map(|record| (record.lamport, record.id.session)).is_sorted());
        let mut sessions = BTreeMap::<Session, Vec<u64>>::new();
        for record in pool.records() {
            let numbers = sessions.entry(record.id.session).or_default();
            numbers.push(record.id.number);
        }
        for (session, numbers) in sessions {
            assert!(numbers.len() as u64 <= limits.session_records);
            assert!(numbers.windows(2).all(|pair| pair[0] + 1 == pair[1]));
            assert_eq!(numbers.last().map(|last| last + 1), Some(self.had(session)));
        }
    }
}
