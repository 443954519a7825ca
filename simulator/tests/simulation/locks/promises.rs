//! Each promise in a story of its own. Those with a mutation must pass without it, and fail with it.

use std::time::Duration;

use services::locks::{LockOptions, Request};
use simulator::sim::{Health, HostId, Identity, Latency, Mutation, Program, Rule, Verdict, Who, World};

use super::{FOREVER, create, hold, must, put, session, trio};
use crate::services::{SECOND, STEP, recover, trips_in};

#[test]
fn a_successor_that_ignores_the_stopping_time_trips_exclusive_lock() {
    trips_in(quiet_trio, "exclusive lock", Mutation::NoStopping, |world, hosts| {
        hold(world, hosts[1], "a");
        world.crash(hosts[1]);
        hold(world, hosts[2], "a");
    });
}

#[test]
fn renewals_that_miss_the_new_leader_trip_lasting_lock() {
    trips_in(quiet_trio, "lasting lock", Mutation::StickyRenewals, |world, hosts| {
        world.must_keep_locks();
        hold(world, hosts[2], "a");
        for (nth, end) in (0..).zip([World::power_off, World::leave, World::pause, World::crash]) {
            // The changes begin at different times between two renewals.
            world.run(SECOND * 2 + STEP * 7 * nth);
            let leader = world.leader().unwrap();
            if leader == hosts[2] {
                world.step_down(leader)
            } else {
                end(world, leader)
            }
            world.run(SECOND * 6);
            recover(world, hosts);
        }
        assert_eq!(world.locked_jobs(), 1);
    });
}

#[test]
fn renewals_that_the_leader_never_sees_trip_timely_expiry() {
    trips_in(quiet_trio, "timely expiry", Mutation::LocalRenewals, |world, hosts| {
        world.ask_keyspace(hosts[1], create(1, SECOND * 2));
        world.run(SECOND);
        // The old leader is asked too, while it may still believe that it leads.
        world.rules(Rule::around(hosts[0], Duration::ZERO..SECOND * 20, &Verdict::Drop));
        for host in [1, 1, 1, 1, 1, 0, 0, 0, 0, 0, 0].map(|nth| hosts[nth]) {
            world.ask_keyspace(host, Request::Renew(session(1)));
            world.run(SECOND);
        }
        assert_eq!(world.keyspace(hosts[1]).unwrap().usage().sessions, 0);
    });
}

#[test]
fn a_write_that_is_repeated_after_its_error_trips_no_late_write() {
    trips_in(quiet_trio, "no late write", Mutation::RepeatedWrites, |world, hosts| {
        world.rules(Rule::around(hosts[2], Duration::ZERO..SECOND * 6, &Verdict::Drop));
        world.ask_keyspace(hosts[2], put("k", 1));
        world.run(SECOND * 4);
        world.ask_keyspace(hosts[0], put("k", 2));
        world.run(SECOND * 20);
        assert_eq!((world.invariants().locks.errors, world.invariants().locks.writes), (1, 1));
    });
}

#[test]
fn an_abandoned_session_ends_on_time_while_the_lead_keeps_moving() {
    for program in [Program::None, Program::Job, Program::ExitingJob] {
        let (mut world, hosts) = trio(1);
        world.ask_keyspace(hosts[1], create(1, SECOND * 6));
        world.run(STEP);
        for host in &hosts {
            world.change_workload(*host, |it| (it.program, it.health) = (program, Health::Fails(STEP)));
        }
        let epoch = world.epoch(hosts[0]);
        for _ in 0..14 {
            // A session's time runs only while there is a leader to renew it with.
            for _ in 0..SECOND.as_millis() / STEP.as_millis() {
                must(&mut world, "somebody leads", |world| world.leader().is_some());
                world.run(STEP);
            }
            hosts.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
            if let Some(leader) = world.leader().filter(|_| program == Program::None) {
                world.step_down(leader);
            }
        }
        world.run(STEP * 10);
        must(&mut world, "somebody leads", |world| world.leader().is_some());
        let leader = world.leader().unwrap();
        assert!(epoch + 2 <= world.epoch(leader), "{program:?}");
        assert_eq!(world.keyspace(leader).unwrap().usage().sessions, 0, "{program:?}");
    }
}

#[test]
fn the_keyspace_does_not_stand_in_for_a_programs_own_entries() {
    let trims = |appends: bool| {
        let (mut world, hosts) = trio(1);
        if appends {
            world.append(hosts[0]);
        }
        let [early, late] = [0..100, 100..200].map(|values| {
            for value in values {
                world.ask_keyspace(hosts[0], put("k", value));
                world.run(STEP);
            }
            world.invariants().services.trims
        });
        late - early
    };
    assert!(trims(false) > 0);
    assert_eq!(trims(true), 0);
}

#[test]
fn a_lock_outlasts_a_backlog_on_the_link_to_the_leader() {
    let (mut world, hosts) = trio(1);
    world.must_keep_locks();
    hold(&mut world, hosts[2], "a");
    let (from, to) = (Who::One(hosts[2]), Who::One(hosts[0]));
    world.rule(Rule::new(from, to, Duration::ZERO..SECOND * 20, Verdict::Throttle(40_000)));
    // These take 6 s, which is longer than the TTL.
    for _ in 0..4 {
        world.say(hosts[2], 60_000);
    }
    world.run(SECOND * 15);
    assert_eq!(world.locked_jobs(), 1);
}

#[test]
fn renewals_write_nothing() {
    let (mut world, hosts) = trio(1);
    hold(&mut world, hosts[1], "a");
    world.lock(hosts[2], "a", LockOptions::default(), FOREVER);
    world.ask_keyspace(hosts[0], create(1, SECOND));
    world.run(SECOND);
    let confirmed = world.group(hosts[0]).unwrap().confirmed();
    for host in hosts.iter().cycle().take(20) {
        world.ask_keyspace(*host, Request::Renew(session(1)));
        world.run(SECOND);
    }
    assert_eq!(
        (world.group(hosts[0]).unwrap().confirmed(), world.keyspace(hosts[0]).unwrap().usage().sessions),
        (confirmed, 3)
    );
}

#[test]
fn a_leader_that_keeps_writing_a_key_does_not_starve_the_others() {
    let (mut world, hosts) = trio(1);
    world.set_latency(Latency { usual: STEP / 5..STEP / 2, ..Latency::default() });
    for value in 0..400 {
        world.ask_keyspace(hosts[if value % 100 < 3 { value as usize % 100 } else { 0 }], put("k", value));
        world.run(Duration::from_millis(15));
    }
    must(&mut world, "all are answered", |world| {
        world.invariants().locks.writes + world.invariants().locks.errors == 400
    });
    assert_eq!(world.invariants().locks.errors, 0);
}

pub(super) fn quiet_trio() -> (World, Vec<HostId>) {
    let (mut world, hosts) = trio(1);
    world.fail_quietly();
    (world, hosts)
}
