//! The seats and the lead stay with the servers, which are the hosts in each member's list.

use std::time::Duration;

use group::service::Obstacle;
use simulator::sim::{HostId, Identity, Program, Rule, Start, World};

use crate::services::{RECOVERY, SECOND, STEP, loud_world, recover};

#[test]
fn servers_that_restart_in_turn_get_all_their_seats_back() {
    for seed in 0..4 {
        let (mut world, servers) = loud_world(seed, 3);
        let apps = [world.add_host(), world.add_host()];
        recover(&mut world, &servers);
        // Nobody works, so even the application's host that has come to lead gives up its seat.
        for host in servers.iter().chain(&apps) {
            world.change_workload(*host, |workload| workload.program = Program::None);
        }
        apps.iter().for_each(|app| join(&mut world, *app));
        for server in &servers {
            world.leave(*server);
            must(&mut world, "the server is gone", |world| world.group(*server).is_none());
            join(&mut world, *server);
        }
        assert!(apps.iter().any(|app| is_seated(&world, *app)));
        must(&mut world, "the servers have the seats", |world| servers.iter().all(|host| is_seated(world, *host)));
        apps.iter().for_each(|app| world.power_off(*app));
        world.run(SECOND * 10);
        world.must_confirm_within(servers[0], SECOND);
    }
}

#[test]
fn a_seat_returns_after_five_seconds_without_disturbing_the_job_and_ever_later_if_the_server_flaps() {
    let (mut world, servers) = loud_world(1, 3);
    recover(&mut world, &servers);
    let app = world.add_host();
    join(&mut world, app);
    let worker = world.worker().unwrap();
    let token = world.group(worker).unwrap().fence();
    let server = *servers.iter().find(|host| **host != worker).unwrap();
    for wait in [5, 10, 20] {
        world.crash(server);
        must(&mut world, "the application's host stands in", |world| is_seated(world, app));
        world.serve(server, Identity::Kept, 0);
        let took = must(&mut world, "the seat returns", |world| !is_seated(world, app));
        assert!((SECOND * wait..SECOND * (wait + 4)).contains(&took), "{took:?} instead of {wait} s");
        world.run(SECOND);
    }
    assert_eq!((world.worker(), world.group(worker).unwrap().fence()), (Some(worker), token));
}

#[test]
fn a_working_leader_keeps_its_seat_until_it_steps_down() {
    let (mut world, servers) = loud_world(1, 3);
    recover(&mut world, &servers);
    let app = world.add_host();
    world.serve(app, Identity::Kept, 9);
    world.crash(servers[2]);
    must(&mut world, "it works and votes", |world| world.worker() == Some(app) && is_seated(world, app));
    join(&mut world, servers[2]);
    assert_eq!(world.run_until(SECOND * 30, STEP, |world| !is_seated(world, app)), None);
    world.step_down(app);
    must(&mut world, "the seat returns", |world| is_seated(world, servers[2]));
}

#[test]
fn hosts_that_each_list_themselves_take_no_seat_from_each_other() {
    let (mut world, servers) = loud_world(1, 3);
    recover(&mut world, &servers);
    let newer = world.add_host();
    world.set_list(newer, &[servers[0], servers[1], newer]);
    join(&mut world, newer);
    world.crash(servers[2]);
    must(&mut world, "the newer server stands in", |world| is_seated(world, newer));
    join(&mut world, servers[2]);
    assert_eq!(world.run_until(SECOND * 30, STEP, |world| !is_seated(world, newer)), None);
}

