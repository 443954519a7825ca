//! Meshes in which the states of others are forwarded late, and by one neighbour each.

use std::time::Duration;

use super::net::Net;

const SIZE: u128 = 40;

#[test]
fn a_mesh_that_forms_slowly_costs_a_few_messages_for_each_link() {
    let net = form(|_, _| true);
    for peer in 1..=SIZE {
        assert_eq!(net.ways(peer).iter().filter(|(to, through)| to == through).count() as u128, SIZE - 1);
    }
    assert!(net.count <= 15 * net.links.len(), "{} messages for {} links", net.count, net.links.len());
}

#[test]
fn peers_behind_firewalls_reach_each_other_without_comparing_tables() {
    for open in [1, 3, SIZE / 2, SIZE - 2] {
        let net = form(|one, other| one.min(other) <= open);
        for peer in 1..=SIZE {
            assert_eq!(net.ways(peer).len() as u128, SIZE - 1, "peer {peer}, with {open} that can be dialled");
        }
    }
}

/// Links everybody to the first peer, and then to two others every 100 ms.
fn form(can_link: impl Fn(u128, u128) -> bool) -> Net {
    let mut net = Net::new(SIZE);
    (2..=SIZE).for_each(|peer| net.link(1, peer));
    for distance in 1..SIZE / 2 {
        for one in 2..=SIZE {
            let other = 2 + (one - 2 + distance) % (SIZE - 1);
            if can_link(one, other) {
                net.link(one, other);
            }
        }
        run(&mut net, Duration::from_millis(10));
    }
    run(&mut net, Duration::from_secs(1));
    net
}

/// Runs for ten steps.
fn run(net: &mut Net, step: Duration) {
    for _ in 0..10 {
        while !net.busy().is_empty() {
            net.busy().into_iter().for_each(|(from, to)| net.deliver(from, to));
        }
        net.pass(step);
    }
}
