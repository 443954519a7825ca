//! Broken work moves, however it breaks and however long that takes.

use std::time::Duration;

use simulator::sim::{Health, Program, Workload};

use super::site::{Site, job, witness};
use crate::services::SECOND;

/// Lets each attempt of the favourite fail after this many seconds.
fn fails_late(program: Program, seconds: u32) {
    let health = Health::Fails(SECOND * seconds);
    let mut site = Site::new(1, &[Workload { program, health, ..job() }, job(), job()]);
    site.must_work_on(1, site.world.time_to_work());
    assert!(site.healthy_starts(SECOND * (340 + 2 * seconds)) <= 2);
    assert!(!site.run_until(SECOND * 330, |world| world.worker().is_none()), "the favourite keeps trying");
}

#[test]
fn work_that_fails_after_a_minute_moves_for_good() {
    fails_late(Program::Job, 62);
}

#[test]
fn late_failures_count_across_restarts_and_however_rare_they_are() {
    fails_late(Program::ExitingJob, 62);
    fails_late(Program::Guard, 700);
}

#[test]
fn the_only_job_host_starts_again_at_once_after_each_late_failure() {
    let mut site = Site::new(2, &[Workload { health: Health::Fails(SECOND * 62), ..job() }, witness(), witness()]);
    let host = site.hosts[0];
    site.run(SECOND * 10);
    for _ in 0..4 {
        assert!(site.run_until(SECOND * 63, |world| !world.application(host).unwrap().1));
        assert!(site.run_until(SECOND * 2, |world| world.application(host).unwrap().1));
    }
}

#[test]
fn a_job_that_has_just_failed_its_check_gets_no_second_minute_beside_a_healthy_host() {
    let mut site = Site::working(3, &[Workload { has_job_check: true, ..job() }; 3]);
    site.change(0, |it| it.health = Health::Hangs);
    site.must_work_on(1, SECOND * 10);
    assert!(site.run_until(SECOND * 20, |world| world.worker().is_none()), "the favourite never tries again");
    site.must_work_on(1, SECOND * 14);
}

#[test]
fn a_job_that_no_other_host_can_run_keeps_its_whole_time_to_start() {
    let mut site = Site::working(4, &[Workload { has_job_check: true, ..job() }, witness(), witness()]);
    let host = site.hosts[0];
    site.change(0, |it| it.health = Health::Hangs);
    site.run(SECOND * 25);
    assert!(!site.run_until(SECOND * 45, |world| !world.application(host).unwrap().1));
}

#[test]
fn a_member_whose_state_machine_has_stopped_gives_up_the_lead_and_is_not_ready() {
    for workloads in [[job(); 3], [witness(); 3], [job(), witness(), witness()]] {
        let mut site = Site::new(5, &workloads);
        let hosts = site.hosts.clone();
        site.run(SECOND * 10);
        site.world.stop_state_machine(hosts[0]);
        assert!(site.run_until(SECOND * 2, |world| world.holds_lease(hosts[1])));
        assert!(!site.run_until(SECOND * 15, |world| !world.holds_lease(hosts[1]) || world.is_ready(hosts[0])));

        // An entry that stops every machine must not stop the chat too.
        hosts[1..].iter().for_each(|host| site.world.stop_state_machine(*host));
        site.run(SECOND * 5);
        site.world.must_confirm_within(hosts[2], SECOND);
        site.world.crash(hosts[2]);
        assert!(site.run_until(SECOND * 10, |world| world.holds_lease(hosts[2])));
    }
}

#[test]
fn a_blocked_state_machine_costs_the_lead_until_it_moves_again() {
    for workload in [job(), witness()] {
        let mut site = Site::new(6, &[workload; 3]);
        let hosts = site.hosts.clone();
        site.run(SECOND * 10);
        site.world.delay_tasks(hosts[0], SECOND * 30);
        site.world.append(hosts[1]);
        assert!(site.run_until(SECOND * 20, |world| world.holds_lease(hosts[1]) && !world.is_ready(hosts[0])));
        site.world.delay_tasks(hosts[0], Duration::ZERO);
        assert!(site.run_until(SECOND * 40, |world| world.holds_lease(hosts[0]) && world.is_ready(hosts[0])));
    }
}

#[test]
fn an_entry_that_blocks_every_state_machine_does_not_move_the_job() {
    let mut site = Site::working(7, &[job(); 3]);
    site.hosts.iter().for_each(|host| site.world.delay_tasks(*host, SECOND * 60));
    site.world.append(site.hosts[1]);
    site.world.must_work_undisturbed(SECOND * 30);
}