#[test]
fn hosts_that_return_from_a_partition_leave_the_job_alone() {
    // The number of voters, how many of them are cut off too, and whether the other hosts are observers or spares.
    let sites = [(3, 0, true), (3, 1, true), (1, 0, true), (3, 0, false)];
    for (seed, (voters, cut_off, are_observers)) in (0..).zip(sites) {
        let (mut world, servers) = loud_world(seed, voters);
        recover(&mut world, &servers);
        let worker = world.worker().unwrap();
        let mut rack: Vec<_> = (0..4).map(|_| world.add_host()).collect();
        for app in &rack {
            world.change_workload(*app, |workload| {
                workload.is_observer = are_observers;
                workload.program = Program::None;
            });
            // The priority would decide between sides of equal weight.
            world.serve(*app, Identity::Kept, 9);
        }
        world.run(SECOND * 10);
        let token = world.group(worker).unwrap().fence();
        rack.extend(servers.iter().filter(|host| **host != worker).take(cut_off));
        let rest: Vec<_> = servers.iter().copied().filter(|host| !rack.contains(host)).collect();
        world.rules(Rule::split(&rest, &rack, Duration::ZERO..SECOND * 8));

        assert_eq!(world.run_until(SECOND * 25, STEP, |world| world.worker() != Some(worker)), None, "seed {seed}");
        assert_eq!((world.leader(), world.group(worker).unwrap().fence()), (Some(worker), token));
    }
}

#[test]
fn members_that_only_join_delay_no_founding() {
    let (mut world, servers) = loud_world(1, 3);
    let app = world.add_host();
    world.change_workload(app, |workload| workload.joins_only = true);
    world.serve(app, Identity::Kept, 9);
    servers.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
    let took = must(&mut world, "a server leads", |world| world.leader_of(servers[0]).is_some());
    assert!(took < SECOND * 5, "{took:?}");

    let mut world = World::new(1);
    let [first, second, joiner] = [(); 3].map(|()| world.add_host());
    world.change_workload(joiner, |workload| workload.joins_only = true);
    world.start(&Start { priority: 9, ..Start::joining(joiner, &[first, second]) });
    world.start(&Start::joining(first, &[second]));
    world.start(&Start::joining(second, &[first]));
    let took = must(&mut world, "the chat is founded", |world| world.leader_of(joiner).is_some());
    assert!(took < SECOND * 5, "{took:?}");
}

#[test]
fn an_emptied_sole_voter_joins_its_spare_whenever_it_starts() {
    for seed in 0..8 {
        let (mut world, voters) = loud_world(seed, 1);
        recover(&mut world, &voters);
        let spare = world.add_host();
        join(&mut world, spare);
        world.leave(voters[0]);
        must(&mut world, "the spare works", |world| world.worker() == Some(spare));
        // The spare's pauses between dials grow to their longest.
        world.run(SECOND * (20 + u32::try_from(seed).unwrap()));
        world.serve(voters[0], Identity::Lost, 0);
        must(&mut world, "it is ready", |world| world.is_ready(voters[0]));
        assert_eq!(world.group(voters[0]).unwrap().initial_config(), world.group(spare).unwrap().initial_config());
    }
}

#[test]
fn a_sole_founder_says_that_it_listens_and_then_founds() {
    let (mut world, voters) = loud_world(1, 1);
    world.serve(voters[0], Identity::Kept, 0);
    world.run(SECOND * 8);
    assert_eq!(world.group(voters[0]).unwrap().obstacle(), Some(Obstacle::Listening));
    let took = must(&mut world, "it founds", |world| world.group(voters[0]).unwrap().initial_config().is_some());
    assert!(took < SECOND * 2, "{took:?}");
    must(&mut world, "it works", |world| world.worker().is_some());
}

fn join(world: &mut World, host: HostId) {
    world.serve(host, Identity::Kept, 0);
    must(world, "the host is ready", |world| world.is_ready(host));
}

/// Returns true if a running member's own log has it among the voters in force.
fn is_seated(world: &World, host: HostId) -> bool {
    let log = world.group(host).expect("it runs").history().log();
    log.config().is_some_and(|(_, config)| config.voters.contains(&log.me()))
}

/// Runs until something holds, and returns how long that took.
fn must(world: &mut World, what: &str, holds: impl Fn(&World) -> bool) -> Duration {
    world.run_until(RECOVERY, STEP, holds).unwrap_or_else(|| world.fail(&format!("it does not happen that {what}")))
}
