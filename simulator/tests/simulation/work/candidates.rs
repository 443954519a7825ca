//! Who works, through broken and flapping hosts and programs that die beside their members.

use std::time::Duration;

use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{Health, Mutation, Probe, Program, Rule, Verdict, Workload, World};

use super::site::{Site, job, witness};
use super::{seeds, some_seed_trips};
use crate::services::{SECOND, STEP, play_all};

const BROKEN: Health = Health::Fails(Duration::from_millis(100));

impl Site {
    fn workloads(&self) -> Vec<Workload> {
        self.hosts.iter().filter(|host| Some(**host) != self.retired).map(|host| self.world.workload(*host)).collect()
    }

    /// Ends all faults but the broken workloads, and checks the promises.
    fn keep_promises(&mut self) {
        self.world.peace();
        let workloads = self.workloads();
        if workloads.iter().any(Workload::would_succeed) {
            return self.keep_working();
        }
        let is_quick = |workload: &Workload| !workload.would_start() || workload.health == BROKEN;
        let is_expected = workloads.iter().any(|workload| workload.program != Program::None);
        // A member that has just restarted has not seen 15 s of anything.
        let stays = |workload: &Workload| workload.program != Program::ExitingJob || !workload.would_start();
        if is_expected && workloads.iter().all(|workload| is_quick(workload) && stays(workload)) {
            self.run(SECOND * (15 + 5 * workloads.len() as u32));
            for _ in 0..10 {
                self.world.must_report(None);
                self.run(SECOND * 3 / 2);
            }
        }
    }

    fn keep_working(&mut self) {
        // The faults may still be taking effect.
        let limit = self.world.time_to_work() - SECOND * 10;
        self.run(SECOND * 10);
        if !self.run_until(limit, |world| world.worker().is_some()) {
            self.world.fail("running work: none runs, although a member could do it");
        }
        let worker = self.world.worker().expect("it has just been seen");
        let has_moved = self.run_until(SECOND * 12, |world| world.worker() != Some(worker));
        self.world.must_stay(worker);
        if !has_moved && self.workloads().iter().all(|workload| workload.program != Program::ExitingJob) {
            self.world.must_report(Some(worker));
        }
    }
}

fn any_workload(dice: &mut SmallRng) -> Workload {
    let programs = [Program::None, Program::Guard, Program::Guard, Program::Job, Program::Job, Program::ExitingJob];
    let (program, host_check) = (programs[dice.random_range(0..6)], dice.random_bool(0.4).then_some(Probe::Passes));
    Workload { program, host_check, has_job_check: dice.random_bool(0.3), ..Workload::default() }
}

fn suffer(site: &mut Site, dice: &mut SmallRng) {
    let any = site.hosts[dice.random_range(0..site.hosts.len())];
    let (world, during) = (&mut site.world, Duration::ZERO..STEP * dice.random_range(1..100));
    let victim = world.worker().filter(|_| dice.random_bool(0.6)).unwrap_or(any);
    let set_check = |world: &mut World, probe| {
        world.change_workload(victim, |it| it.host_check = it.host_check.and(Some(probe)));
    };
    match dice.random_range(0..16) {
        0..=2 => world.change_workload(victim, |it| it.health = BROKEN),
        3 => world.change_workload(victim, |it| it.health = Health::Fails(STEP * dice.random_range(1..300))),
        4 => world.change_workload(victim, |it| it.health = if it.has_job_check { Health::Hangs } else { it.health }),
        5 => set_check(world, *[Probe::Fails, Probe::Hangs].choose(dice).expect("there are two")),
        6 => {
            for probe in [Probe::Fails, Probe::Passes].repeat(dice.random_range(1..4)) {
                set_check(world, probe);
                world.run(SECOND * dice.random_range(2..9));
            }
        }
        7 => world.change_workload(victim, |it| match it.program {
            Program::Guard => it.program = Program::None,
            Program::None => it.program = Program::Guard,
            Program::Job | Program::ExitingJob => {}
        }),
        8 | 9 => world.change_workload(any, |it| {
            (it.health, it.host_check) = (Health::Well, it.host_check.and(Some(Probe::Passes)));
        }),
        10 => world.crash(victim),
        11 => world.pause(victim),
        12 => world.rules(Rule::around(victim, during, &Verdict::Drop)),
        13 => world.leave(victim),
        14 if dice.random_bool(0.5) => world.step_down(victim),
        14 => world.appoint(any, victim),
        _ => {
            world.power_off(victim);
            site.retired = dice.random_bool(0.7).then_some(victim);
        }
    }
    site.run(STEP * [0, 1, 20, 100][dice.random_range(0..4)]);
}

fn play(seed: u64, mutation: Option<Mutation>) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let workloads: Vec<_> = (0..[3, 3, 5][dice.random_range(0..3)]).map(|_| any_workload(&mut dice)).collect();
    let mut site = Site::new(seed, &workloads);
    site.world.fail_quietly();
    site.priorities.fill_with(|| dice.random_range(0..3));
    mutation.into_iter().for_each(|mutation| site.world.mutate(mutation));
    site.run(SECOND * 5);
    for _ in 0..dice.random_range(2..6) {
        (0..dice.random_range(1..5)).for_each(|_| suffer(&mut site, &mut dice));
        site.keep_promises();
    }
}

#[test]
fn work_runs_on_a_healthy_member_or_everybody_says_why_not() {
    play_all(&seeds(16), |seed| play(seed, None));
}

#[test]
fn an_election_that_knows_nothing_of_work_trips_running_work() {
    some_seed_trips("running work", &Mutation::Swallow("Candidacy"), play);
    some_seed_trips("running work", &Mutation::UnreportedFailure, play);
}

