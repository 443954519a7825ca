//! Tests the removal of members for good, their readmission, and names that another peer had before.
//!
//! A removal must hold even if some members missed it, and must never hit somebody else of the same name. On the
//! simulated network of the parent module, the tests remove and allow peers while others are away or cut off, and then
//! bring everybody together. They check whom each member bars, which means that it refuses their links, and who learns
//! that it is expelled.

use super::users::user;
use super::*;
use crate::error::{AllowError, RemoveError, RemoveRefusal};
use crate::register::Barred;

impl Net {
    /// Asks for the removal of a member. Returns the outcome.
    fn remove(&mut self, by: PeerId, name: &str) -> Result<PeerId, RemoveError> {
        let now = self.now;
        self.minds.get_mut(&by).unwrap().group.remove(7, name.parse().unwrap(), now);
        self.run_outputs(by);
        self.run(3_000);
        let outcome = |output: &Output| match output {
            Output::Removed(7, outcome) => Some(outcome.clone()),
            _ => None,
        };
        self.minds[&by].outputs.iter().rev().find_map(outcome).expect("a leader has answered")
    }

    fn allow(&mut self, by: PeerId, peer: PeerId) -> Result<(), AllowError> {
        let now = self.now;
        self.minds.get_mut(&by).unwrap().group.allow(8, peer, now);
        self.run_outputs(by);
        self.run(100);
        let outcome = |output: &Output| match output {
            Output::Allowed(8, outcome) => Some(outcome.clone()),
            _ => None,
        };
        self.minds[&by].outputs.iter().rev().find_map(outcome).expect("the leader has answered")
    }

    fn is_expelled(&self, id: PeerId) -> bool {
        self.minds[&id].outputs.iter().any(|output| matches!(output, Output::Expelled))
    }

    /// Returns the peers that a member bars.
    fn barred(&self, at: PeerId) -> Vec<PeerId> {
        self.minds[&at].group.register().barred().map(|barred| barred.id).collect()
    }

    /// Lets a member know of a removal that the leader has missed.
    fn teach(&mut self, member: PeerId, removed: PeerId, name: &str) {
        let members = &mut self.minds.get_mut(&member).unwrap().group.engine.members;
        let removed = Barred { id: removed, name: name.parse().unwrap() };
        members.learn_decisions(&[members.known_register().decide(removed, true)]);
    }

    /// Starts the next run of a peer that has ended.
    fn start_again(&mut self, mut me: PeerInfo, seeds: &[PeerId]) {
        me.incarnation = Incarnation(me.incarnation.0 + 1);
        self.cut.retain(|(a, b)| *a != me.id && *b != me.id);
        self.start_run(me, seeds);
    }

    /// Returns for each arrival of a name whether the name was known as that of the same peer.
    fn arrivals(&self, at: PeerId, wanted: &str) -> Vec<bool> {
        let arrival = |event: &Event| match event {
            Event::Joined { name, known, .. } if name.as_str() == wanted => Some(*known),
            _ => None,
        };
        self.minds[&at].events.iter().filter_map(arrival).collect()
    }
}

#[test]
fn whoever_is_removed_is_out_at_once_for_everybody_and_comes_back_only_when_allowed() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol", "dave"]);
    let bob = net.minds[&ids[1]].group.me().clone();
    assert_eq!(net.remove(ids[2], "BOB"), Ok(bob.id));
    assert!(net.is_expelled(bob.id) && !net.minds[&bob.id].group.is_member());
    net.minds.remove(&bob.id);
    net.assert_agreed(ids[0], &["alice", "carol", "dave"]);
    for id in [ids[0], ids[2], ids[3]] {
        let why = "somebody removed it from the group";
        assert_eq!(net.told(id, |event| matches!(event, Event::Left { detail, .. } if detail == why)), 1);
        assert_eq!(net.barred(id), [bob.id]);
    }
    // A member that has not heard of it might pass on what he says.
    net.start_again(bob.clone(), &ids[..1]);
    net.run(1_000);
    assert!(!net.minds[&bob.id].group.is_member());

    assert_eq!(net.allow(ids[3], ids[0]), Err(AllowError::NotBarred(ids[0])));
    assert_eq!(net.allow(ids[3], bob.id), Ok(()));
    net.run(1_000);
    assert!(net.minds[&bob.id].group.is_member() && net.barred(ids[2]).is_empty());
}

