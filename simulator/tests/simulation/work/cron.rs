//! The nightly job runs, or somebody is told.

use std::time::Duration;

use group::Memory;
use group::service::Level;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, Identity, Mutation, Probe, Rule, Verdict, Workload, World};

use super::site::{Site, witness};
use super::{seeds, some_seed_trips};
use crate::services::{SECOND, STEP, play_all};

const AT_ONCE: Duration = Duration::ZERO;

#[test]
fn every_key_runs_once_or_is_free_and_on_record() {
    play_all(&seeds(4), |seed| play(seed, None));
}

#[test]
fn leaving_without_a_withdrawal_trips_spent_key() {
    some_seed_trips("spent key", &Mutation::AbruptDeparture, play);
}

#[test]
fn a_beginning_without_the_callers_word_trips_true_success() {
    some_seed_trips("true success", &Mutation::EagerBeginning, play);
}

#[test]
fn a_miss_that_is_not_stored_trips_recorded_miss() {
    some_seed_trips("recorded miss", &Mutation::UnstoredRecords, play);
}

#[test]
fn a_run_in_an_outage_is_announced_once_through_restarts_until_somebody_repeats_it() {
    let mut site = hosts(1);
    cut_off(&mut site.world, &site.hosts, SECOND * 8);
    run_everywhere(&mut site, "backup-1", AT_ONCE);
    site.run(SECOND * 35);
    assert!(site.hosts.iter().all(|host| site.world.run_counts(*host).missed == 1));
    site.hosts.iter().for_each(|host| site.world.crash(*host));
    site.run(SECOND * 35);
    site.world.must_account_for_runs();
    assert_eq!(posts(&site, ["the run `backup-1` was missed: ", "no quorum", "the run"]), [1, 1, 1]);
    site.world.run_once(site.hosts[2], "backup-1", AT_ONCE);
    site.run(SECOND * 6);
    site.world.must_account_for_runs();
    assert_eq!(posts(&site, ["has started after all"]), [1]);
}

#[test]
fn a_caller_that_waits_sits_out_the_outage_in_silence() {
    let mut site = hosts(2);
    cut_off(&mut site.world, &site.hosts, SECOND * 50);
    run_everywhere(&mut site, "backup-1", SECOND * 600);
    site.run(SECOND * 90);
    assert_eq!(site.world.invariants().cron.begun(), 1);
    assert_eq!(posts(&site, ["the run"]), [0]);
}

#[test]
fn a_waiting_caller_whose_host_dies_uses_up_no_key_and_leaves_a_trace() {
    let mut site = hosts(3);
    cut_off(&mut site.world, &site.hosts, SECOND * 20);
    site.world.run_once(site.hosts[0], "backup-1", SECOND * 600);
    site.run(SECOND * 10);
    site.world.crash(site.hosts[0]);
    site.run(SECOND * 40);
    site.world.must_account_for_runs();
}

#[test]
fn one_host_that_is_cut_off_or_barred_raises_no_alarm() {
    let mut site = hosts(4);
    site.change(1, |it| it.host_check = Some(Probe::Fails));
    site.world.crash(site.hosts[1]);
    site.run(SECOND * 10);
    cut_off(&mut site.world, &site.hosts[2..], SECOND * 20);
    site.hosts[1..].iter().for_each(|host| site.world.run_once(*host, "backup-1", AT_ONCE));
    site.run(SECOND * 10);
    assert_eq!(site.world.missed_runs(site.hosts[0]).len(), 1);
    site.world.run_once(site.hosts[0], "backup-1", AT_ONCE);
    site.run(SECOND * 50);
    site.world.must_account_for_runs();
    assert_eq!(posts(&site, ["the run"]), [0]);
}

