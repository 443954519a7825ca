//! Gives a server its *seat*, its place among the fixed voters, back from a member that has stood in for it.
//!
//! Suppose that servers a, b and c vote, and that an application's host runs a spare member, with a disk but no seat.
//! When c restarts, the spare gets its seat, so that the group can still afford a failure. If it stayed that way, a few
//! restarts would leave the quorum with machines that come and go.
//!
//! The operator has named the servers already, in the addresses to join through. So a member that finds itself in its
//! own list claims a seat while it has none, and a voter that does not find itself there *offers* its own. Each says so
//! in its hello. The leader swaps two members once both wishes have lasted for [`STEADY`].
//!
//! Each member speaks only for itself. If leaders judged the others by their own lists, two leaders with different
//! lists would undo each other's changes. See `docs/decisions/030-observers.md`.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use election::Backoff;
use history::Swap;
use overlay::PeerId;

use crate::envelope::{CLAIMS_SEAT, OFFERS_SEAT};
use crate::service::Listing;

/// How long a wish must last. That shows a claimant to be healthy. It also gives a server that has just started the
/// time to find itself in its list, and a leader the time to start its work.
const STEADY: Duration = Duration::from_secs(5);

/// The longest time that a claim must last.
const MAX_WAIT: Duration = Duration::from_secs(300);

/// The time that a claim must last, by the number of seats that the claimant has lost. Each loss leaves the group short
/// of a vote for a moment, so a server that keeps failing should stay a spare.
const WAIT: Backoff = Backoff { first: STEADY, factor: 2, most: MAX_WAIT };

/// The time after a member's last loss of a seat at which all its losses are forgotten.
const FORGET_AFTER: Duration = Duration::from_secs(3_600);

/// The least time between two reviews. One is offered after every input, which would burden each message.
const INTERVAL: Duration = Duration::from_millis(100);

/// What a member wishes for, if it is not content with having a seat or having none.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum SeatWish {
    /// It is a voter that only stands in.
    Offer,
    /// It is a server without a seat, and is healthy and caught up.
    Claim,
}

/// What a member knows about itself at a review.
pub(super) struct Situation<'a> {
    /// The voters in force, as far as its log knows.
    pub(super) voters: &'a [PeerId],
    /// True if its log keeps up with the leader's.
    pub(super) is_current: bool,
    /// True if it has the history on a sound disk, and is not slow.
    pub(super) is_healthy: bool,
    /// True while it does a leader's work, such as running the job.
    pub(super) is_working: bool,
}

/// The members' wishes, and how often they have lost a seat. Every member keeps these, because it may lead next.
#[derive(Clone, Debug)]
pub(crate) struct Seats {
    me: PeerId,
    pub(crate) listing: Listing,
    /// The wishes of this member and of the reachable ones.
    wishes: BTreeMap<PeerId, Wished>,
    /// The voters at the last review, or none if this member was behind then.
    voters: Vec<PeerId>,
    losses: BTreeMap<PeerId, Losses>,
    next_review: Instant,
}

#[derive(Clone, Copy, Debug)]
struct Wished {
    wish: SeatWish,
    since: Instant,
}

#[derive(Clone, Copy, Debug)]
struct Losses {
    count: u32,
    last: Instant,
}

impl SeatWish {
    /// Returns the wish in the feature bits of a hello. A member of 0.1.6 has none, and so keeps its seat.
    pub(super) fn of(features: u64) -> Option<Self> {
        [Self::Offer, Self::Claim].into_iter().find(|wish| features & wish.bit() != 0)
    }

    pub(super) fn bit(self) -> u64 {
        match self {
            Self::Offer => OFFERS_SEAT,
            Self::Claim => CLAIMS_SEAT,
        }
    }
}

impl Seats {
    pub(super) fn new(me: PeerId, now: Instant) -> Self {
        Self {
            me,
            listing: Listing::default(),
            wishes: BTreeMap::new(),
            voters: Vec::new(),
            losses: BTreeMap::new(),
            next_review: now,
        }
    }

    /// Takes the present wish of a member. One that is out of reach has none.
    pub(super) fn handle_wish(&mut self, member: PeerId, wish: Option<SeatWish>, now: Instant) {
        let Some(wish) = wish else {
            self.wishes.remove(&member);
            return;
        };
        // Hellos are repeated, which must not restart the wait.
        if self.wishes.get(&member).is_none_or(|known| known.wish != wish) {
            self.wishes.insert(member, Wished { wish, since: now });
        }
    }

    pub(super) fn is_review_due(&self, now: Instant) -> bool {
        self.next_review <= now
    }

    /// Counts the seats that were lost since the last review, and returns this member's own wish.
    pub(super) fn review(&mut self, situation: &Situation<'_>, now: Instant) -> Option<SeatWish> {
        self.next_review = now + INTERVAL;
        self.count_losses(situation, now);
        let is_voter = situation.voters.contains(&self.me);
        let wish = match self.listing {
            Listing::Unlisted if is_voter && !situation.is_working => Some(SeatWish::Offer),
            Listing::Listed if !is_voter && situation.is_healthy && situation.is_current => Some(SeatWish::Claim),
            Listing::Unlisted | Listing::Listed | Listing::NoList => None,
        };
        self.handle_wish(self.me, wish, now);
        wish
    }

    /// Returns the swap that this member should make if it leads.
    pub(super) fn swap(&self, now: Instant) -> Option<Swap<PeerId>> {
        let mut voter = None;
        let mut spare = None;
        // A wish may be out of date for a moment after a swap, so it must also fit the voters.
        for (&member, &Wished { wish, since }) in &self.wishes {
            let is_voter = self.voters.contains(&member);
            match wish {
                SeatWish::Offer if is_voter && since + STEADY <= now => voter = Some(member),
                SeatWish::Claim if !is_voter && since + self.wait_of(member) <= now => spare = Some(member),
                SeatWish::Offer | SeatWish::Claim => {}
            }
        }
        Some(Swap { voter: voter?, spare: spare? })
    }