#[test]
fn a_leader_that_is_removed_gives_way_and_the_next_one_bars_it() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    assert_eq!(net.remove(ids[2], "alice"), Ok(ids[0]));
    assert!(net.is_expelled(ids[0]));
    net.minds.remove(&ids[0]);
    net.assert_agreed(ids[1], &["bob", "carol"]);
    assert_eq!(net.barred(ids[2]), [ids[0]]);
    net.say(ids[2], "Hi");
    net.run(500);
    assert_eq!(net.told(ids[1], |event| matches!(event, Event::Confirmed { .. })), 1, "there is a quorum");
}

#[test]
fn whoever_was_away_can_be_removed_by_its_last_name_and_the_next_leader_remembers() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.kill(ids[1], Unreachable::Gone);
    net.run(1_000);
    assert_eq!(net.remove(ids[2], "bob"), Ok(ids[1]));
    assert_eq!(net.remove(ids[2], "bob"), Ok(ids[1]), "a request may come twice");
    net.kill(ids[0], Unreachable::Gone);
    net.run(2_000);
    assert_eq!((net.leader(ids[2]), net.barred(ids[2])), (Some(ids[2]), vec![ids[1]]));
}

#[test]
fn two_removals_of_a_name_leave_alone_who_had_it_before() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.kill(ids[1], Unreachable::Gone);
    net.run(1_000);
    // Without a data directory, this one cannot come back.
    let troll = PeerId::new(Uuid::from_u128(99));
    let (name, address) = ("bob".to_owned(), "troll:1".parse().unwrap());
    net.start_run(PeerInfo { id: troll, incarnation: Incarnation::only(troll), name, address, priority: 0 }, &ids[..1]);
    net.run(1_000);
    assert_eq!([ids[0], ids[2]].map(|by| net.remove(by, "bob")), [Ok(troll), Ok(troll)]);
    assert_eq!(net.barred(ids[0]), [troll]);
}

#[test]
fn a_removal_concerns_nobody_who_gave_the_name_up() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    assert_eq!(net.rename(ids[1], ids[1], "Robert"), Ok(()));
    assert_eq!(net.rename(ids[2], ids[2], "bob"), Ok(()));
    net.kill(ids[2], Unreachable::Left);
    net.run(1_000);
    assert_eq!(net.remove(ids[0], "bob"), Ok(ids[2]));
    net.assert_agreed(ids[0], &["alice", "Robert"]);
}

#[test]
fn a_second_removal_of_a_name_concerns_who_had_it_since() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    let bob = net.minds[&ids[1]].group.me().clone();
    net.kill(bob.id, Unreachable::Left);
    net.run(1_000);
    assert_eq!(net.remove(ids[0], "bob"), Ok(bob.id));
    let next = PeerInfo { id: PeerId::new(Uuid::from_u128(99)), address: "next:1".parse().unwrap(), ..bob };
    net.start_run(next.clone(), &ids[..1]);
    net.run(1_000);
    net.kill(next.id, Unreachable::Left);
    net.run(1_000);
    assert_eq!([ids[0], ids[2]].map(|by| net.remove(by, "bob")), [Ok(next.id), Ok(next.id)]);
}

#[test]
fn a_member_that_missed_a_return_puts_nobody_out() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    let bob = net.minds[&ids[1]].group.me().clone();
    assert_eq!(net.remove(ids[0], "bob"), Ok(bob.id));
    net.minds.remove(&bob.id);
    net.split(&ids[..1], &ids[2..]);
    net.run(8_000);
    assert_eq!(net.allow(ids[0], bob.id), Ok(()));
    net.start_again(bob.clone(), &ids[..1]);
    net.cut.insert(pair(bob.id, ids[2]));
    net.run(8_000);
    net.kill(ids[0], Unreachable::Left);
    net.heal();
    net.run(10_000);
    assert!(!net.is_expelled(bob.id) && net.minds[&bob.id].group.is_member());
}

