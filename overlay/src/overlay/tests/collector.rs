//! Large meshes, in which the news of lost links goes through a collector. Peer 1 has the lowest id, and so collects.
//!
//! None of these tests compares tables, which would repair any lost news a second later.

use std::time::Duration;

use super::net::{Net, id};
use crate::event::{Event, Unreachable};

const SIZE: u128 = 30;

#[test]
fn everybody_learns_of_a_death_without_a_wait_and_with_two_messages_each() {
    for dead in [1, 2, SIZE] {
        let mut net = quiet_mesh();
        net.kill(dead);
        deliver_all(&mut net);
        for peer in (1..=SIZE).filter(|peer| *peer != dead) {
            assert_eq!(net.events(peer), [Event::Unreachable { peer: id(dead), reason: Unreachable::Ended }]);
        }
        net.settle();
        assert_eq!(net.count as u128, 2 * (SIZE - 2), "after the death of {dead}");
        assert_tables_agree(&mut net);
    }
}

#[test]
fn a_goodbye_costs_two_messages_each() {
    let mut net = quiet_mesh();
    net.leave(5);
    run(&mut net, Duration::from_secs(1));
    assert_eq!(net.count as u128, 2 * (SIZE - 2));
    assert_tables_agree(&mut net);
}

#[test]
fn a_broken_link_is_bypassed_and_nobody_is_lost() {
    for (one, other) in [(1, 2), (1, 9), (8, 9)] {
        let mut net = quiet_mesh();
        net.cut(one, other, Unreachable::Ended);
        run(&mut net, Duration::from_millis(100));
        assert_eq!(net.events(one), [Event::Path { peer: id(other), direct: false }]);
        assert_eq!(net.events(other), [Event::Path { peer: id(one), direct: false }]);
        assert!(net.events.values().all(Vec::is_empty), "{:?}", net.events);
        assert_tables_agree(&mut net);
    }
}

#[test]
fn the_next_collector_takes_over_if_the_first_dies_with_the_reports() {
    let mut net = quiet_mesh();
    net.kill(9);
    for peer in (2..=SIZE).filter(|peer| *peer != 9) {
        net.deliver(id(9), id(peer));
    }
    net.kill(1);
    deliver_all(&mut net);
    for peer in (2..=SIZE).filter(|peer| *peer != 9) {
        assert_eq!(net.ways(peer).len() as u128, SIZE - 3, "at {peer}");
    }
}

#[test]
fn a_peer_tells_everybody_itself_if_its_collector_does_not_answer() {
    let mut net = quiet_mesh();
    // The collector hangs, so its links stay up.
    net.peers.remove(&id(1));
    net.cut(8, 9, Unreachable::Ended);
    run(&mut net, Duration::from_millis(100));
    assert_tables_agree(&mut net);
}

#[test]
fn a_peer_tells_those_neighbours_itself_that_have_no_link_to_its_collector() {
    let mut net = quiet_mesh();
    net.cut(1, 20, Unreachable::Ended);
    net.settle();
    net.kill(9);
    run(&mut net, Duration::from_millis(100));
    for peer in (1..=SIZE).filter(|peer| *peer != 9) {
        assert!(!net.peer(peer).is_reachable(id(9)), "at {peer}");
    }
    assert_tables_agree(&mut net);
}

/// Returns a full mesh, without the messages and events of its start.
fn quiet_mesh() -> Net {
    let mut net = Net::full(SIZE);
    net.count = 0;
    net.events.clear();
    net
}

/// Delivers all messages, and those that follow from them, while no time passes.
fn deliver_all(net: &mut Net) {
    while !net.busy().is_empty() {
        for (from, to) in net.busy() {
            net.deliver(from, to);
        }
    }
}

fn run(net: &mut Net, time: Duration) {
    let step = Duration::from_millis(5);
    for _ in 0..time.as_millis() / step.as_millis() {
        deliver_all(net);
        net.pass(step);
    }
    deliver_all(net);
}

fn assert_tables_agree(net: &mut Net) {
    let hashes: Vec<_> = net.peers.values_mut().map(|peer| peer.table_hash()).collect();
    assert!(hashes.iter().all(|hash| *hash == hashes[0]), "{hashes:?}");
}
