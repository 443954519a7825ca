//! Remembers which unconfirmed messages have been searched for mentions and replies, so that none is listed twice
//! (pure).
//!
//! For the confirmed history, one index says how far the search has come. But while a group has no quorum, its messages
//! wait in a pool without an index, and there may be thousands of them. Each has an id that names one run of its
//! author's member, the session, and counts up within that run. So a few ranges describe a whole pool: Ana's messages
//! 1, 2, 3 and 7 and Ben's 1 and 2 become `ana 1–3`, `ana 7–7` and `ben 1–2`.
//!
//! The ranges are stored as JSON in the data directory, so the names of their fields must stay.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use folkmoot::MessageId;
use history::Session;
use serde::{Deserialize, Serialize};

/// The most ranges remembered: as many as a pool has sessions.
const MAX_SPANS: usize = 4096;

/// The searched messages as ranges, beginning with those that left the pool longest ago.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Examined(Vec<Span>);

/// The ranges of [`Examined`] by session, for a search that looks up many messages.
pub(super) struct ExaminedIds(BTreeMap<Session, Vec<RangeInclusive<u64>>>);

/// Consecutive messages of one session. Both ends are included.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Span {
    session: Session,
    first: u64,
    last: u64,
}

impl Examined {
    /// Adds all entries of a pool that has been searched.
    pub(super) fn add(&mut self, pool: &BTreeSet<MessageId>) {
        // A range that is still in the pool as a whole is about to be added again, perhaps as part of a longer one.
        self.0.retain(|span| !span.is_within(pool));
        self.0.extend(spans_of(pool));
        let excess = self.0.len().saturating_sub(MAX_SPANS);
        self.0.drain(..excess);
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
        let Some(ranges) = self.0.get(&id.session) else { return false };
        ranges.iter().any(|range| range.contains(&id.number))
    }
}

impl Span {
    fn is_within(self, pool: &BTreeSet<MessageId>) -> bool {
        (self.first..=self.last).all(|number| pool.contains(&MessageId { session: self.session, number }))
    }
}

/// Returns the fewest ranges that cover some ids. The set is sorted by session, and then by number.
fn spans_of(ids: &BTreeSet<MessageId>) -> Vec<Span> {
    let mut spans = Vec::<Span>::new();
    for &MessageId { session, number } in ids {
        match spans.last_mut() {
            Some(span) if span.session == session && span.last + 1 == number => span.last = number,
            _ => spans.push(Span { session, first: number, last: number }),
        }
    }
    spans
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
