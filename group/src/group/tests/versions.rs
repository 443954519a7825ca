//! Members that are too old, and members whose hellos do not arrive.

use super::*;
use crate::service::DriverAction;

/// Returns a group of alice and bob, and a third peer that dials alice.
fn with_third(hello: Option<&'static str>) -> (Net, [PeerId; 3]) {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    net.hellos.insert(PeerId::new(Uuid::from_u128(net.next_id)), hello);
    let carol = net.start("carol", 0, &[ids[0]]);
    (net, [ids[0], ids[1], carol])
}

/// Returns the peers whose links a member has told its driver to close. It must not have refused or barred any.
fn disconnected(net: &mut Net, id: PeerId) -> Vec<PeerId> {
    assert!(net.barred.values().all(Vec::is_empty));
    let group = &mut net.minds.get_mut(&id).unwrap().group;
    let mut peers = Vec::new();
    while let Some(action) = group.poll_driver_action() {
        match action {
            DriverAction::Disconnect(peer) => peers.push(peer),
            DriverAction::Refuse(refused) => assert!(refused.is_empty()),
            _ => {}
        }
    }
    peers
}

#[test]
fn only_a_peer_of_the_latest_release_or_a_later_one_is_admitted() {
    for (version, members) in [("0.1.5", 2), ("0.1.6", 3), ("0.3.0", 3)] {
        let (mut net, [alice, ..]) = with_third(Some(version));
        net.run(5_000);
        assert_eq!(net.names(alice).len(), members, "{version}");
        assert_eq!(net.minds[&alice].group.outdated_peers().count(), 3 - members, "{version}");
    }
}

#[test]
fn a_member_that_comes_back_too_old_hears_nothing_and_is_heard_again_once_it_is_upgraded() {
    let (mut net, [alice, bob, carol]) = with_third(Some("0.1.6"));
    net.run(2_000);
    let mut return_as = |version, text| {
        net.split(&[alice, bob], &[carol]);
        net.hellos.insert(carol, Some(version));
        net.heal();
        net.run(5_000);
        net.say(alice, text);
        net.say(carol, version);
        net.run(5_000);
        (net.heard(carol).contains(&text), net.heard(alice).contains(&version))
    };
    assert_eq!(return_as("0.1.5", "first"), (false, false));
    assert_eq!(return_as("0.2.0", "second"), (true, true));
}

#[test]
fn a_peer_without_a_hello_loses_its_link_and_is_not_barred() {
    let (mut net, [alice, bob, carol]) = with_third(Some("0.1.6"));
    net.run(2_000);
    net.split(&[alice, bob], &[carol]);
    net.hellos.insert(carol, None);
    net.heal();
    net.run(4_000);
    assert!(disconnected(&mut net, alice).is_empty(), "it may only be slow");

    net.run(11_000);
    assert!(disconnected(&mut net, alice).contains(&carol));

    net.hellos.remove(&carol);
    net.run(5_000);
    disconnected(&mut net, alice);
    net.run(20_000);
    assert!(disconnected(&mut net, alice).is_empty());
    assert_eq!(net.names(alice).len(), 3);
}

#[test]
fn without_a_hello_nobody_joins_in_either_direction_and_the_link_ends_before_the_join_timeout() {
    for is_founder_silent in [true, false] {
        let mut net = Net::new();
        let alice = net.start("alice", 0, &[]);
        let bob = net.start("bob", 0, &[alice]);
        let (silent, other) = if is_founder_silent { (alice, bob) } else { (bob, alice) };
        net.hellos.insert(silent, None);
        net.run(9_000);
        assert_eq!(net.names(alice), ["alice"]);
        assert_eq!(disconnected(&mut net, other), [silent]);
    }
}
