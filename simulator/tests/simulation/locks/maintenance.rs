//! Holders whose members restart, revocations, and sessions that take all the room.

use services::keyspace::{Condition, Operation};
use services::locks::{LockOptions, Request};
use simulator::sim::{HostId, Identity, Mutation, World};

use super::promises::quiet_trio;
use super::{FOREVER, create, hold, must, session, trio};
use crate::services::{SECOND, STEP, trips_in};

#[test]
fn holders_outlast_the_restart_of_every_member() {
    for (seed, end) in (1..).zip([World::leave, World::crash]) {
        let (mut world, hosts) = trio(seed);
        world.must_keep_locks();
        hosts.iter().for_each(|host| hold(&mut world, *host, &host.to_string()));
        for host in &hosts {
            end(&mut world, *host);
            must(&mut world, "the member ends", |world| world.group(*host).is_none());
            world.run(SECOND);
            world.serve(*host, Identity::Kept, 0);
            world.run(SECOND * 10);
        }
        assert_eq!((world.locked_jobs(), world.invariants().locks.resumptions), (3, 3));
    }
}

#[test]
fn a_resumption_that_the_leader_never_sees_trips_exclusive_lock() {
    trips_in(quiet_trio, "exclusive lock", Mutation::LocalResumption, |world, hosts| {
        hold(world, hosts[1], "a");
        world.lock(hosts[2], "a", LockOptions::default(), FOREVER);
        world.crash(hosts[1]);
        world.run(SECOND * 2);
        world.serve(hosts[1], Identity::Kept, 0);
        world.run(SECOND * 20);
    });
}

#[test]
fn the_resumption_of_a_revoked_hold_trips_revoked_lock() {
    trips_in(quiet_trio, "revoked lock", Mutation::LocalResumption, |world, hosts| {
        hold(world, hosts[1], "a");
        world.crash(hosts[1]);
        revoke(world, hosts[2]);
        world.run(SECOND);
        world.serve(hosts[1], Identity::Kept, 0);
        hold(world, hosts[2], "a");
        assert_eq!(world.invariants().locks.resumptions, 0);
    });
}

#[test]
fn a_revoked_holder_is_told_at_once_and_one_that_cannot_hear_keeps_its_time() {
    let (mut world, hosts) = trio(1);
    hold(&mut world, hosts[1], "a");
    revoke(&mut world, hosts[2]);
    assert!(must(&mut world, "the holder is told", |world| world.invariants().locks.losses == 1) < SECOND);
    hold(&mut world, hosts[1], "a");
    world.pause(hosts[1]);
    revoke(&mut world, hosts[2]);
    let began = world.elapsed();
    hold(&mut world, hosts[2], "a");
    assert!(world.elapsed() - began > SECOND * 4);
}

#[test]
fn an_unlock_that_waits_for_a_leader_spares_the_next_holder() {
    let (mut world, hosts) = trio(1);
    world.lock(hosts[1], "a", LockOptions::default(), SECOND);
    must(&mut world, "it is held", |world| world.locked_jobs() == 1);
    world.lock(hosts[1], "a", LockOptions::default(), FOREVER);
    world.run(SECOND * 9 / 10);
    world.pause(world.leader().unwrap());
    world.ask_keyspace(hosts[2], Request::Revoke("a".into()));
    world.run(SECOND * 20);
    assert_eq!(world.locked_jobs(), 1);
}

#[test]
fn a_restarted_member_takes_its_former_waiters_out_of_the_queue() {
    let (mut world, hosts) = trio(1);
    let mut options = LockOptions::default();
    options.ttl = SECOND * 3_600;
    hold(&mut world, hosts[1], "a");
    world.lock(hosts[2], "a", options, FOREVER);
    let waiting = |world: &World| world.keyspace(hosts[1]).unwrap().usage().waiting;
    must(&mut world, "it waits", |world| waiting(world) == 1);
    world.crash(hosts[2]);
    world.serve(hosts[2], Identity::Kept, 0);
    must(&mut world, "the queue is empty", |world| waiting(world) == 0);
}

#[test]
fn a_leader_hands_over_more_timers_than_fit_an_entry() {
    let (mut world, hosts) = trio(1);
    world.must_keep_locks();
    hold(&mut world, hosts[2], "a");
    in_batches(&mut world, hosts[1], 2_000, |number| {
        let Request::Write(Operation::Create(id, mut spec)) = create(number, SECOND) else { unreachable!() };
        spec.terms.delay = SECOND * 60;
        let condition = Condition::Acquire(session(number));
        let put = Operation::Put { key: number.to_string(), value: number.to_string().into(), flags: 0, condition };
        spec.deletes = false;
        [Operation::Create(id, spec), put].map(Request::Write).into()
    });
    world.run(SECOND * 3);
    let sessions = |world: &World| world.keyspace(hosts[1]).unwrap().usage().sessions;
    assert_eq!(sessions(&world), 2_001);
    world.step_down(world.leader().unwrap());
    world.run(SECOND * 70);
    assert_eq!(sessions(&world), 1);
}

fn revoke(world: &mut World, host: HostId) {
    let before = world.invariants().locks.revocations;
    world.ask_keyspace(host, Request::Revoke("a".into()));
    must(world, "it is revoked", |world| before < world.invariants().locks.revocations);
}

fn in_batches(world: &mut World, host: HostId, count: u64, requests: impl Fn(u64) -> Vec<Request>) {
    for number in 1..=count {
        requests(number).into_iter().for_each(|request| world.ask_keyspace(host, request));
        if number % 50 == 0 {
            world.run(STEP * 20);
        }
    }
}
