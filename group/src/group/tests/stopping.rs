//! What becomes of a handover while the leader's work does not stop.

use super::*;
use crate::service::Stoppability;

/// Much longer than a lease and its stopping time.
const LONG_MS: u64 = 10_000;

impl Net {
    /// Gives a command to a member, and lets much time pass.
    fn act(&mut self, id: PeerId, command: impl FnOnce(&mut Group, Now)) {
        command(&mut self.minds.get_mut(&id).unwrap().group, self.now);
        self.run(LONG_MS);
    }

    fn holds_lease(&self, id: PeerId) -> bool {
        self.minds[&id].group.lease(self.now.instant).is_some()
    }
}

/// Returns a group whose leader, the first member, was told to step down long ago, and has not dropped its guard.
fn stepping_down(stoppability: Stoppability) -> (Net, Vec<PeerId>) {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.run(LONG_MS);
    net.act(ids[0], |group, now| {
        group.handle_guards(group.lease(now.instant).unwrap().ballot, true, now);
        group.step_down(Some("bob"), now).unwrap();
        group.handle_stoppability(stoppability, now);
    });
    (net, ids)
}

#[test]
fn work_that_hangs_after_it_was_killed_holds_no_successor_up() {
    let (net, ids) = stepping_down(Stoppability::Stoppable);
    assert!(net.holds_lease(ids[1]));
}

#[test]
fn a_handover_waits_for_work_that_may_not_be_signalled_and_goes_on_when_that_ends() {
    let (mut net, ids) = stepping_down(Stoppability::Uncertain);
    assert_eq!(net.leader(ids[1]), Some(ids[0]));
    net.act(ids[0], |group, now| group.handle_stoppability(Stoppability::Stoppable, now));
    assert!(net.holds_lease(ids[1]));
}

#[test]
fn unstoppable_work_calls_a_handover_off_for_good() {
    let (mut net, ids) = stepping_down(Stoppability::Uncertain);
    net.act(ids[0], |group, now| group.handle_stoppability(Stoppability::Unstoppable, now));
    assert!(net.holds_lease(ids[0]));
    net.act(ids[0], |group, now| group.handle_stoppability(Stoppability::Stoppable, now));
    assert!(net.holds_lease(ids[0]));
}

#[test]
fn unstoppable_work_keeps_the_lease_from_a_higher_rank_until_its_member_leaves() {
    let (mut net, ids) = stepping_down(Stoppability::Unstoppable);
    let favourite = net.start("dave", 9, &ids[..1]);
    net.act(ids[0], |group, now| {
        let may_work = false;
        group.steer(election::Willingness::Passes, may_work, now);
    });
    assert!(net.holds_lease(ids[0]));
    assert_eq!(net.leader(favourite), Some(ids[0]));
    net.act(ids[0], Group::leave);
    assert!(net.holds_lease(favourite));
}
