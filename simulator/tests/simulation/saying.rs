//! `folkmoot say` succeeds only once its message would survive its member, and does not wait for more than that.

use chat::output::NotStored;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, Mutation, World};

use crate::alerts::{disturb, pick};
use crate::schedules::{ms, secs};
use crate::services::{must_catch, play_all};

#[test]
fn a_message_that_is_reported_as_stored_is_on_a_disk_whatever_happens() {
    let stored = play_all(&testkit::seeds("SIM", 300, 100), play);
    assert!(stored.iter().sum::<usize>() >= stored.len(), "too few messages were stored to show anything");
}

#[test]
fn a_member_with_a_disk_needs_no_quorum_but_waits_for_its_sync() {
    must_catch("stored message", Mutation::UnsyncedAlerts, |mutation| {
        let (mut world, hosts) = group(1, 3, 1.0);
        if let Some(mutation) = mutation {
            world.mutate(mutation);
        }
        lose(&mut world, &hosts[1..]);
        world.hang_disk(hosts[0], secs(1));
        assert_eq!(world.say_until_stored(hosts[0]), Some(Ok(())));
    });
}

#[test]
fn a_healthy_disk_does_not_wait_for_a_slow_quorum_or_a_timer() {
    for speaker in 0..3 {
        let (mut world, mut hosts) = group(1, 3, 1.0);
        let speaker = hosts.remove(speaker);
        hosts.iter().for_each(|host| world.hang_disk(*host, secs(1)));
        let began = world.elapsed();
        assert_eq!(world.say_until_stored(speaker), Some(Ok(())));
        assert!(world.elapsed() - began < ms(100), "it took {:?}", world.elapsed() - began);
    }
}

#[test]
fn the_only_voter_needs_one_sync_for_each_message() {
    let (mut world, hosts) = group(1, 1, 1.0);
    world.slow_disk(hosts[0], ms(100));
    let began = world.elapsed();
    for _ in 0..5 {
        assert_eq!(world.say_until_stored(hosts[0]), Some(Ok(())));
    }
    assert!(world.elapsed() - began < ms(700), "it took {:?}", world.elapsed() - began);
}

#[test]
fn without_a_quorum_the_disk_of_a_peer_stands_in_but_its_memory_does_not() {
    let (mut world, hosts) = group(1, 5, 1.0);
    lose(&mut world, &hosts[2..]);
    world.hang_disk(hosts[0], secs(120));
    assert_eq!(world.say_until_stored(hosts[0]), Some(Ok(())));
    world.hang_disk(hosts[1], secs(120));
    assert_eq!(world.say_until_stored(hosts[0]), Some(Err(NotStored::DisksFailed)));
}

#[test]
fn a_member_without_a_disk_needs_a_second_member_unless_it_is_the_whole_group() {
    let (mut world, hosts) = group(1, 1, 0.0);
    assert_eq!(world.say_until_stored(hosts[0]), Some(Ok(())));

    let (mut world, hosts) = group(1, 5, 0.0);
    lose(&mut world, &hosts[2..]);
    assert_eq!(world.say_until_stored(hosts[0]), Some(Ok(())));
    lose(&mut world, &hosts[1..2]);
    assert_eq!(world.say_until_stored(hosts[0]), Some(Err(NotStored::Alone)));
}

/// Says messages into faults. Returns how many were reported as stored.
fn play(seed: u64) -> usize {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, hosts) = group(seed, dice.random_range(2..=5), pick(&[0.0, 0.5, 0.5, 1.0], &mut dice));
    world.fail_quietly();
    let mut stored = 0;
    for _ in 0..4 {
        for _ in 0..dice.random_range(0..4) {
            disturb(&mut world, &hosts, &mut dice);
            world.run(ms(pick(&[0, 20, 900, 3000], &mut dice)));
        }
        if world.say_until_stored(pick(&hosts, &mut dice)) == Some(Ok(())) {
            stored += 1;
        }
        world.peace();
        world.run(secs(2));
        world.must_settle();
    }
    stored
}

/// Cuts the power of some hosts at once, and lets the others notice.
fn lose(world: &mut World, hosts: &[HostId]) {
    hosts.iter().for_each(|host| world.power_off(*host));
    world.run(secs(5));
}

fn group(seed: u64, size: usize, share_with_disks: f64) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    world.give_disks(share_with_disks);
    let hosts = world.group_of(size);
    world.run(secs(4 * size as u64));
    (world, hosts)
}
