//! The rise to level 4 of groups without fixed voters.

use super::*;
use crate::service::{DriverAction, LevelObstacles};

const MINUTE: u64 = 60_000;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Disk {
    Present,
    Missing,
}

/// Starts a member of some version through a seed, and gives it time to join. Without a seed it founds a group.
fn start(net: &mut Net, name: &str, version: &'static str, disk: Disk, seeds: &[PeerId]) -> PeerId {
    let id = PeerId::new(Uuid::from_u128(net.next_id));
    let incarnation = if disk == Disk::Present { Incarnation(1) } else { Incarnation::only(id) };
    let address = format!("{name}:1").parse().unwrap();
    net.hellos.insert(id, Some(version));
    net.start_run(PeerInfo { id, incarnation, name: name.into(), address, priority: 0 }, seeds);
    net.run(500);
    id
}

/// Returns a group of alice and bob, whose founder is past her first minute.
fn settled() -> (Net, PeerId, PeerId) {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    net.run(MINUTE);
    (net, ids[0], ids[1])
}

fn restart(net: &mut Net, member: PeerInfo, version: &'static str, seed: PeerId) {
    net.hellos.insert(member.id, Some(version));
    net.start_run(PeerInfo { incarnation: Incarnation(member.incarnation.0 + 1), ..member }, &[seed]);
    net.run(3_000);
}

/// Ends a member as if it had left, and returns what it needs to come back.
fn stop(net: &mut Net, id: PeerId) -> PeerInfo {
    let member = net.minds[&id].group.me().clone();
    net.kill(id, Unreachable::Left);
    net.run(3_000);
    member
}

fn want(net: &mut Net, id: PeerId) {
    let now = net.now;
    net.minds.get_mut(&id).unwrap().group.want_level_4(now);
    net.run_outputs(id);
    net.run(50);
}

fn remove(net: &mut Net, by: PeerId, name: &str, removed: PeerId) {
    let now = net.now;
    net.minds.get_mut(&by).unwrap().group.remove(1, name.parse().unwrap(), now);
    net.run_outputs(by);
    net.run(50);
    let now = net.now;
    net.minds.get_mut(&by).unwrap().group.want_level_4_without(removed, now);
    net.run_outputs(by);
    net.run(50);
}

fn level(net: &Net, id: PeerId) -> u16 {
    net.minds[&id].group.level().get()
}

fn obstacles(net: &Net, id: PeerId) -> LevelObstacles {
    net.minds[&id].group.level_obstacles(net.now.instant).expect("the group is below level 4")
}

#[test]
fn a_group_rises_only_once_that_is_wanted_and_then_takes_newcomers_along() {
    let (mut net, alice, bob) = settled();
    assert_eq!([level(&net, alice), level(&net, bob)], [1, 1]);
    want(&mut net, bob);
    assert_eq!([level(&net, alice), level(&net, bob)], [4, 4]);

    let carol = start(&mut net, "carol", "0.2.0", Disk::Missing, &[bob]);
    assert_eq!(level(&net, carol), 4);
    net.assert_agreed(alice, &["alice", "bob", "carol"]);
    assert_eq!(net.told(alice, |event| matches!(event, Event::Left { .. })), 0, "the rise disturbs nobody");
    assert_eq!(net.minds[&alice].group.level_4_origin(), None, "the log has no note");
}

#[test]
fn an_older_member_holds_the_group_back_while_it_is_here_or_away_until_it_is_upgraded() {
    let (mut net, alice, bob) = settled();
    let carol = start(&mut net, "carol", "0.1.6", Disk::Present, &[alice]);
    want(&mut net, bob);
    assert_eq!(obstacles(&net, bob).older, ["carol".parse::<Name>().unwrap()]);

    let carol = stop(&mut net, carol);
    net.run(2 * MINUTE);
    assert_eq!(obstacles(&net, bob).unheard, ["carol"]);

    // Alice has heard that the rise is wanted, so it does not depend on bob.
    stop(&mut net, bob);
    restart(&mut net, carol.clone(), "0.2.0", alice);
    assert_eq!([level(&net, alice), level(&net, carol.id)], [4, 4]);
}

#[test]
fn an_older_member_that_returns_holds_the_group_back_even_before_its_hello_arrives() {
    let (mut net, alice, bob) = settled();
    let carol = start(&mut net, "carol", "0.1.6", Disk::Present, &[alice]);
    let now = net.now;
    net.minds.get_mut(&carol).unwrap().group.leave(now);
    net.run_outputs(carol);
    net.run(3_000);
    let carol = stop(&mut net, carol);
    want(&mut net, alice);

    net.hellos.insert(carol.id, None);
    net.start_run(PeerInfo { incarnation: Incarnation(2), ..carol }, &[alice]);
    net.run(1_500);
    assert_eq!([level(&net, alice), level(&net, bob)], [1, 1]);
}

