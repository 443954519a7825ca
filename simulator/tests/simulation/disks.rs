//! Fixed voters whose disks rot, lose commits, or are reverted to old copies.

use std::time::Duration;

use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{Evidence, HostId, Identity, Rule, Verdict, World};

use crate::services::{
    SECOND, STEP, inflict, last_line, loud_world, play_all, recover, story, take_over, world, write,
};

#[test]
fn a_minority_of_bad_disks_loses_nothing_whatever_else_happens() {
    play_all(&testkit::seeds("SIM", 150, 50), play);
}

#[test]
fn a_voter_that_has_forgotten_waits_for_the_one_that_remembers() {
    for evidence in [Evidence::BadMark, Evidence::WitnessesOnly] {
        let (mut world, hosts) = forget_a_vote(evidence, SECOND * 3);
        let forgetful = world.group(hosts[1]).unwrap();
        assert!(!world.is_ready(hosts[1]));
        let lagging = world.group(hosts[2]).unwrap();
        assert_eq!(lagging.defects().in_doubt, [forgetful.me().id]);
        assert!(!lagging.has_quorum() && !forgetful.has_quorum() && world.worker().is_none());
        must_become_sound(&mut world, &hosts);

        // The doubt has ended for good, so the same two are a quorum after their next crash.
        hosts.iter().for_each(|host| world.power_off(*host));
        hosts[1..].iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
        assert!(world.run_until(SECOND * 20, STEP, |world| world.worker().is_some()).is_some());
    }
}

#[test]
fn restarts_do_not_hide_an_old_copy() {
    for has_lost_a_run in [false, true] {
        let (mut world, hosts) = settled(3);
        let image = world.copy_disk(hosts[1]);
        if has_lost_a_run {
            world.crash(hosts[1]);
            must_become_sound(&mut world, &hosts);
        }
        confirm_without_the_third(&mut world, &hosts, SECOND * 3);
        let lost = world.copy_disk(hosts[1]).commits();
        world.revert_disk(&image, Evidence::WitnessesOnly);
        restart_alone(&mut world, hosts[1], 40);
        assert!(world.copy_disk(hosts[1]).commits() >= lost, "the count alone still gives the copy away");

        // The first meeting leaves no trace on the copy, so the witness has to keep its evidence.
        let image = world.copy_disk(hosts[1]);
        for _ in 0..2 {
            world.revert_disk(&image, Evidence::WitnessesOnly);
            hosts[1..].iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
            world.run(SECOND * 20);
            let witness = world.group(hosts[2]).unwrap();
            assert_eq!(witness.defects().in_doubt, [world.group(hosts[1]).unwrap().me().id]);
            assert!(!witness.has_quorum());
        }
        must_become_sound(&mut world, &hosts);
    }
}

#[test]
fn an_old_copy_with_a_slow_clock_exits_and_recovers_in_a_later_run() {
    let (mut world, hosts) = settled(3);
    let image = world.copy_disk(hosts[1]);
    world.crash(hosts[1]);
    world.serve_in_run(hosts[1], 100);
    must_become_sound(&mut world, &hosts);
    world.revert_disk(&image, Evidence::WitnessesOnly);
    world.run(SECOND * 10);
    world.serve_in_run(hosts[1], 50);
    assert!(world.run_until(SECOND * 5, STEP, |world| world.group(hosts[1]).is_none()).is_some());
    world.serve_in_run(hosts[1], 101);
    must_become_sound(&mut world, &hosts);
}

#[test]
fn without_any_evidence_the_same_story_breaks_the_history() {
    let failure = story(|| forget_a_vote(Evidence::WitnessesOnly, Duration::ZERO)).map(drop).unwrap_err();
    assert!(last_line(&failure).contains("decided"), "{failure}");
}

#[test]
fn a_takeover_counts_a_doubtful_disk_and_ends_its_doubt() {
    let (mut world, hosts) = forget_a_vote(Evidence::BadMark, SECOND * 3);
    world.lose_majority(&hosts[..1]);
    take_over(&mut world, &hosts);
    let is_well = |world: &World| world.worker().is_some() && hosts[1..].iter().all(|host| world.is_ready(*host));
    assert!(world.run_until(SECOND * 20, STEP, is_well).is_some());
}

#[test]
fn a_group_that_has_lost_every_mark_starts() {
    for voters in [1, 3] {
        let (mut world, hosts) = settled(voters);
        hosts.iter().for_each(|host| world.crash(*host));
        hosts.iter().for_each(|host| world.revert_disk(&world.copy_disk(*host), Evidence::BadMark));
        must_become_sound(&mut world, &hosts);
    }
}

#[test]
fn crashes_and_power_cuts_put_nobody_in_doubt() {
    play_all(&testkit::seeds("SIM", 30, 10), |seed| {
        let mut dice = SmallRng::seed_from_u64(seed);
        let (mut world, hosts) = world(seed, 3);
        for _ in 0..20 {
            let any = inflict(&mut world, &hosts, &mut dice);
            write(&mut world, any, dice.random_range(0..15));
            world.run(STEP * dice.random_range(0..40));
        }
        recover(&mut world, &hosts);
        // A ballot that has ended a doubt skips many rounds.
        assert!(world.group(hosts[0]).unwrap().history().log().promised().unwrap().round < 1_000);
    });
}

#[test]
fn a_rotten_voter_stays_while_the_quorum_needs_it() {
    let (mut world, hosts) = settled(3);
    world.crash(hosts[2]);
    world.rot_disk(hosts[1]);
    world.run(SECOND * 30);
    world.must_confirm_within(hosts[1], SECOND);
    assert_eq!(world.group(hosts[0]).unwrap().defects().damaged, [world.group(hosts[1]).unwrap().me().id]);
    world.serve(hosts[2], Identity::Kept, 0);
    replace_rotten(&mut world, &hosts);
}