    /// Returns how long the claim of a member must last.
    fn wait_of(&self, member: PeerId) -> Duration {
        self.losses.get(&member).map_or(STEADY, |losses| WAIT.after(losses.count))
    }

    fn count_losses(&mut self, situation: &Situation<'_>, now: Instant) {
        self.losses.retain(|_, losses| now < losses.last + FORGET_AFTER);
        // A member that catches up passes through changes that may be weeks old.
        if !situation.is_current {
            self.voters.clear();
            return;
        }
        for former in self.voters.iter().filter(|voter| !situation.voters.contains(voter)) {
            let earlier = self.losses.get(former).map_or(0, |losses| losses.count);
            self.losses.insert(*former, Losses { count: earlier.saturating_add(1), last: now });
        }
        situation.voters.clone_into(&mut self.voters);
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    const ME: PeerId = PeerId::new(Uuid::from_u128(1));
    const SERVER: PeerId = PeerId::new(Uuid::from_u128(2));
    const APP: PeerId = PeerId::new(Uuid::from_u128(3));

    fn well(voters: &[PeerId]) -> Situation<'_> {
        Situation { voters, is_current: true, is_healthy: true, is_working: false }
    }

    /// Lets the server lose its seat to the application's host, and returns the seconds until it should get it back.
    fn seconds_to_return(seats: &mut Seats, now: Instant) -> u32 {
        seats.review(&well(&[SERVER]), now);
        seats.handle_wish(SERVER, None, now);
        seats.handle_wish(APP, None, now);
        seats.review(&well(&[APP]), now);
        seats.handle_wish(APP, Some(SeatWish::Offer), now);
        seats.handle_wish(SERVER, Some(SeatWish::Claim), now);
        let swap = Some(Swap { voter: APP, spare: SERVER });
        (0..1_000).find(|seconds| seats.swap(now + SECOND * *seconds) == swap).unwrap()
    }

    #[test]
    fn only_a_listed_spare_that_is_well_claims_and_only_an_unlisted_voter_without_work_offers() {
        let now = testkit::start();
        let cases = [
            (Listing::Listed, well(&[APP]), Some(SeatWish::Claim)),
            (Listing::Listed, Situation { is_current: false, ..well(&[APP]) }, None),
            (Listing::Listed, Situation { is_healthy: false, ..well(&[APP]) }, None),
            (Listing::Listed, well(&[ME]), None),
            (Listing::Unlisted, well(&[ME]), Some(SeatWish::Offer)),
            (Listing::Unlisted, Situation { is_working: true, ..well(&[ME]) }, None),
            (Listing::Unlisted, well(&[APP]), None),
            (Listing::NoList, well(&[ME]), None),
            (Listing::NoList, well(&[APP]), None),
        ];
        for (number, (listing, situation, wish)) in cases.into_iter().enumerate() {
            let mut seats = Seats { listing, ..Seats::new(ME, now) };
            assert_eq!(seats.review(&situation, now), wish, "case {number}");
        }
    }

    #[test]
    fn a_break_in_a_claim_restarts_its_wait_and_a_repetition_does_not() {
        let start = testkit::start();
        let mut seats = Seats::new(ME, start);
        assert_eq!(seconds_to_return(&mut seats, start), 5);
        seats.handle_wish(SERVER, Some(SeatWish::Claim), start + SECOND * 3);
        assert!(seats.swap(start + SECOND * 5).is_some());
        seats.handle_wish(SERVER, None, start + SECOND * 4);
        seats.handle_wish(SERVER, Some(SeatWish::Claim), start + SECOND * 4);
        assert!(seats.swap(start + SECOND * 8).is_none() && seats.swap(start + SECOND * 9).is_some());
    }

    #[test]
    fn a_voter_that_offers_nothing_or_has_only_just_begun_to_keeps_its_seat() {
        let start = testkit::start();
        let mut seats = Seats::new(ME, start);
        seats.review(&well(&[APP]), start);
        seats.handle_wish(SERVER, Some(SeatWish::Claim), start);
        seats.handle_wish(APP, SeatWish::of(crate::envelope::FEATURES), start);
        let later = start + SECOND * 60;
        assert_eq!(seats.swap(later), None);
        seats.handle_wish(APP, Some(SeatWish::Offer), later);
        assert!(seats.swap(later + SECOND * 4).is_none() && seats.swap(later + SECOND * 5).is_some());
    }

    #[test]
    fn a_server_that_keeps_losing_its_seat_waits_ever_longer_until_it_has_been_calm_for_an_hour() {
        let start = testkit::start();
        let mut seats = Seats::new(ME, start);
        let waits: Vec<_> = (0..8).map(|turn| seconds_to_return(&mut seats, start + MAX_WAIT * turn)).collect();
        assert_eq!(waits, [5, 10, 20, 40, 80, 160, 300, 300]);
        assert_eq!(seconds_to_return(&mut seats, start + MAX_WAIT * 7 + FORGET_AFTER), 5);
    }

    #[test]
    fn changes_that_a_member_passes_while_it_catches_up_are_no_losses() {
        let now = testkit::start();
        let mut seats = Seats::new(ME, now);
        for voter in [SERVER, APP, SERVER, APP] {
            seats.review(&Situation { is_current: false, ..well(&[voter]) }, now);
        }
        assert_eq!(seconds_to_return(&mut seats, now), 5);
    }
}
