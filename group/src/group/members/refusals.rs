//! The members that refuse this one as removed.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use overlay::PeerId;

/// The time after which the word of a member counts that refuses this one again. By then it has heard from the others if
/// this one may come back.
const LASTING: Duration = Duration::from_secs(10);

/// How long a refusal stands unless it is repeated. A missing voter is dialled at least every 8 s.
const LAPSE: Duration = Duration::from_secs(10);

/// The refusals of each member that has not been reachable since.
#[derive(Clone, Debug, Default)]
pub(super) struct Refusals(BTreeMap<PeerId, Refusal>);

#[derive(Clone, Copy, Debug)]
struct Refusal {
    first: Instant,
    latest: Instant,
}

impl Refusals {
    pub(super) fn note(&mut self, by: PeerId, now: Instant) {
        self.0.entry(by).or_insert(Refusal { first: now, latest: now }).latest = now;
    }

    /// Returns true if this member, which has just been refused, should believe that it is removed: nobody else answers,
    /// or no more members do than refuse it for good. Several may have been removed at once, and still answer each other.
    pub(super) fn outweigh(&self, partners: usize) -> bool {
        let lasting = self.0.values().filter(|refusal| refusal.first + LASTING <= refusal.latest).count();
        lasting >= partners
    }

    /// Returns the members whose latest refusal has not lapsed.
    pub(super) fn standing(&self, now: Instant) -> impl Iterator<Item = PeerId> {
        self.0.iter().filter(move |(_, refusal)| now < refusal.latest + LAPSE).map(|(member, _)| *member)
    }

    /// Returns true if this member has refused this one before.
    pub(super) fn is_known(&self, member: PeerId) -> bool {
        self.0.contains_key(&member)
    }

    /// Forgets the refusals of a member that is reachable again.
    pub(super) fn forget(&mut self, member: PeerId) {
        self.0.remove(&member);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_is_refused_for_long_by_as_many_as_answer_believes_it() {
        let (mut refusals, start) = (Refusals::default(), testkit::start());
        let [one, other] = [PeerId::random(), PeerId::random()];
        assert!(refusals.outweigh(0));
        refusals.note(one, start);
        refusals.note(other, start);
        assert!(!refusals.outweigh(2));
        refusals.note(one, start + LASTING);
        assert!(!refusals.outweigh(2));
        refusals.note(other, start + LASTING);
        assert!(refusals.outweigh(2));
        refusals.forget(one);
        assert!(!refusals.outweigh(2));
    }
}