#[test]
fn voters_that_rot_together_start_over_one_by_one() {
    let (mut world, hosts) = settled(3);
    hosts.iter().for_each(|host| world.rot_disk(*host));
    replace_rotten(&mut world, &hosts);
}

/// Reverts a minority of the disks amid other faults, and may then let some rot.
fn play(seed: u64) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, mut hosts) = world(seed, [3, 3, 5][dice.random_range(0..3)]);
    recover(&mut world, &hosts);
    hosts.shuffle(&mut dice);
    let images: Vec<_> = hosts[..hosts.len() / 2].iter().map(|host| world.copy_disk(*host)).collect();
    // Every voter sees those disks move on.
    write(&mut world, hosts[0], 5);
    world.run(SECOND * 3);
    for _ in 0..dice.random_range(1..3) {
        for (host, image) in hosts.iter().zip(&images) {
            (0..dice.random_range(0..6)).for_each(|_| disturb(&mut world, &hosts, &mut dice));
            world.revert_disk(image, if dice.random_bool(0.5) { Evidence::BadMark } else { Evidence::WitnessesOnly });
            restart_alone(&mut world, *host, [0, 0, 1, 10][dice.random_range(0..4)]);
        }
        (0..dice.random_range(0..8)).for_each(|_| disturb(&mut world, &hosts, &mut dice));
        must_become_sound(&mut world, &hosts);
    }
    hosts.iter().filter(|_| dice.random_bool(0.15)).for_each(|host| world.rot_disk(*host));
    replace_rotten(&mut world, &hosts);
}

/// Inflicts a fault that leaves all disks whole, and then writes and reads.
fn disturb(world: &mut World, hosts: &[HostId], dice: &mut SmallRng) {
    let [victim, other] = [(); 2].map(|()| *hosts.choose(dice).expect("there are hosts"));
    let during = Duration::ZERO..STEP * dice.random_range(1..150);
    match dice.random_range(0..10) {
        0 => world.crash(victim),
        1 => world.power_off(victim),
        2 => world.pause(victim),
        3 => world.rules(Rule::around(victim, during, &Verdict::Drop)),
        4 => world.rules(Rule::cut(victim, other, during)),
        5 => world.hang_disk(victim, during.end),
        _ => {
            world.crash(victim);
            for host in hosts.iter().filter(|host| **host != victim) {
                world.resume(*host);
                world.serve(*host, Identity::Kept, dice.random_range(0..3));
            }
        }
    }
    world.run(STEP * [0, 1, 20, 80][dice.random_range(0..4)]);
    write(world, other, dice.random_range(0..10));
    hosts.iter().for_each(|host| world.read(*host));
}

/// Hosts 0 and 1 confirm entries while host 2 is down. Host 1 forgets them, and comes back with host 2 alone, which has
/// `witnessed` it for some time after the copy.
fn forget_a_vote(evidence: Evidence, witnessed: Duration) -> (World, Vec<HostId>) {
    let (mut world, hosts) = settled(3);
    let image = world.copy_disk(hosts[1]);
    confirm_without_the_third(&mut world, &hosts, witnessed);
    world.revert_disk(&image, evidence);
    hosts[1..].iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
    world.run(SECOND * 20);
    (world, hosts)
}

/// Stops host 2 once it has `witnessed` a write for some time, and host 0 after the next write.
fn confirm_without_the_third(world: &mut World, hosts: &[HostId], witnessed: Duration) {
    world.append(hosts[0]);
    world.run(witnessed);
    world.crash(hosts[2]);
    world.must_confirm_within(hosts[0], SECOND * 5);
    world.crash(hosts[0]);
}

/// Starts and kills a member several times, while it reaches nobody.
fn restart_alone(world: &mut World, host: HostId, times: u32) {
    for _ in 0..times {
        world.rules(Rule::around(host, Duration::ZERO..SECOND * 2, &Verdict::Drop));
        world.serve(host, Identity::Kept, 0);
        world.run(SECOND * 2);
        world.crash(host);
    }
}

fn settled(voters: usize) -> (World, Vec<HostId>) {
    let (mut world, hosts) = loud_world(1, voters);
    must_become_sound(&mut world, &hosts);
    (world, hosts)
}

/// Restarts each member that gives up its disk, until none is damaged. The others must go on confirming.
fn replace_rotten(world: &mut World, hosts: &[HostId]) {
    while hosts.iter().any(|host| world.group(*host).is_some_and(|group| group.damage().is_some())) {
        if world.run_until(SECOND * 60, STEP, |world| world.running().len() < hosts.len()).is_none() {
            world.fail("a damaged member stays although the quorum does not need it");
        }
        // Others may follow at the same moment.
        world.run(SECOND * 5);
        world.must_confirm_within(world.running()[0], SECOND * 5);
        hosts.iter().for_each(|host| world.serve(*host, Identity::Lost, 0));
    }
    must_become_sound(world, hosts);
}

fn must_become_sound(world: &mut World, hosts: &[HostId]) {
    recover(world, hosts);
    let is_sound = |world: &World, host| {
        world.is_ready(host) && world.group(host).is_some_and(|it| it.defects() == Default::default())
    };
    if world.run_until(SECOND * 10, STEP, |world| hosts.iter().all(|host| is_sound(world, *host))).is_none() {
        world.fail("a member stays unready, or reports a defect");
    }
    // A reverted member may have used a version of the roster twice, and all must still agree.
    world.must_settle();
    world.run(SECOND * 2);
}
