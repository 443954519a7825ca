//! `--announce` at every member posts each incident once.

use std::time::Duration;

use group::service::RunState;
use simulator::sim::{Health, HostId, Identity, Probe, Program, Rule, Verdict, Workload, World};

use super::site::{Site, job};
use crate::services::{SECOND, loud_world, recover};

#[test]
fn each_failed_or_lost_run_is_posted_once_through_restarts() {
    let (mut world, hosts) = announcers();
    for key in 0..30 {
        world.claim(hosts[key % 3], &format!("backup-{key}"));
    }
    world.run(SECOND / 5);
    world.crash(hosts[0]);
    world.run(SECOND * 45);
    for host in &hosts {
        world.crash(*host);
        world.serve(*host, Identity::Kept, 0);
        world.run(SECOND * 45);
    }
    let failed = world.group(hosts[1]).unwrap().runs(|state| state != RunState::Finished(0));
    assert!(failed.len() > 10 && failed.iter().all(|it| it.has_ended), "{failed:?}");
    for recorded in failed {
        assert_eq!(posts(&world, &format!("the run `{}` ", recorded.title())), 1, "{recorded:?}");
    }
}

#[test]
fn a_sole_announcer_that_restarts_before_its_turn_still_posts() {
    let (mut world, hosts) = loud_world(1, 3);
    world.set_memory(Default::default());
    world.keep_whole_logs();
    recover(&mut world, &hosts);
    let last = *hosts.iter().min_by_key(|host| world.group(**host).unwrap().rank()).unwrap();
    let restart = |world: &mut World| {
        world.crash(last);
        world.serve(last, Identity::Kept, 0);
        world.run(SECOND * 20);
    };
    world.change_workload(last, |workload| workload.announces = true);
    restart(&mut world);
    (0..5).for_each(|key| world.claim(world.leader().unwrap(), &format!("backup-{key}")));
    world.run(SECOND * 2);
    assert_eq!(posts(&world, "the run"), 0);
    restart(&mut world);
    let failed = world.group(last).unwrap().runs(|state| state != RunState::Finished(0)).len();
    assert_eq!(posts(&world, "has failed") + posts(&world, "is lost"), failed.max(1));
}

#[test]
fn each_stall_is_posted_once_and_so_is_its_end() {
    let (mut world, hosts) = announcers();
    let set_checks = |world: &mut World, probe| {
        hosts.iter().for_each(|host| world.change_workload(*host, |workload| workload.host_check = Some(probe)));
        world.run(SECOND * 40);
    };
    for (round, host) in hosts.iter().enumerate().skip(1) {
        set_checks(&mut world, Probe::Fails);
        world.crash(*host);
        world.serve(*host, Identity::Kept, 0);
        world.run(SECOND * 40);
        assert_eq!(["has stalled", "runs again"].map(|text| posts(&world, text)), [round, round - 1]);
        set_checks(&mut world, Probe::Passes);
    }
}

#[test]
fn a_stall_without_a_quorum_is_posted_by_whoever_is_left() {
    for end in [World::leave, World::power_off] {
        for survivor in [0, 2] {
            let mut site = announcing(job());
            (0..3).filter(|at| *at != survivor).for_each(|at| end(&mut site.world, site.hosts[at]));
            site.world.run(SECOND * 25);
            assert_eq!(posts(&site.world, "there is no quorum"), 1);
            site.run(SECOND * 25);
            assert_eq!(posts(&site.world, "runs again"), 1);
        }
    }
}

#[test]
fn the_stall_that_a_cut_off_member_has_seen_is_taken_back() {
    let mut site = announcing(job());
    site.world.rules(Rule::around(site.hosts[2], Duration::ZERO..SECOND * 30, &Verdict::Drop));
    site.run(SECOND * 60);
    assert_eq!(["unless it runs", "all along", "runs again"].map(|text| posts(&site.world, text)), [1, 1, 0]);
}

#[test]
fn a_crash_loop_is_posted_once_however_slow_and_its_end_only_when_that_is_real() {
    for (program, seconds) in
        [(Program::Job, 8), (Program::ExitingJob, 8), (Program::Job, 70), (Program::ExitingJob, 70)]
    {
        let mut site = announcing(Workload { program, ..job() });
        let counts = |site: &Site| ["the job ", "runs again"].map(|text| posts(&site.world, text));
        (0..3).for_each(|at| site.change(at, |it| it.health = Health::Fails(SECOND * seconds)));
        site.run(SECOND * (4 * seconds + 30));
        assert_eq!(counts(&site), [1, 0], "{program:?} after {seconds} s");
        site.run(SECOND * 100);
        assert_eq!(counts(&site), [1, 0], "{program:?} after {seconds} s");
        (0..3).for_each(|at| site.change(at, |it| it.health = Health::Well));
        site.run_until(SECOND * 700, |world| posts(world, "runs again") > 0);
        assert_eq!(counts(&site), [2, 1], "{program:?} after {seconds} s");
    }
}

#[test]
fn a_job_that_moves_away_from_one_broken_host_is_not_posted() {
    let mut site = announcing(job());
    site.change(0, |it| it.health = Health::Fails(SECOND / 10));
    site.run(SECOND * 100);
    assert_eq!(posts(&site.world, "the job "), 0);
}

fn announcing(workload: Workload) -> Site {
    let mut site = Site::new(1, &[Workload { announces: true, ..workload }; 3]);
    site.world.set_memory(Default::default());
    site.world.keep_whole_logs();
    site.must_work_on(0, SECOND * 20);
    site.run(SECOND * 4);
    site
}

fn announcers() -> (World, Vec<HostId>) {
    let (mut world, hosts) = loud_world(1, 3);
    world.set_memory(Default::default());
    for host in &hosts {
        world.change_workload(*host, |workload| {
            workload.announces = true;
            workload.host_check = Some(Probe::Passes);
        });
    }
    world.keep_whole_logs();
    recover(&mut world, &hosts);
    (world, hosts)
}

/// Counts the messages with a text that were sent, even repeats that no reader would get.
fn posts(world: &World, text: &str) -> usize {
    world.invariants().authors.count(text)
}