#[test]
fn a_refused_removal_says_what_to_do_instead() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.admit(ids[1], user(1), "dora");
    net.run(100);
    for (by, name, refusal) in [
        (ids[2], "dora", RemoveRefusal::User("bob".parse().unwrap())),
        (ids[2], "nobody", RemoveRefusal::Unknown),
        (ids[2], "carol", RemoveRefusal::Oneself),
        (ids[0], "alice", RemoveRefusal::Oneself),
    ] {
        assert_eq!(net.remove(by, name), Err(refusal.into()));
    }
    net.assert_agreed(ids[0], &["alice", "bob", "carol", "dora"]);
}

#[test]
fn whom_one_of_two_groups_has_removed_the_other_bars_as_well() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol", "dave"]);
    net.split(&ids[..2], &ids[2..]);
    net.run(8_000);
    // Dave is with Carol, who does not hear of it.
    assert_eq!(net.remove(ids[1], "dave"), Ok(ids[3]));
    assert!(net.barred(ids[2]).is_empty());
    net.cut.remove(&pair(ids[0], ids[2]));
    net.cut.remove(&pair(ids[1], ids[2]));
    net.run(8_000);
    assert!(net.is_expelled(ids[3]));
    assert_eq!(net.barred(ids[2]), [ids[3]]);
}

#[test]
fn whoever_may_come_back_stays_when_a_member_returns_that_did_not_hear_of_it() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol", "dave"]);
    let bob = net.minds[&ids[1]].group.me().clone();
    assert_eq!(net.remove(ids[2], "bob"), Ok(bob.id));
    net.minds.remove(&bob.id);
    net.split(&[ids[0], ids[2]], &ids[3..]);
    net.run(8_000);
    assert_eq!((net.leader(ids[3]), net.barred(ids[3])), (Some(ids[3]), vec![bob.id]));
    assert_eq!(net.allow(ids[0], bob.id), Ok(()));
    net.start_again(bob.clone(), &ids[..1]);
    net.cut.insert(pair(bob.id, ids[3]));
    net.run(1_000);
    assert!(net.minds[&bob.id].group.is_member());
    net.heal();
    net.run(10_000);
    assert!(!net.is_expelled(bob.id));
    net.assert_agreed(ids[0], &["alice", "carol", "bob", "dave"]);
    assert!(ids.iter().all(|id| net.barred(*id).is_empty()));
}

#[test]
fn whoever_came_back_through_one_side_stays_when_the_other_side_leads() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol", "dave"]);
    let bob = net.minds[&ids[1]].group.me().clone();
    assert_eq!(net.remove(ids[2], "bob"), Ok(bob.id));
    net.minds.remove(&bob.id);
    net.split(&[ids[0], ids[2]], &ids[3..]);
    net.run(8_000);
    assert_eq!(net.allow(ids[3], bob.id), Ok(()));
    net.start_again(bob.clone(), &ids[3..]);
    net.cut.extend([pair(bob.id, ids[0]), pair(bob.id, ids[2])]);
    net.run(1_000);
    assert!(net.minds[&bob.id].group.is_member());
    net.heal();
    net.run(10_000);
    assert!(!net.is_expelled(bob.id) && net.minds[&bob.id].group.is_member());
    assert!(ids.iter().all(|id| net.barred(*id).is_empty()));
}

#[test]
fn a_removal_counts_although_the_group_began_anew_with_a_member_that_had_missed_it() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.teach(ids[2], ids[1], "bob");
    net.run(3_000);
    assert!(net.is_expelled(ids[1]));
    assert_eq!(net.barred(ids[0]), [ids[1]]);
}

#[test]
fn a_leader_whose_removal_it_had_missed_leaves() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol", "dave"]);
    net.teach(ids[2], ids[0], "alice");
    net.run(6_000);
    assert!(net.is_expelled(ids[0]));
    assert_eq!((net.leader(ids[2]), net.barred(ids[1])), (Some(ids[1]), vec![ids[0]]));
}

