//! Full members: how much they take without a quorum, and that all of it is confirmed afterwards.

use simulator::sim::{Identity, World};

use super::{has_quorum, must_confirm_all, must_end_well, secs};

/// The most that a leader proposes without a quorum, as the documentation has it.
const UNDECIDED_BYTES: usize = 4 << 20;

#[test]
fn a_leader_without_a_quorum_proposes_four_mebibytes_and_no_more() {
    let mut world = World::new(1);
    world.give_disks(1.0);
    let hosts = world.group_of(9);
    world.run(secs(40));
    let voters: Vec<_> = hosts
        .iter()
        .copied()
        .filter(|host| world.group(*host).is_some_and(|group| group.history().log().voters().contains(&group.me().id)))
        .collect();
    assert_eq!(voters.len(), 7, "the others learn");
    voters[3..].iter().for_each(|host| world.restart(*host, Identity::Kept, secs(20)));
    world.run(secs(10));
    let leader = hosts[0];
    assert!(world.leader() == Some(leader) && !has_quorum(&world, leader));
    let mut accepted = 0;
    for _ in 0..75 {
        accepted += usize::from(world.say(leader, 60_000).is_some());
        world.run(secs(1) / 50);
    }
    assert_eq!(accepted, 70, "the message that reaches 4 MiB is the last of its session");
    for _ in 0..5 {
        for host in world.running().into_iter().filter(|host| *host != leader) {
            world.say(host, 60_000).expect("the other sessions have room");
        }
        world.run(secs(1) / 10);
    }
    let log = world.group(leader).expect("it runs").history().log();
    assert!(log.is_full() && log.undecided_bytes() >= UNDECIDED_BYTES, "{}", log.undecided_bytes());
    assert!(log.undecided_bytes() < UNDECIDED_BYTES + 70_000, "{}", log.undecided_bytes());
    world.run(secs(15));
    must_end_well(&mut world);
    must_confirm_all(&mut world);
}
