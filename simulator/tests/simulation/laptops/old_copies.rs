//! A laptop's disk goes back to an earlier state, or a backup is restored beside the others.

use rand::rngs::SmallRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{Evidence, HostId, Mutation, Start, World};

use super::{arrive, crew, go_home, has_confirmed_all, is_member, must};
use crate::schedules::secs;
use crate::services::{must_catch, play_all};

#[test]
fn an_old_copy_waits_for_the_laptop_that_remembers() {
    let (mut world, hosts) = crew(1, 3);
    let [ana, ben, cy] = hosts[..] else { panic!("there are three") };
    let image = world.copy_disk(ben);
    talk(&mut world, &hosts);
    world.power_off(cy);
    world.must_confirm_within(ana, secs(5));
    world.power_off(ana);
    world.revert_disk(&image, Evidence::WitnessesOnly);
    world.open(ben);
    world.open(cy);
    world.run(secs(20));
    let witness = world.group(cy).expect("it runs");
    assert_eq!(witness.defects().in_doubt, [world.group(ben).expect("it runs").me().id]);
    assert!(!witness.has_quorum());
    arrive(&mut world, ana);
    must_be_sound(&mut world, &hosts);
}

#[test]
fn an_old_copy_votes_again_while_three_of_seven_laptops_stay_closed() {
    let (mut world, hosts) = crew(1, 7);
    must(&mut world, "make all of them voters", |world| world.group(hosts[0]).is_some_and(|group| group.voters() == 7));
    let image = world.copy_disk(hosts[1]);
    talk(&mut world, &hosts);
    let (present, absent) = hosts.split_at(4);
    go_home(&mut world, absent);
    world.revert_disk(&image, Evidence::WitnessesOnly);
    arrive(&mut world, hosts[1]);
    must_be_sound(&mut world, present);
    assert!(has_ended_a_doubt(&world, hosts[1]));
}

#[test]
fn an_old_copy_that_names_its_member_as_the_only_voter_learns_the_rest_before_it_leads() {
    // The two start at the same moment, so in one of these rounds the old copy is the one that founds their meeting.
    for reverted in 0..2 {
        let (mut world, hosts) = crew(1, 2);
        let other = hosts[1 - reverted];
        go_home(&mut world, &[other]);
        let image = world.copy_disk(hosts[reverted]);
        arrive(&mut world, other);
        must(&mut world, "share the votes", |world| world.group(other).is_some_and(|group| group.voters() == 2));
        talk(&mut world, &hosts);
        world.revert_disk(&image, Evidence::WitnessesOnly);
        world.power_off(other);
        world.open(hosts[reverted]);
        world.open(other);
        must_be_sound(&mut world, &hosts);
    }
}

#[test]
fn an_old_copy_changes_nothing_whoever_is_there_to_see_it() {
    play_all(&testkit::seeds("SIM", 100, 50), play);
}

#[test]
fn a_drill_and_the_live_group_stay_apart_unless_the_origin_was_kept() {
    must_catch("separate restores", Mutation::KeptInitialConfig, |mutation| {
        let (mut world, live) = crew(1, 2);
        world.fail_quietly();
        mutation.into_iter().for_each(|mutation| world.mutate(mutation));
        talk(&mut world, &live);
        let backup = world.back_up(live[0]).expect("it has a history");
        let history = world.history(live[0]);
        let drill = world.add_host();
        world.restore(drill, &backup);
        arrive(&mut world, drill);
        assert!(world.takeover(drill));
        world.must_confirm_within(drill, secs(10));

        // Each newcomer joins the group that it was sent to, with or without a disk, although the drill dials all hosts.
        let mut groups = [live, vec![drill]];
        for share in [1.0, 0.0] {
            world.give_disks(share);
            for group in &mut groups {
                let newcomer = world.add_host();
                world.start(&Start::joining(newcomer, &group[..1]));
                must(&mut world, "admit a newcomer", |world| is_member(world, newcomer));
                group.push(newcomer);
            }
        }
        for host in [drill, groups[1][1]] {
            world.crash(host);
            arrive(&mut world, host);
        }
        // The refusals run out, and the two groups meet again.
        world.run(secs(40));
        for group in &groups {
            talk(&mut world, group);
            assert!(group.iter().all(|host| world.history(*host) == world.history(group[0])));
        }
        assert_eq!(world.history(groups[0][0]), history);
        assert_ne!(world.history(drill), history);
    });
}

/// Copies a disk, perhaps while it has the only vote, and reverts it after some of the others have gone.
fn play(seed: u64) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, mut hosts) = crew(seed, dice.random_range(3..=7));
    world.fail_quietly();
    hosts.shuffle(&mut dice);
    let victim = hosts[0];
    let early_leavers = dice.random_range(0..hosts.len());
    go_home(&mut world, &hosts[1..=early_leavers]);
    let image = world.copy_disk(victim);
    for host in &hosts[1..=early_leavers] {
        arrive(&mut world, *host);
    }
    let size = hosts.len();
    must(&mut world, "make all of them voters", |world| {
        world.group(victim).is_some_and(|group| group.voters() == size)
    });
    talk(&mut world, &hosts);

    // Two others stay until the revert, so that nothing is confirmed on the reverted disk alone.
    for host in &hosts[3..] {
        match dice.random_range(0..3) {
            0 => world.power_off(*host),
            1 => world.leave(*host),
            _ => {}
        }
        world.say(victim, 10);
        world.run(secs(dice.random_range(0..4)));
    }
    world.revert_disk(&image, Evidence::WitnessesOnly);
    if dice.random_bool(0.5) {
        world.power_off(hosts[2]);
    }
    world.run(secs(dice.random_range(0..20)));
    if dice.random_bool(0.3) {
        // Two start at the same moment, so the old copy may be the one that leads.
        hosts.iter().for_each(|host| world.power_off(*host));
        world.open(hosts[1]);
    }
    arrive(&mut world, victim);
    world.say(victim, 10);
    for host in &hosts[2..] {
        world.run(secs(dice.random_range(0..8)));
        must(&mut world, "finish leaving", |world| world.group(*host).is_none() || is_member(world, *host));
        world.open(*host);
    }
    must_be_sound(&mut world, &hosts);
}

/// Has each laptop say something, and leaves them time to report their disks.
fn talk(world: &mut World, hosts: &[HostId]) {
    for host in hosts {
        world.must_confirm_within(*host, secs(10));
    }
    world.run(secs(3));
}

fn must_be_sound(world: &mut World, hosts: &[HostId]) {
    must(world, "end the doubt and confirm everything", |world| {
        let is_sound = |host: &HostId| world.group(*host).is_some_and(|group| group.defects() == Default::default());
        has_confirmed_all(world, hosts) && hosts.iter().all(is_sound)
    });
    talk(world, hosts);
}

/// A ballot that ends a doubt skips many rounds.
fn has_ended_a_doubt(world: &World, host: HostId) -> bool {
    world.group(host).and_then(|group| group.history().log().promised()).is_some_and(|ballot| ballot.round > 1_000)
}
