//! Waiters whose members die, restart or are cut off.

use std::time::Duration;

use services::keyspace::Query;
use services::locks::LockOptions;
use simulator::sim::{HostId, Identity, Rule, Verdict, World};

use super::{FOREVER, hold, must, trio};
use crate::services::SECOND;

/// The ways in which a member goes away for good.
const ENDS: [fn(&mut World, HostId); 4] = [World::crash, World::power_off, World::pause, World::leave];

#[test]
fn a_released_lock_passes_over_a_waiter_that_is_gone() {
    for (seed, end) in (1..).zip(ENDS) {
        // The waiter's member is the leader, and then each of the others.
        for first in 0..3 {
            let (mut world, mut hosts) = trio(seed);
            hosts.rotate_left(first);
            let [gone, holder, next] = hosts[..] else { unreachable!() };
            world.lock(holder, "a", LockOptions::default(), SECOND * 15);
            must(&mut world, "it is held", |world| world.invariants().locks.grants == 1);
            wait(&mut world, gone);
            wait(&mut world, next);
            end(&mut world, gone);
            // The simulated holder sometimes dies instead of releasing, which takes 7 s more.
            assert!(must(&mut world, "the next one runs", |world| world.invariants().locks.grants == 2) < SECOND * 25);
            assert_eq!(queue(&world, next), names(&world, &[next]));
        }
    }
}

#[test]
fn an_expired_lock_passes_over_a_waiter_that_died_with_its_holder() {
    let (mut world, hosts) = trio(1);
    hold(&mut world, hosts[1], "a");
    wait(&mut world, hosts[1]);
    wait(&mut world, hosts[2]);
    world.power_off(hosts[1]);
    assert!(must(&mut world, "the next one runs", |world| world.invariants().locks.grants == 2) < SECOND * 10);
}

#[test]
fn a_waiter_that_was_cut_off_during_its_turn_is_next_when_it_is_back() {
    let (mut world, hosts) = trio(1);
    world.lock(hosts[0], "a", LockOptions::default(), SECOND * 8);
    must(&mut world, "it is held", |world| world.invariants().locks.grants == 1);
    for host in [2, 1, 0] {
        wait(&mut world, hosts[host]);
    }
    world.rules(Rule::around(hosts[2], Duration::ZERO..SECOND * 20, &Verdict::Drop));
    assert!(must(&mut world, "the next one runs", |world| world.invariants().locks.grants == 2) < SECOND * 20);
    must(&mut world, "it queues again", |world| queue(world, hosts[0]).len() == 3);
    assert_eq!(queue(&world, hosts[0]), names(&world, &[hosts[1], hosts[2], hosts[0]]));
}

#[test]
fn a_waiter_keeps_its_place_through_a_restart_of_its_member() {
    for (seed, end) in (1..).zip([World::crash, World::leave]) {
        for first in 0..3 {
            let (mut world, mut hosts) = trio(seed);
            hosts.rotate_left(first);
            let [restarted, holder, last] = hosts[..] else { unreachable!() };
            hold(&mut world, holder, "a");
            wait(&mut world, restarted);
            wait(&mut world, last);
            let before = queue(&world, holder);
            end(&mut world, restarted);
            must(&mut world, "the member ends", |world| world.group(restarted).is_none());
            world.run(SECOND);
            world.serve(restarted, Identity::Kept, 0);
            // The caller asks again as early as it can, before its member has caught up.
            world.run_until(SECOND * 10, SECOND / 10_000, |world| world.is_active(restarted)).unwrap();
            world.lock(restarted, "a", patient(), FOREVER);
            world.run(SECOND * 10);
            assert_eq!(queue(&world, holder), before);
            assert_eq!(world.keyspace(holder).unwrap().usage().sessions, 3);
        }
    }
}

/// Returns terms under which a dead waiter's session outlasts each story.
fn patient() -> LockOptions {
    let mut options = LockOptions::default();
    options.ttl = SECOND * 60;
    options
}

/// Lets a host join the queue of the lock `a`, which is held.
fn wait(world: &mut World, host: HostId) {
    world.run(SECOND / 2);
    let before = queue(world, host).len();
    world.lock(host, "a", patient(), FOREVER);
    must(world, "it waits", |world| queue(world, host).len() > before);
}

/// Returns the members of the lock's holder and waiters, as a host sees them.
fn queue(world: &World, host: HostId) -> Vec<String> {
    let lock = world.keyspace(host).and_then(|keyspace| keyspace.read(&Query::Locks).locks.pop());
    lock.map_or(Vec::new(), |lock| [vec![lock.terms.member], lock.waiting].concat())
}

fn names(world: &World, hosts: &[HostId]) -> Vec<String> {
    hosts.iter().map(|host| world.group(*host).expect("the host runs").name().to_string()).collect()
}
