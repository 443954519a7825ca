//! Tests who may speak for the group: who changes its roster, renews its lease, and says how much is confirmed.

use history::Log;

use super::*;
use crate::lease::Renewal;
use crate::roster::{Edit, UserId};

#[test]
fn a_change_of_the_roster_is_taken_only_from_the_leader_of_its_epoch() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol", "dave"]);
    let bob = &mut net.minds.get_mut(&ids[1]).unwrap().group;
    let before = roster(bob);
    let drop_dave = Edit::Drop(UserId::of_member(ids[3]), Unreachable::Silent);
    let change = frame(&Message::Change(before.clone().commit(vec![drop_dave])));

    bob.handle_frames(ids[2], vec![change.clone()], net.now);
    assert_eq!(roster(bob), before);
    bob.handle_frames(ids[0], vec![change], net.now);
    assert!(!roster(bob).contains(ids[3]));
}

#[test]
fn a_voter_in_doubt_grants_no_renewal() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    let bob = &mut net.minds.get_mut(&ids[1]).unwrap().group;
    assert!(grants_renewal(bob, net.now));
    bob.step_history(net.now, |history| history.handle_doubt(ids[1], Some(1), net.now.instant));
    assert!(!grants_renewal(bob, net.now));
}

/// The only voter is a quorum by itself, so it may know an entry to be confirmed before the leader does.
#[test]
fn while_another_member_is_the_only_voter_a_barrier_waits_for_all_that_the_leader_has_proposed() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    // Alice gives her vote up, as before she leaves, but still leads.
    let alice = &mut net.minds.get_mut(&ids[0]).unwrap().group;
    alice.step_history(net.now, |history| history.log_mut().announce_departure(net.now.instant));
    net.run(1_000);
    assert_eq!(log(&net.minds[&ids[0]].group).voters(), [ids[1]]);

    net.loses = Some("Accepted");
    net.say(ids[0], "bob has stored this");
    let alice = &mut net.minds.get_mut(&ids[0]).unwrap().group;
    let proposed = log(alice).accepted_len();
    let number = alice.request_barrier(net.now);
    net.run(500);
    assert_eq!(net.minds[&ids[0]].group.barrier(), None);
    net.loses = None;
    net.run(500);
    assert_eq!(net.minds[&ids[0]].group.barrier(), Some((number, proposed)));
}

fn log(group: &Group) -> &Log<PeerId> {
    group.engine.cx.timeline.history().log()
}

/// Returns true if a voter grants a renewal under the ballot that it has promised.
fn grants_renewal(voter: &mut Group, now: Now) -> bool {
    let ballot = log(voter).promised().expect("it has a leader");
    let renewal = Envelope::Renewal(Renewal { ballot, round: 1, noted: None });
    voter.handle_frames(ballot.peer, vec![frame(&Message::Envelope(renewal))], now);
    let grant = frame(&Message::Envelope(Envelope::Grant(ballot, 1)));
    let outputs: Vec<_> = std::iter::from_fn(|| voter.poll_output()).collect();
    outputs.iter().any(|output| matches!(output, Output::Send(_, sent) if sent.to_frame().unwrap() == grant))
}
