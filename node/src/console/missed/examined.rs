//! The messages that were searched for calls while they were unconfirmed (pure).
//!
//! They have no index to go on from. But each author's run numbers its messages, so a few ranges describe a whole pool.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use folkmoot::MessageId;
use history::Session;
use serde::{Deserialize, Serialize};

/// The most ranges remembered: as many as a pool has sessions.
const MAX_SPANS: usize = 4096;

/// The ranges, beginning with those that left the pool longest ago.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Examined(Vec<Span>);

/// The same ranges, arranged for many lookups.
pub(super) struct ExaminedIds(BTreeMap<Session, Vec<RangeInclusive<u64>>>);

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Span {
    session: Session,
    first: u64,
    last: u64,
}

impl Examined {
    /// Adds all entries of a pool.
    pub(super) fn add(&mut self, pool: &BTreeSet<MessageId>) {
        let mut added = Vec::<Span>::new();
        for &MessageId { session, number } in pool {
            match added.last_mut() {
                Some(span) if span.session == session && span.last + 1 == number => span.last = number,
                _ => added.push(Span { session, first: number, last: number }),
            }
        }
        self.0.retain(|span| !span.ids().all(|id| pool.contains(&id)));
        self.0.extend(added);
        self.0.drain(..self.0.len().saturating_sub(MAX_SPANS));
    }

    pub(super) fn ids(&self) -> ExaminedIds {
        let mut by_session = BTreeMap::<_, Vec<_>>::new();
        for span in &self.0 {
            by_session.entry(span.session).or_default().push(span.first..=span.last);
        }
        ExaminedIds(by_session)
    }
}

impl ExaminedIds {
    pub(super) fn contains(&self, id: MessageId) -> bool {
        self.0.get(&id.session).is_some_and(|ranges| ranges.iter().any(|range| range.contains(&id.number)))
    }
}

impl Span {
    fn ids(self) -> impl Iterator<Item = MessageId> {
        (self.first..=self.last).map(move |number| MessageId { session: self.session, number })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_growing_pool_takes_one_range_and_a_gap_stays_unexamined() {
        let id = |number| MessageId { session: Session::new(uuid::Uuid::nil()), number };
        let mut examined = Examined::default();
        for pool in [0..2, 0..3, 5..7] {
            examined.add(&pool.map(id).collect());
        }
        let known: Vec<_> = (0..9).filter(|number| examined.ids().contains(id(*number))).collect();
        assert_eq!(known, [0, 1, 2, 5, 6]);
        assert_eq!(examined.0.len(), 2);
    }
}
