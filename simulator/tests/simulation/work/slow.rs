//! Slow is not stopped, and healthy work is left alone.

use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{Access, Probe, Rule, Verdict, Workload, World};

use super::seeds;
use super::site::{Site, job, witness};
use crate::services::{SECOND, STEP, play_all};

/// 256 kbit/s.
const THIN: u64 = 32_000;

/// Changes the speeds of the disks several times, and may stop a member. A quorum always writes within five timeouts.
fn play(seed: u64) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let mut workloads = vec![job(); [3, 3, 5][dice.random_range(0..3)]];
    if dice.random_bool(0.3) {
        workloads[dice.random_range(1..3)] = witness();
    }
    let mut site = Site::working(seed, &workloads);
    site.world.fail_quietly();
    if dice.random_bool(0.7) {
        site.write_steadily(2, 10);
    }
    for _ in 0..2 {
        let shared = dice.random_bool(0.4).then(|| dice.random_range(300..4_900));
        for at in 0..workloads.len() {
            let own = [0, 0, 100, 450, 700, 1_300, 3_000, 4_900][dice.random_range(0..8)];
            site.slow_disk(at, shared.unwrap_or(own));
        }
        site.world.say(site.hosts[2], 10);
        site.run(STEP * dice.random_range(1..200));
        let victim = site.hosts[dice.random_range(0..2)];
        match dice.random_range(0..4) {
            0 => site.world.crash(victim),
            1 => site.world.leave(victim),
            _ => {}
        }
        // A change of leader takes several syncs in a row, each of which may wait for another.
        site.run(SECOND * 100);
        site.world.must_work_undisturbed(SECOND * 15);
        site.world.must_confirm_within(site.hosts[2], SECOND * 11);
    }
    site.world.peace();
    site.must_work_on(0, SECOND * 200);
}

#[test]
fn however_slow_the_disks_are_the_lead_comes_to_rest_and_the_job_runs() {
    play_all(&seeds(32), play);
}

#[test]
fn equally_slow_disks_do_not_interrupt_the_job() {
    for sync_ms in [700, 1_200, 3_000, 4_900] {
        let mut site = Site::working(sync_ms, &[job(); 3]);
        (0..3).for_each(|at| site.slow_disk(at, sync_ms));
        site.write_steadily(2, 10);
        site.world.must_work_undisturbed(SECOND * 25);
        site.world.must_confirm_within(site.hosts[1], SECOND * 10);
        (0..3).for_each(|at| site.slow_disk(at, 0));
        site.world.must_work_undisturbed(SECOND * 25);
    }
}

#[test]
fn a_chat_with_slow_disks_keeps_its_leader_until_a_quorum_is_better() {
    let mut world = World::new(1);
    world.give_disks(1.0);
    let hosts = world.group_of(3);
    world.run(SECOND * 5);
    let epoch = world.epoch(hosts[0]);
    hosts.iter().for_each(|host| world.slow_disk(*host, SECOND * 2));
    (0..5).for_each(|_| world.must_confirm_within(hosts[1], SECOND * 5));
    assert_eq!(world.epoch(hosts[0]), epoch);
    world.slow_disk(hosts[2], Duration::ZERO);
    world.run(SECOND * 20);
    assert_eq!(world.epoch(hosts[0]), epoch, "every quorum still has a slow disk");
    world.slow_disk(hosts[1], Duration::ZERO);
    world.run(SECOND * 25);
    assert_eq!(world.leader(), Some(hosts[1]));
}

#[test]
fn one_long_sync_does_not_stop_the_job() {
    let mut site = Site::working(2, &[job(); 3]);
    site.write_steadily(1, 10);
    site.world.hang_disk(site.hosts[0], SECOND * 2);
    site.world.must_work_undisturbed(SECOND * 15);
}

#[test]
fn a_slow_favourite_stays_away_while_idle_and_across_a_restart_and_returns_once_it_is_well() {
    let mut site = Site::working(3, &[job(); 3]);
    site.slow_disk(0, 1_300);
    site.world.say(site.hosts[2], 10);
    site.must_work_on(1, SECOND * 10);
    site.world.must_work_undisturbed(SECOND * 70);
    site.world.crash(site.hosts[0]);
    site.run(STEP);
    site.world.must_work_undisturbed(SECOND * 20);
    site.slow_disk(0, 0);
    site.must_work_on(0, SECOND * 20);
}

#[test]
fn a_disk_that_keeps_relapsing_soon_interrupts_nothing() {
    let mut site = Site::working(4, &[job(); 3]);
    let mut relapse = || {
        site.slow_disk(0, 2_000);
        site.world.say(site.hosts[2], 10);
        let starts = site.healthy_starts(SECOND * 10);
        site.slow_disk(0, 0);
        starts + site.healthy_starts(SECOND * 25)
    };
    assert_eq!([(); 4].map(|()| relapse()), [2, 1, 0, 0]);
}

#[test]
fn the_only_job_host_works_on_a_slow_disk() {
    let checked = Workload { host_check: Some(Probe::Passes), ..witness() };
    let mut site = Site::working(5, &[job(), checked, witness()]);
    site.slow_disk(0, 2_000);
    site.write_steadily(1, 10);
    site.world.must_work_undisturbed(SECOND * 20);
    site.world.crash(site.hosts[0]);
    site.must_work_on(0, SECOND * 25);
}