#[test]
fn a_long_outage_of_a_frequent_job_takes_five_messages() {
    let mut site = hosts(5);
    site.hosts[1..].iter().for_each(|host| site.world.crash(*host));
    for nth in 0..20 {
        site.world.run_once(site.hosts[0], &format!("poll-{nth}"), AT_ONCE);
        site.world.run(SECOND * 3);
    }
    site.world.run(SECOND * 20);
    assert_eq!(posts(&site, ["was missed, unless", "the run"]), [5, 5]);
    site.run(SECOND * 40);
    site.world.must_account_for_runs();
    assert_eq!(posts(&site, ["further misses", "the run"]), [1, 5]);
    assert_eq!(site.world.run_counts(site.hosts[1]).missed, 20);
}

#[test]
fn a_run_that_was_wrongly_announced_as_lost_is_corrected_each_time() {
    let mut site = hosts(6);
    let runner = site.hosts[2];
    site.world.run_once(runner, "backup-1", AT_ONCE);
    site.run(SECOND * 3 / 4);
    for (code, expected) in [(None, [1, 1, 0]), (Some(0), [2, 1, 1])] {
        site.world.crash(runner);
        site.world.run(SECOND * 40);
        site.run(SECOND * 5);
        site.world.report_run(runner, "backup-1", code);
        site.run(SECOND * 6);
        assert_eq!(posts(&site, ["is lost", "it is still running", "it has ended with 0"]), expected);
    }
}

/// Lets cron call at random moments of clean restarts, slow disks and short partitions. A third of the seeds add kills.
fn play(seed: u64, mutation: Option<Mutation>) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let mut site = hosts(seed);
    site.world.fail_quietly();
    mutation.into_iter().for_each(|mutation| site.world.mutate(mutation));
    let has_kills = dice.random_ratio(1, 3);
    for step in 0..42 {
        let host = site.hosts[dice.random_range(0..3)];
        let world = &mut site.world;
        match dice.random_range(0..16) {
            0 | 1 => world.leave(host),
            2 if has_kills => world.kill_during_runs(host),
            3 => cut_off(world, &[host], STEP * dice.random_range(1..160)),
            4 | 5 => world.slow_disk(host, STEP * [0, 0, 4, 18, 50][dice.random_range(0..5)]),
            6 => world.change_workload(host, |it| it.can_start_commands ^= true),
            7..10 => site.hosts.iter().for_each(|host| world.serve(*host, Identity::Kept, 0)),
            _ => world.run_once(host, &format!("backup-{}", step / 6), SECOND * [0, 0, 8][dice.random_range(0..3)]),
        }
        world.run(Duration::from_millis([0, 5, 20, 100, 400, 2_000][dice.random_range(0..6)]));
    }
    site.world.peace();
    site.run(SECOND * 8);
    until_ready(&mut site);
    site.run(SECOND * 3);
    site.world.must_account_for_runs();
}

/// Returns three hosts that have `--announce` and no other work.
fn hosts(seed: u64) -> Site {
    let mut site = Site::new(seed, &[Workload { announces: true, has_state_machine: false, ..witness() }; 3]);
    site.world.set_memory(Memory::default());
    site.world.keep_whole_logs();
    until_ready(&mut site);
    site.run(SECOND * 2);
    site
}

fn until_ready(site: &mut Site) {
    let hosts = site.hosts.clone();
    let is_ready =
        |world: &World, host| world.is_ready(host) && world.group(host).is_some_and(|it| it.level() > Level::ONE);
    if !site.run_until(SECOND * 60, |world| hosts.iter().all(|host| is_ready(world, *host))) {
        site.world.fail("the group does not become ready");
    }
}

fn cut_off(world: &mut World, hosts: &[HostId], time: Duration) {
    hosts.iter().for_each(|host| world.rules(Rule::around(*host, Duration::ZERO..time, &Verdict::Drop)));
}

fn run_everywhere(site: &mut Site, key: &str, wait: Duration) {
    site.hosts.iter().for_each(|host| site.world.run_once(*host, key, wait));
}

/// Counts the messages with each of these texts.
fn posts<const N: usize>(site: &Site, texts: [&str; N]) -> [usize; N] {
    texts.map(|text| site.world.invariants().authors.count(text))
}