#[test]
fn members_that_hear_nothing_of_work_trip_visible_work() {
    some_seed_trips("visible work", &Mutation::Swallow("Candidacy"), play);
}

#[test]
fn a_witness_of_the_highest_rank_neither_takes_nor_keeps_the_lead() {
    let mut site = Site::new(1, &[witness(), job(), job()]);
    site.must_work_on(1, SECOND * 10);
    assert_eq!(site.healthy_starts(SECOND * 30), 0);
    site.world.leave(site.hosts[1]);
    site.retired = Some(site.hosts[1]);
    site.must_work_on(2, SECOND * 2);
    site.change(2, |it| it.health = BROKEN);
    site.run(SECOND * 5);
    site.change(2, |it| it.health = Health::Well);
    site.must_work_on(2, SECOND * 10);
}

#[test]
fn a_broken_favourite_interrupts_healthy_work_ever_more_rarely_even_across_its_restarts() {
    for program in [Program::ExitingJob, Program::Guard] {
        let mut site = Site::new(2, &[Workload { program, ..job() }, job(), job()]);
        site.must_work_on(0, SECOND * 10);
        site.change(0, |it| it.health = BROKEN);
        site.must_work_on(1, SECOND * 5);
        let starts = [(); 2].map(|()| site.healthy_starts(SECOND * 50));
        assert_eq!(starts, [2, 1], "{program:?}");
        site.change(0, |it| it.health = Health::Well);
        site.must_work_on(0, SECOND * 90);
    }
}

#[test]
fn a_favourite_whose_job_never_passes_its_check_tries_once_more_and_then_waits_for_its_repair() {
    let mut site = Site::new(8, &[Workload { health: Health::Hangs, has_job_check: true, ..job() }, job(), job()]);
    site.must_work_on(1, SECOND * 80);
    assert!(!site.run_until(SECOND * 280, |world| world.worker().is_none()));
    assert_eq!(site.healthy_starts(SECOND * 110), 1);
    assert!(!site.run_until(SECOND * 620, |world| world.worker().is_none()), "healthy work is stopped a third time");
    site.change(0, |it| it.health = Health::Well);
    site.world.leave(site.hosts[0]);
    site.must_work_on(0, SECOND * 20);
}

#[test]
fn a_flapping_host_is_held_back_for_longer_each_time() {
    let mut site = Site::new(3, &[Workload { host_check: Some(Probe::Passes), ..job() }, job(), job()]);
    site.must_work_on(0, SECOND * 10);
    let mut starts = 0;
    for probe in [Probe::Fails, Probe::Passes].repeat(10) {
        site.change(0, |it| it.host_check = Some(probe));
        starts += site.healthy_starts(SECOND * 8);
    }
    assert!((4..=11).contains(&starts), "{starts} starts in 10 flaps");
}

#[test]
fn a_barred_leader_holds_no_lease_and_the_log_goes_on() {
    let checked = Workload { host_check: Some(Probe::Passes), ..witness() };
    let mut site = Site::new(4, &[checked; 3]);
    let hosts = site.hosts.clone();
    assert!(site.run_until(SECOND * 10, |world| world.holds_lease(hosts[0])));
    (0..3).for_each(|at| site.change(at, |it| it.host_check = Some(Probe::Hangs)));
    site.run(SECOND * 12);
    assert!(hosts.iter().all(|host| !site.world.holds_lease(*host)));
    let said = site.world.say(hosts[1], 1).unwrap();
    assert!(site.run_until(SECOND, |world| world.group(hosts[2]).unwrap().has_confirmed(said)));
    site.change(2, |it| it.host_check = Some(Probe::Passes));
    assert!(site.run_until(SECOND * 6, |world| world.holds_lease(hosts[2])));
}

#[test]
fn any_member_can_end_another_s_rest_by_naming_it() {
    let mut site = Site::new(5, &[job(), job(), witness()]);
    site.must_work_on(0, SECOND * 10);
    site.change(0, |it| it.health = BROKEN);
    site.run(SECOND * 100);
    site.change(0, |it| it.health = Health::Well);
    assert_eq!(site.world.worker(), Some(site.hosts[1]));
    site.world.appoint(site.hosts[2], site.hosts[0]);
    site.must_work_on(0, SECOND * 2);
}

#[test]
fn a_program_that_dies_beside_its_member_is_replaced_or_missed() {
    let mut site = Site::new(6, &[Workload::default(), Workload::default(), witness()]);
    site.must_work_on(0, SECOND * 10);
    site.change(0, |it| it.program = Program::None);
    site.must_work_on(1, SECOND * 5);
    site.change(1, |it| it.program = Program::None);
    site.run(SECOND * 16);
    site.world.must_report(None);
}

#[test]
fn a_member_that_resumes_after_a_long_pause_is_a_candidate_again_at_once() {
    play_all(&seeds(16), |seed| {
        let mut site = Site::new(seed, &[job(), job(), witness()]);
        site.must_work_on(0, SECOND * 10);
        site.world.pause(site.hosts[0]);
        site.run(SECOND * 6 + STEP * (seed % 40) as u32);
        site.world.resume(site.hosts[0]);
        site.must_work_on(0, SECOND * 8);
        site.run(SECOND / 2);
        site.world.must_report(Some(site.hosts[0]));
    });
}

#[test]
fn a_group_without_work_elects_by_rank() {
    let mut site = Site::new(7, &[witness(); 3]);
    let hosts = site.hosts.clone();
    for _ in 0..2 {
        assert!(site.run_until(SECOND * 10, |world| world.holds_lease(hosts[0])));
        site.world.leave(hosts[0]);
        assert!(site.run_until(SECOND * 2, |world| world.holds_lease(hosts[1])));
    }
}