#[test]
fn two_groups_become_one_although_one_of_them_removed_the_others_leader() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol", "dave"]);
    net.split(&ids[..2], &ids[2..]);
    net.run(8_000);
    assert_eq!((net.leader(ids[2]), net.leader(ids[3])), (Some(ids[2]), Some(ids[2])));
    assert_eq!(net.remove(ids[1], "carol"), Ok(ids[2]));
    net.heal();
    net.run(12_000);
    assert!(net.is_expelled(ids[2]));
    net.minds.remove(&ids[2]);
    net.assert_agreed(ids[3], &["dave", "alice", "bob"]);
}

#[test]
fn two_that_are_removed_while_they_are_away_together_believe_it_in_the_end() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol", "dave", "erin"]);
    net.split(&ids[..3], &ids[3..]);
    net.run(8_000);
    assert_eq!((net.remove(ids[1], "dave"), net.remove(ids[1], "erin")), (Ok(ids[3]), Ok(ids[4])));
    net.heal();
    net.run(5_000);
    assert!(!net.is_expelled(ids[3]), "the others may not know yet that it may come back");
    net.run(15_000);
    assert!(net.is_expelled(ids[3]) && net.is_expelled(ids[4]));
}

#[test]
fn a_member_that_nobody_answers_believes_that_it_is_removed_and_no_other_does() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    let now = net.now;
    let refuse = |net: &mut Net| {
        net.minds.get_mut(&ids[1]).unwrap().group.handle_barred(None, None, now);
        net.run_outputs(ids[1]);
        net.is_expelled(ids[1])
    };
    assert!(!refuse(&mut net));
    net.split(&ids[..1], &ids[1..]);
    assert!(refuse(&mut net));
}

#[test]
fn a_readmitted_member_believes_only_a_ban_that_is_not_older_than_its_readmission() {
    // Bob is removed by decision 1, and let back in by decision 2. A member of 0.1.6 names no ban.
    for (ban, is_believed) in [(Some(1), false), (Some(2), true), (Some(3), true), (None, true)] {
        let mut net = Net::new();
        let ids = net.founder_and(&["bob"]);
        let bob = net.minds[&ids[1]].group.me().clone();
        assert_eq!(net.remove(ids[0], "bob"), Ok(bob.id));
        net.minds.remove(&bob.id);
        assert_eq!(net.allow(ids[0], bob.id), Ok(()));
        net.start_again(bob.clone(), &ids[..1]);
        net.run(3_000);

        net.split(&ids[..1], &ids[1..]);
        let now = net.now;
        net.minds.get_mut(&bob.id).unwrap().group.handle_barred(Some(ids[0]), ban, now);
        net.run_outputs(bob.id);
        assert_eq!(net.is_expelled(bob.id), is_believed, "{ban:?}");
    }
}

#[test]
fn a_name_belongs_to_whoever_had_it_last_and_everybody_hears_if_another_takes_it() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    let bob = net.minds[&ids[1]].group.me().clone();
    net.kill(bob.id, Unreachable::Gone);
    net.run(1_000);
    net.start_again(bob.clone(), &ids[..1]);
    net.run(1_000);
    assert_eq!(net.arrivals(ids[0], "bob"), [true, true]);
    net.kill(bob.id, Unreachable::Gone);
    net.run(1_000);
    let other = net.start("Bob", 0, &ids[..1]);
    net.run(1_000);
    assert_eq!((net.arrivals(ids[0], "Bob"), net.arrivals(other, "Bob")), (vec![false], vec![false]));
}

#[test]
fn a_peer_without_a_lasting_identity_leaves_no_name_behind() {
    let mut net = Net::new();
    let ids = net.founder_and(&[]);
    for run in 1..=2 {
        let id = PeerId::new(Uuid::from_u128(run << 64));
        let address = "bob:1".parse().unwrap();
        let bob = PeerInfo { id, incarnation: Incarnation::only(id), name: "bob".into(), address, priority: 0 };
        net.start_run(bob, &ids[..1]);
        net.run(1_000);
        net.kill(id, Unreachable::Gone);
        net.run(1_000);
    }
    assert_eq!(net.arrivals(ids[0], "bob"), [true, true]);
}
