//! The application's guards of the lease: when they begin, how long they last, and when the last one is gone.
//!
//! A guard is a program's permission to do what only the leader may do. Suppose that a program at host a asks for one.
//! It gets the guard once a holds the lease, and each renewal of the lease moves the guard's end. If a loses its
//! quorum, the guard ends, but the program may still be stopping its work. So the guards of each ballot are counted
//! until they are dropped, and the group is told when the last one is gone.

use std::collections::BTreeMap;

use group::{Fence, Group, Lease, Now};
use history::Ballot;
use overlay::PeerId;
use tracing::info;

use crate::output::{Outbox, Output, ServiceAction};

const LOG_TARGET: &str = "member::guards";

/// The guards that the application has asked for or still has, and what it has been told about the lease.
#[derive(Clone, Debug, Default)]
pub struct Guards {
    /// The lease as the application knows it.
    lease: Option<Lease>,
    /// The ballot of the lease as events report it. Unlike a guard, an event always waits out the margin of a release.
    reported: Option<Ballot<PeerId>>,
    /// How many guards of each ballot the application still has. They may outlive their lease, and even the next one.
    issued: BTreeMap<Ballot<PeerId>, usize>,
    is_requested: bool,
}

/// Whether the lease of a guard still holds at the time when the application drops the guard.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LeaseState {
    /// The member still holds the lease under the guard's ballot.
    Current,
    /// That lease is over, although the member may hold a later one.
    Ended,
}

impl Guards {
    /// Notes whether the application waits for a guard. A poll issues one as soon as the member holds the lease.
    pub fn set_requested(&mut self, is_requested: bool) {
        self.is_requested = is_requested;
    }

    /// Notes that the application has dropped one guard of this ballot, and tells the group if that was the last.
    pub fn handle_dropped(&mut self, ballot: Ballot<PeerId>, group: &mut Group, outbox: &mut Outbox, now: Now) {
        let Some(count) = self.issued.get_mut(&ballot) else { return };
        *count -= 1;
        if *count > 0 {
            return;
        }
        self.issued.remove(&ballot);
        // A guard of an earlier lease must not end those of the present one.
        if !self.is_held() {
            outbox.push_back(Output::App(ServiceAction::ExtendGuards(None)));
        }
        group.handle_guards(ballot, false, now);
    }

    /// Follows the group's lease, or else issues a guard that was requested. Returns true if there was work.
    pub fn poll(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        let reports = group.initial_config().is_some() && group.is_member();
        if !reports && self.lease.is_none() && !self.is_requested {
            return false;
        }
        let lease = group.lease_for_guards(now.instant).map(|(lease, _)| lease);
        let before = std::mem::replace(&mut self.lease, lease);
        if before != lease {
            let old = before.map(|lease| lease.ballot);
            let new = lease.map(|lease| lease.ballot);
            if old.is_some_and(|ballot| self.issued.contains_key(&ballot)) {
                let until = if old == new { lease.map(|lease| lease.until) } else { None };
                outbox.push_back(Output::App(ServiceAction::ExtendGuards(until)));
            }
        }
        let new = group.lease(now.instant).map(|lease| lease.ballot);
        let old = std::mem::replace(&mut self.reported, new);
        if reports && old != new {
            log_change(old, new, group);
            outbox.extend(old.map(|ballot| Output::Lease { fence: Fence(ballot), held: false }));
            outbox.extend(new.map(|ballot| Output::Lease { fence: Fence(ballot), held: true }));
        }
        if before != lease || old != new {
            return true;
        }
        if !self.is_requested {
            return false;
        }
        let Some(lease) = lease else { return false };
        *self.issued.entry(lease.ballot).or_default() += 1;
        self.is_requested = false;
        group.handle_guards(lease.ballot, true, now);
        outbox.push_back(Output::App(ServiceAction::Guard(lease)));
        true
    }

    pub(crate) fn is_requested(&self) -> bool {
        self.is_requested
    }

    /// Returns the ballot of the lease as the application knows it.
    pub(crate) fn lease(&self) -> Option<Ballot<PeerId>> {
        self.lease.map(|lease| lease.ballot)
    }

    /// Returns true if the application has a guard of that lease.
    pub(crate) fn is_held(&self) -> bool {
        self.lease().is_some_and(|ballot| self.issued.contains_key(&ballot))
    }

    /// Returns true if it has any guard, even of a lease that has ended.
    pub(crate) fn are_out(&self) -> bool {
        !self.issued.is_empty()
    }
}

/// Returns a fencing token as a job sees it in `FOLKMOOT_FENCE`.
pub(crate) fn fence_text(ballot: Ballot<PeerId>) -> String {
    Fence(ballot).to_string()
}

fn log_change(old: Option<Ballot<PeerId>>, new: Option<Ballot<PeerId>>, group: &Group) {
    let holder = group.name().as_str();
    if let Some(ballot) = old {
        let reason = if group.is_releasing() || group.is_leaving() {
            "this member hands over"
        } else if !group.has_quorum() {
            "the quorum is lost"
        } else if group.history().log().established() != Some(ballot) {
            "its term is over"
        } else {
            "it was not renewed in time"
        };
        info!(target: LOG_TARGET, holder, fence = fence_text(ballot), reason, "the lease has ended");
    }
    if let Some(ballot) = new {
        info!(target: LOG_TARGET, holder, fence = fence_text(ballot), "the lease is granted");
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;
    use crate::testing::{Alone, SECOND};

    #[test]
    fn a_guard_that_has_outlived_its_lease_counts_until_it_is_dropped() {
        let (mut guards, mut alone, [old, new]) = guards_of_two_leases();
        guards.handle_dropped(new, &mut alone.group, &mut VecDeque::<Output>::new(), alone.now);
        assert!(guards.are_out());
        guards.handle_dropped(old, &mut alone.group, &mut VecDeque::<Output>::new(), alone.now);
        assert!(!guards.are_out());
    }

    #[test]
    fn dropping_a_guard_of_an_earlier_lease_ends_none_of_the_present_one() {
        let (mut guards, mut alone, [old, _]) = guards_of_two_leases();
        let mut outbox = VecDeque::<Output>::new();
        guards.handle_dropped(old, &mut alone.group, &mut outbox, alone.now);
        assert!(guards.is_held() && outbox.is_empty(), "{outbox:?}");
    }

    /// Returns the state of a program that has kept its guard beyond the end of a lease, and has taken another.
    fn guards_of_two_leases() -> (Guards, Alone, [Ballot<PeerId>; 2]) {
        let mut alone = Alone::new();
        let mut guards = Guards::default();
        let old = take_guard(&mut guards, &mut alone);
        alone.group.forfeit_lease(alone.now);
        alone.run_for(5 * SECOND);
        let new = take_guard(&mut guards, &mut alone);
        assert!(old < new);
        (guards, alone, [old, new])
    }

    fn take_guard(guards: &mut Guards, alone: &mut Alone) -> Ballot<PeerId> {
        guards.set_requested(true);
        while guards.poll(&mut alone.group, &mut VecDeque::<Output>::new(), alone.now) {}
        assert!(guards.is_held());
        guards.lease().unwrap()
    }
}