#[test]
fn a_newcomer_learns_the_versions_of_members_that_it_has_never_met() {
    for (version, expected) in [("0.1.6", 1), ("0.2.0", 4)] {
        let (mut net, alice, _) = settled();
        let carol = start(&mut net, "carol", version, Disk::Present, &[alice]);
        stop(&mut net, carol);
        let dave = start(&mut net, "dave", "0.2.0", Disk::Present, &[alice]);
        net.split(&[dave], &net.minds.keys().copied().collect::<Vec<_>>());
        want(&mut net, dave);
        assert_eq!(level(&net, dave), expected, "{version}");
    }
}

#[test]
fn a_member_that_has_gone_back_holds_the_group_back_again() {
    let (mut net, alice, _) = settled();
    let carol = start(&mut net, "carol", "0.2.0", Disk::Present, &[alice]);
    let info = stop(&mut net, carol);
    restart(&mut net, info, "0.1.6", alice);
    stop(&mut net, carol);
    want(&mut net, alice);
    assert_eq!(obstacles(&net, alice).unheard, ["carol"]);
}

#[test]
fn a_former_visitor_without_a_disk_holds_nothing_back_but_one_that_is_cut_off_gets_a_minute() {
    for why in [Unreachable::Left, Unreachable::Gone, Unreachable::Silent] {
        let (mut net, alice, _) = settled();
        let visitor = start(&mut net, "visitor", "0.1.6", Disk::Missing, &[alice]);
        net.kill(visitor, why);
        net.run(3_000);
        want(&mut net, alice);
        assert_eq!(level(&net, alice), if why == Unreachable::Silent { 1 } else { 4 }, "{why:?}");
        net.run(MINUTE);
        assert_eq!(level(&net, alice), 4, "{why:?}");
    }
}

#[test]
fn a_founder_without_a_disk_raises_nothing_in_its_first_minute_not_even_through_another_member() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    want(&mut net, ids[0]);
    net.run(MINUTE - 5_000);
    assert_eq!([level(&net, ids[0]), level(&net, ids[1])], [1, 1]);
    assert!(!obstacles(&net, ids[0]).wait.is_zero());

    stop(&mut net, ids[0]);
    net.run(5_000);
    assert_eq!(level(&net, ids[1]), 4);
}

#[test]
fn a_founder_without_a_disk_that_meets_its_older_members_in_that_minute_stays_below() {
    let mut net = Net::new();
    let old = start(&mut net, "old", "0.1.6", Disk::Missing, &[]);
    let alice = start(&mut net, "alice", "0.2.0", Disk::Missing, &[]);
    want(&mut net, alice);
    net.minds.get_mut(&old).unwrap().dials.insert(alice);
    net.run(2 * MINUTE);
    assert_eq!(net.names(alice).len(), 2);
    assert_eq!(level(&net, alice), 1);
}

#[test]
fn a_removed_member_holds_nothing_back_once_it_has_had_time_to_hear_of_its_removal() {
    for is_here in [false, true] {
        let (mut net, alice, bob) = settled();
        let carol = start(&mut net, "carol", "0.1.6", Disk::Present, &[alice]);
        if !is_here {
            stop(&mut net, carol);
        }
        remove(&mut net, bob, "carol", carol);
        assert_eq!(level(&net, bob), if is_here { 1 } else { 4 });
        net.run(MINUTE + 3_000);
        assert_eq!([level(&net, alice), level(&net, bob)], [4, 4]);
    }
}

#[test]
fn a_merge_keeps_the_higher_level_and_shuts_the_older_members_of_the_other_group_out() {
    let (mut net, alice, bob) = settled();
    want(&mut net, alice);
    let carol = start(&mut net, "carol", "0.2.0", Disk::Present, &[]);
    let old = start(&mut net, "old", "0.1.6", Disk::Present, &[carol]);
    net.minds.get_mut(&carol).unwrap().dials.insert(bob);
    net.run(10_000);

    assert_eq!(level(&net, carol), 4);
    net.say(carol, "after the merge");
    net.run(1_000);
    assert!(net.heard(alice).contains(&"after the merge") && net.heard(old).is_empty());
    assert_eq!(level(&net, old), 1, "a leader of 0.1.6 would write a note if it heard of the level");
    let group = &mut net.minds.get_mut(&carol).unwrap().group;
    let actions: Vec<_> = std::iter::from_fn(|| group.poll_driver_action()).collect();
    assert!(
        actions.contains(&DriverAction::Require(Level::FOUR)) && actions.contains(&DriverAction::Disconnect(old)),
        "{actions:?}"
    );
}
