//! Power cuts, replaced disks and merges, with histories that are longer than memory holds.

use group::Memory;
use simulator::sim::{HostId, Identity, Mutation, Start, World};

use super::{confirmed, has_quorum, history_of, ms, must_be_of, must_confirm_all, must_keep_all, secs, talk};

fn small_world(seed: u64) -> World {
    let mut world = World::new(seed);
    world.set_memory(Memory { entries: 2, snapshot: 3 });
    world.give_disks(1.0);
    world
}

fn start(world: &mut World, via: &[HostId], priority: u16) -> HostId {
    let host = world.add_host();
    world.start(&Start { priority, ..Start::joining(host, via) });
    host
}

#[test]
fn a_replaced_disk_moves_no_message_whatever_the_boot_order() {
    for (seed, boots) in (0..).zip([[1, 30], [30, 1], [15, 40], [40, 15], [1, 1]]) {
        for (priority, founds) in [(0, false), (9, false), (0, true), (9, true)] {
            let mut world = small_world(seed);
            let hosts = world.group_of(3);
            talk(&mut world, secs(14));
            let stored = history_of(&world, hosts[0]);
            world.power_off(hosts[0]);
            for (host, boot) in hosts[1..].iter().zip(boots) {
                world.restart_after_power_cut(*host, Identity::Kept, secs(boot));
            }
            world.start(&Start { priority, ..Start::joining(hosts[0], if founds { &[] } else { &hosts[1..] }) });
            world.run(secs(60));
            talk(&mut world, secs(2));
            must_confirm_all(&mut world);
            must_be_of(&world, stored);
            must_keep_all(&world, &hosts[1..]);
        }
    }
}

/// Lets two lone members with long histories meet. With `crash_after`, both lose power that long into the merge.
fn merge(world: &mut World, crash_after: Option<u64>) {
    let founders = [(); 2].map(|()| start(world, &[], 0));
    talk(world, secs(400));
    start(world, &founders, 0);
    world
        .run_until(secs(30), ms(1), |world| history_of(world, founders[0]) == history_of(world, founders[1]))
        .expect("they merge");
    if let Some(after) = crash_after {
        world.run(ms(after));
        founders.iter().for_each(|host| world.restart_after_power_cut(*host, Identity::Kept, secs(1)));
    }
    talk(world, secs(30));
    world.must_settle();
    must_confirm_all(world);
}

#[test]
fn a_merge_loses_nothing_even_if_it_is_interrupted() {
    for (seed, crash_after) in (0..).zip([None, Some(0), Some(500), Some(2_010), Some(2_050)]) {
        merge(&mut small_world(seed), crash_after);
    }
}

#[test]
fn a_disk_that_reboots_during_a_merge_is_waited_for() {
    let mut world = small_world(0);
    let (winner, loser) = (world.group_of(3)[0], start(&mut world, &[], 0));
    let partner = start(&mut world, &[loser], 0);
    talk(&mut world, secs(400));
    world.power_off(partner);
    let unconfirmed = world.say(loser, 10).unwrap();
    world.run(ms(500));
    world.restart_after_power_cut(loser, Identity::Kept, secs(1));
    world
        .run_until(secs(30), ms(1), |world| history_of(world, loser) == history_of(world, winner))
        .expect("they merge");
    let before = confirmed(&world, winner);
    world.run(ms(1_500));
    world.restart_after_power_cut(loser, Identity::Kept, secs(30));
    world.run(secs(40));
    must_confirm_all(&mut world);
    assert!(confirmed(&world, winner) - before >= 2 * unconfirmed.number, "the chat of both has moved");
}

#[test]
#[should_panic = "which a reachable disk holds"]
fn a_merge_from_memory_alone_is_noticed() {
    let mut world = small_world(0);
    world.fail_quietly();
    world.mutate(Mutation::NoSalvage);
    merge(&mut world, None);
}

#[test]
fn a_newcomer_with_a_disk_gets_the_whole_history_although_the_leader_has_none() {
    for (disks, misses_entries) in [(1.0, false), (0.0, true)] {
        let mut world = small_world(0);
        world.give_disks(disks);
        let founder = start(&mut world, &[], 0);
        world.give_disks(0.0);
        let leader = start(&mut world, &[founder], 9);
        talk(&mut world, secs(40));
        world.give_disks(1.0);
        let newcomer = start(&mut world, &[leader], 0);
        world.run(secs(5));
        must_confirm_all(&mut world);
        assert_eq!(world.group(newcomer).unwrap().missed_through().is_some(), misses_entries);
    }
}

#[test]
fn voters_whose_disks_hang_make_no_quorum() {
    let mut world = small_world(0);
    let hosts = world.group_of(3);
    talk(&mut world, secs(14));
    hosts[1..].iter().for_each(|host| world.hang_disk(*host, secs(20)));
    talk(&mut world, secs(10));
    assert!(!has_quorum(&world, hosts[0]));
    talk(&mut world, secs(20));
    must_confirm_all(&mut world);
}

#[test]
fn lost_hellos_are_repeated() {
    let mut world = small_world(0);
    let founders = [(); 2].map(|()| start(&mut world, &[], 0));
    world.mutate(Mutation::Swallow("Envelope"));
    start(&mut world, &founders, 0);
    world.run(secs(1));
    world.mend();
    world.run(secs(12));
    let id = world.group(founders[1]).unwrap().me().id;
    assert_eq!(world.group(founders[0]).unwrap().version_of(id), Some(env!("CARGO_PKG_VERSION")));
}
