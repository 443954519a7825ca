//! Named schedules in which a restored group is within reach of the original.

use group::Memory;
use simulator::sim::{Backup, HostId, Identity, Mutation, World};

use super::{
    SMALL_MEMORY, add_like, add_site, found, must, must_merge, open_laptop, serve, store, take_over, value_of,
};
use crate::services::{SECOND, must_catch};

#[test]
fn a_laptop_that_wakes_after_a_restore_changes_nothing_unless_the_initial_config_was_kept() {
    must_catch("separate restores", Mutation::KeptInitialConfig, |mutation| {
        let (mut world, voters) = found(1, Memory::default(), true);
        world.fail_quietly();
        mutation.into_iter().for_each(|mutation| world.mutate(mutation));
        let laptop = open_laptop(&mut world, voters[0]);
        let backup = back_up_with(&mut world, voters[0], 1);
        store(&mut world, laptop, "key", 2);
        world.pause(laptop);
        voters.iter().for_each(|host| world.power_off(*host));
        let site = restore(&mut world, voters[0], &backup);
        world.resume(laptop);
        world.run(SECOND * 5);
        must_merge(&mut world, &site);
        assert_eq!(value_of(&world, site[0], "key"), Some(1));
    });
}

#[test]
fn a_takeover_at_a_new_host_that_is_still_catching_up_keeps_the_whole_backup() {
    let (mut world, voters) = found(1, Memory::default(), true);
    for _ in 0..100 {
        world.say(voters[0], 60_000);
        world.run(SECOND / 20);
    }
    // The backup ends with other voters than the new host knows of at first.
    let spare = add_like(&mut world, voters[0]);
    serve(&mut world, &[spare]);
    must(&mut world, "the spare joins", |world| world.is_ready(spare));
    world.leave(voters[2]);
    let votes = |world: &World| world.group(spare).is_some_and(|it| it.history().log().voters().contains(&it.me().id));
    world.run_until(SECOND * 120, SECOND, votes).expect("the spare gets the seat");
    let backup = back_up_with(&mut world, voters[0], 1);
    world.running().into_iter().for_each(|host| world.power_off(host));

    world.restore(voters[0], &backup);
    let site = add_site(&mut world, voters[0]);
    let leader = site[2];
    serve(&mut world, &site[..2]);
    world.serve(leader, Identity::Kept, 5);
    world.slow_disk(leader, SECOND / 3);
    let has_begun = (0..200).any(|_| {
        world.run(SECOND / 10);
        world.takeover(leader)
    });
    let confirmed = |host| world.group(host).unwrap().confirmed();
    assert!(has_begun && confirmed(leader) + 40 < confirmed(site[0]), "{has_begun} at #{}", confirmed(leader));
    world.run(SECOND * 4);
    world.slow_disk(leader, SECOND / 1_000);
    must_merge(&mut world, &site);
    assert_eq!(value_of(&world, leader, "key"), Some(1));
}

#[test]
fn drills_of_two_backups_share_nothing_with_the_live_group_or_each_other() {
    let (mut world, live) = found(1, SMALL_MEMORY, true);
    let backups = [0, 1].map(|value| back_up_with(&mut world, live[0], value));
    store(&mut world, live[0], "key", 2);
    let history = world.history(live[0]);
    let drills = backups.map(|backup| {
        let host = add_like(&mut world, live[0]);
        restore(&mut world, host, &backup)
    });
    let groups = [&drills[0], &drills[1], &live];
    groups.iter().for_each(|hosts| world.set_topic(hosts[0], &hosts[0].to_string()));
    world.run(SECOND * 3);
    for (value, hosts) in (0..).zip(groups) {
        must_merge(&mut world, hosts);
        assert_eq!(value_of(&world, hosts[1], "key"), Some(value));
        assert_eq!(world.topic(hosts[1]), Some(&*hosts[0].to_string()));
    }
    assert_eq!(world.history(live[0]), history);
}

/// Returns a backup in which the key has this value.
fn back_up_with(world: &mut World, host: HostId, value: u64) -> Backup {
    store(world, host, "key", value);
    // The disk marks an entry as confirmed only with a later write.
    world.say(host, 1);
    world.run(SECOND);
    world.back_up(host).expect("the member is ready")
}

/// Follows the steps that `restore` prints, and returns the new voters.
fn restore(world: &mut World, host: HostId, backup: &Backup) -> Vec<HostId> {
    world.restore(host, backup);
    let site = add_site(world, host);
    take_over(world, &site);
    site
}
