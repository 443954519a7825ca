//! Every laptop of a saved group has the recent small files.

#![cfg(test)]

use chat::FileId;
use simulator::sim::{HostId, Identity, World};

use crate::schedules::secs;
use crate::services::play_all;

const SMALL: u64 = 100_000;
const DAY_MS: i64 = 24 * 3600 * 1000;

#[test]
fn laptops_that_stay_return_or_are_new_get_every_small_file() {
    play_all(&testkit::seeds("SIM", 30, 10), |seed| {
        let (mut world, hosts) = laptops(seed, 6);
        let mut files: Vec<_> = hosts.iter().map(|host| share(&mut world, *host, SMALL)).collect();
        assert!(files.iter().all(|file| world.holders(*file) == hosts));

        world.restart(hosts[4], Identity::Kept, secs(12));
        world.restart(hosts[5], Identity::Lost, secs(12));
        files.push(share(&mut world, hosts[0], SMALL));
        let retracted = files.remove(0);
        world.retract_file(hosts[0], retracted).unwrap();
        world.run(secs(25));
        assert!(files.iter().all(|file| world.holders(*file) == hosts));
        assert_eq!(world.holders(retracted), []);

        world.forget_counts();
        world.run(secs(60));
        assert_eq!(world.sent(&["FileRequest"]), 0);
    });
}

#[test]
fn the_file_of_an_unconfirmed_message_reaches_every_laptop() {
    let (mut world, hosts) = laptops(1, 9);
    let voters = world.group(hosts[0]).unwrap().history().log().voters();
    for voter in &voters[..=voters.len() / 2] {
        world.power_off(world.host_of(*voter).unwrap());
    }
    world.run(secs(5));
    let left = world.running();
    let file = share(&mut world, left[0], SMALL);
    assert!(!world.group(left[0]).unwrap().has_quorum());
    assert!(left.len() > 3 && world.holders(file) == left);
}

#[test]
fn a_large_or_old_file_has_three_copies() {
    let (mut world, hosts) = laptops(1, 5);
    let sizes = [8 << 20, (8 << 20) + 1].map(|size| share(&mut world, hosts[0], size));
    let ages = [-29, -2].map(|days| {
        world.jump_clock(hosts[0], days * DAY_MS);
        share(&mut world, hosts[0], SMALL)
    });
    world.run(secs(30));
    for files in [sizes, ages] {
        assert_eq!(files.map(|file| world.holders(file).len()), [5, 3]);
    }
}

#[test]
fn a_full_laptop_asks_ever_less_often_and_catches_up_once_it_has_room() {
    let (mut world, hosts) = laptops(1, 4);
    world.set_room_for_files(hosts[3], false);
    let file = share(&mut world, hosts[0], SMALL);
    world.run(secs(70));
    world.forget_counts();
    world.run(secs(100));
    assert!(world.sent(&["FileRequest"]) <= 3, "there is one survey of the three others");
    world.set_room_for_files(hosts[3], true);
    world.run(secs(100));
    assert_eq!(world.holders(file), hosts);
}

fn laptops(seed: u64, count: usize) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    world.give_disks(1.0);
    world.repair_files();
    world.take_extra_copies();
    let hosts = world.group_of(count);
    world.run(secs(12));
    (world, hosts)
}

fn share(world: &mut World, host: HostId, size: u64) -> FileId {
    let file = world.send_file(host, size).unwrap();
    world.run_until(secs(30), secs(1), |world| world.invariants().copies.reported(file).is_some()).unwrap();
    world.announce_file(host, file).unwrap();
    world.run(secs(2));
    file
}
