//! Decides when a member whose disk has failed leads all the same.
//!
//! Such a member gives up the lead, because it can store nothing. But the hosts of a group hold the same data, so their
//! disks tend to fill up together. Only a leader admits newcomers. If all gave up the lead, a host with an empty disk
//! could not join, although it could store the messages that the others have only in memory.
//!
//! So the member stands for election as a *last resort* while no other could lead. It then keeps the list of members,
//! but never holds the lease, and so does no work. It yields as soon as a better member is there.

use std::time::{Duration, Instant};

/// How long a member waits for others that seem able to lead, in timeouts. An election takes much less.
const VACANCY_TIMEOUTS: u32 = 5;

/// How long it then stands for election, in timeouts. That is enough to win, and to admit those who are waiting.
const STAND_IN_TIMEOUTS: u32 = 3;

/// What a member with a failed disk sees of its group.
#[derive(Clone, Copy, Debug)]
pub(super) struct Situation {
    pub(super) has_leader: bool,
    /// True if this member leads, and reaches no other.
    pub(super) leads_alone: bool,
    /// True if it reaches an admitted member whose disk has not failed, or that needs none.
    pub(super) has_able_peer: bool,
}

/// Whether this member stands for election as a last resort.
#[derive(Clone, Debug, Default)]
pub(super) struct LastResort {
    is_needed: bool,
    leaderless_since: Option<Instant>,
    /// The time until which this member stands although others seem able to lead.
    stands_in_until: Option<Instant>,
}

impl LastResort {
    /// Decides again. Call it regularly for as long as the disk is all that keeps this member from leading.
    pub(super) fn review(&mut self, situation: Situation, timeout: Duration, now: Instant) {
        // A member that seems able may never claim. For example, a newcomer whose welcome was lost is on the list of
        // members, but needs a leader to repeat the welcome.
        if situation.has_leader {
            self.leaderless_since = None;
        } else if *self.leaderless_since.get_or_insert(now) + timeout * VACANCY_TIMEOUTS <= now {
            self.stands_in_until = Some(now + timeout * STAND_IN_TIMEOUTS);
        }
        let stands_in = self.stands_in_until.is_some_and(|until| now < until);

        // A leader that is alone when its disk fails has nobody to yield to, and so leads on without being a last
        // resort. That lets the running job of a sole voter keep its lease.
        let leads_on = situation.leads_alone && !self.is_needed;
        self.is_needed = !leads_on && (stands_in || !situation.has_able_peer);
    }

    pub(super) fn is_needed(&self) -> bool {
        self.is_needed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const ALL_FAILED: Situation = Situation { has_leader: false, leads_alone: false, has_able_peer: false };

    fn is_needed_after(resort: &mut LastResort, situation: Situation, now: Instant) -> bool {
        resort.review(situation, SECOND, now);
        resort.is_needed()
    }

    #[test]
    fn a_member_stands_only_while_no_other_could_lead() {
        let now = testkit::start();
        let mut resort = LastResort::default();
        assert!(is_needed_after(&mut resort, ALL_FAILED, now));
        assert!(!is_needed_after(&mut resort, Situation { has_able_peer: true, ..ALL_FAILED }, now));
    }

    #[test]
    fn a_lone_leader_is_a_last_resort_only_if_it_was_elected_as_one() {
        let now = testkit::start();
        let alone = Situation { has_leader: true, leads_alone: true, has_able_peer: false };
        let mut resort = LastResort::default();
        assert!(!is_needed_after(&mut resort, alone, now));
        assert!(is_needed_after(&mut resort, ALL_FAILED, now));
        assert!(is_needed_after(&mut resort, alone, now));
    }

    #[test]
    fn a_member_stands_in_for_a_while_if_an_able_one_never_claims() {
        let start = testkit::start();
        let vacant = Situation { has_able_peer: true, ..ALL_FAILED };
        let led = Situation { has_leader: true, ..vacant };
        let mut resort = LastResort::default();
        for (seconds, situation, is_needed) in
            [(0, vacant, false), (4, vacant, false), (5, vacant, true), (7, led, true), (8, led, false)]
        {
            assert_eq!(is_needed_after(&mut resort, situation, start + SECOND * seconds), is_needed, "at {seconds} s");
        }
    }
}
