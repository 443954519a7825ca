//! Decides when this member should believe that the group has removed it.
//!
//! A member that is removed while it is away is never told so by the leader. It only finds that other members *refuse*
//! its dials as coming from a removed peer. One refusal proves little, because the refusing member may have missed that
//! this one was let back in. Nor can it wait until nobody answers: if Ana's and Ben's laptops were removed together,
//! they still answer each other.
//!
//! A refusal names its ban, and the caller does not give up over one that it knows to be undone. But it may not know.
//!
//! So a member believes in its removal once at least as many members have refused it for a while as still answer it.
//! That takes long enough to run a job twice. So in a group with a fixed number of voters, it suspends its work sooner,
//! for as long as one voter's refusal is recent. See `docs/decisions/018-removals-that-members-missed.md`.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use overlay::PeerId;

/// How long a member must keep refusing this one before that counts. If this one was let back in, the refusing member
/// will have heard so from the others by then.
const LASTING: Duration = Duration::from_secs(10);

/// How long a refusal stays recent unless it is repeated. A missing voter is dialled at least every 8 s, so one that
/// keeps refusing does so again within this time.
const LAPSE: Duration = Duration::from_secs(10);

/// The members that have refused this one as removed, and have not been reachable since.
#[derive(Clone, Debug, Default)]
pub(super) struct Refusals(BTreeMap<PeerId, Refusal>);

/// The first and the latest time at which one member has refused this one.
#[derive(Clone, Copy, Debug)]
struct Refusal {
    first: Instant,
    latest: Instant,
}

impl Refusals {
    /// Notes that a member has refused this one as removed.
    pub(super) fn note(&mut self, by: PeerId, now: Instant) {
        self.0.entry(by).and_modify(|refusal| refusal.latest = now).or_insert(Refusal { first: now, latest: now });
    }

    /// Returns true if this member should believe that it is removed. `partners` is the number of members that still
    /// answer it. If there are none, the result is always true, so call this only right after a refusal.
    pub(super) fn outweigh(&self, partners: usize) -> bool {
        let lasting = self.0.values().filter(|refusal| refusal.first + LASTING <= refusal.latest).count();
        lasting >= partners
    }

    /// Returns the members whose latest refusal has not lapsed.
    pub(super) fn recent(&self, now: Instant) -> impl Iterator<Item = PeerId> {
        self.0.iter().filter(move |(_, refusal)| now < refusal.latest + LAPSE).map(|(member, _)| *member)
    }

    /// Returns true if a member has refused this one, however long ago.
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