#[test]
fn a_slow_member_leaves_a_vacancy_to_a_fit_one_but_fills_it_if_nobody_else_can() {
    for (third, successor, limit) in [(job(), 2, 15), (witness(), 1, 25)] {
        let mut site = Site::working(6, &[job(), job(), third]);
        site.slow_disk(1, 2_000);
        site.write_steadily(2, 10);
        site.run(SECOND * 8);
        let epoch = site.world.epoch(site.hosts[2]);
        site.retired = Some(site.hosts[0]);
        site.world.crash(site.hosts[0]);
        site.must_work_on(successor, SECOND * limit);
        assert_eq!(site.world.epoch(site.hosts[2]), epoch + 1);
    }
}

#[test]
fn a_hung_disk_loses_the_lead_even_to_slow_ones() {
    let mut site = Site::working(7, &[job(); 3]);
    (1..3).for_each(|at| site.slow_disk(at, 1_000));
    site.write_steadily(2, 10);
    site.run(SECOND * 6);
    site.world.hang_disk(site.hosts[0], SECOND * 60);
    site.must_work_on(1, SECOND * 20);
    assert!(!site.world.is_ready(site.hosts[0]));
    site.world.must_work_undisturbed(SECOND * 15);
}

#[test]
fn a_leader_whose_link_cannot_carry_the_load_makes_way_until_it_can() {
    for (access, author) in [(Access::Downlink as fn(_) -> _, 1), (Access::Uplink, 0)] {
        let mut site = Site::roomy(8);
        let epoch = site.world.epoch(site.hosts[2]);
        site.world.limit(access(site.hosts[0]), THIN);
        site.write_steadily(author, 16_000);
        site.must_work_on(1, SECOND * 16);
        site.world.must_confirm_within(site.hosts[2], SECOND);
        site.world.must_work_undisturbed(SECOND * 5);
        site.world.must_report(Some(site.hosts[1]));
        site.world.stop_loads();
        site.world.must_work_undisturbed(SECOND * 80);
        assert_eq!(site.world.epoch(site.hosts[2]), epoch + 1);
        site.world.heal();
        site.must_work_on(0, SECOND * 45);
    }
}

#[test]
fn a_leader_does_not_yield_to_members_whose_own_links_are_thin() {
    for (thin, author) in [(1..3, 0), (1..2, 0), (1..2, 1), (0..3, 1)] {
        let mut site = Site::roomy(9);
        thin.for_each(|at| site.world.thin(site.hosts[at], THIN * 2));
        site.write_steadily(author, 32_000);
        let leader = site.hosts[0];
        assert!(!site.run_until(SECOND * 20, |world| world.leader_of(leader) != Some(leader)), "author {author}");
    }
}

#[test]
fn the_job_returns_soon_after_an_overload_of_all_followers_links() {
    let mut site = Site::roomy(10);
    (1..3).for_each(|at| site.world.thin(site.hosts[at], THIN));
    site.write_steadily(0, 15_000);
    site.run(SECOND * 40);
    site.world.stop_loads();
    // The links need 56 s in all, and get half as much again.
    site.world.must_confirm_within(site.hosts[0], SECOND * 44);
    site.must_work_on(0, SECOND * 10);
    site.world.must_work_undisturbed(SECOND * 20);
}

#[test]
fn an_overload_is_not_sent_again_after_the_lease_has_lapsed() {
    play_all(&seeds(12), |seed| {
        let mut dice = SmallRng::seed_from_u64(seed);
        let mut site = Site::roomy(seed);
        site.world.fail_quietly();
        site.world.thin(site.hosts[1], THIN);
        site.world.thin(site.hosts[2], THIN - dice.random_range(0..3_000));
        site.world.forget_counts();
        site.write_steadily(0, 15_000);
        for _ in 0..dice.random_range(1..4) {
            let from = SECOND * dice.random_range(2..38);
            site.world.rules(Rule::around(site.hosts[0], from..from + SECOND * 2, &Verdict::Far(SECOND / 2)));
        }
        site.run(SECOND * 40);
        site.world.stop_loads();
        let leader = site.hosts[0];
        // The links need 56 s in all, and get half as much again.
        let is_drained = |world: &World| world.group(leader).is_some_and(|it| it.history().pool().is_empty());
        if !site.run_until(SECOND * 44, is_drained) {
            site.world.fail("the backlog is not confirmed");
        }
        site.must_work_on(0, SECOND * 10);
        site.world.must_work_undisturbed(SECOND * 60);
        for follower in &site.hosts[1..] {
            site.world.must_confirm_within(*follower, SECOND * 10);
        }
        // The slower follower may also fetch from the other what the leader has already queued for it.
        let percent = [1, 2].map(|at| site.world.received_by(site.hosts[at]) / 18_000);
        if percent.iter().sum::<u64>() > 350 {
            site.world.fail(&format!("the followers have received {percent:?} % of what was written"));
        }
    });
}

#[test]
fn a_voter_on_a_thin_link_waits_for_its_welcome() {
    let mut site = Site::roomy(11);
    let voter = site.hosts[2];
    site.world.crash(voter);
    (0..100).for_each(|_| _ = site.world.say(site.hosts[0], 2_000));
    site.world.run(SECOND * 60);
    site.world.thin(voter, THIN / 4);
    site.run(STEP);
    let has_joined = |world: &World| world.group(voter).expect("it must not give up").is_member();
    assert!(site.world.run_until(SECOND * 90, STEP, has_joined).unwrap() > SECOND * 15);
}
