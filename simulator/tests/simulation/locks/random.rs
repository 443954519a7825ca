//! Locks, sessions and keys keep their invariants through random faults, and everybody's turn comes afterwards.

use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use services::keyspace::{Condition, Operation, Query};
use services::locks::{LockOptions, Request};
use simulator::sim::{HostId, Identity, World};

use super::{create, hold, must, put, session, with_locks};
use crate::services::{SECOND, STEP, inflict, play_all, recover, take_over, world};

#[test]
fn locks_keep_their_promises_whatever_happens() {
    let seeds: Vec<u64> = testkit::seeds("SIM", 300, 100).into_iter().step_by(3).collect();
    let outcomes = play_all(&seeds, play);
    let counts = [0, 1, 2, 3, 4, 5, 6].map(|kind| outcomes.iter().map(|counts| counts[kind]).sum::<u64>());
    println!(
        "{} seeds: grants, losses, writes, errors, transfers, resumptions and revocations: {counts:?}",
        seeds.len()
    );
    assert!(seeds.len() < 100 || counts.iter().all(|count| *count > 20), "{counts:?}");
}

#[test]
fn successive_holders_resume_before_their_members_have_a_history() {
    let [.., resumptions, _] = play_all(&[1021], play)[0];
    assert!(resumptions >= 2);
}

fn play(seed: u64) -> [u64; 7] {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, mut hosts) = with_locks(world(seed, [3, 3, 5][dice.random_range(0..3)]));
    hosts.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
    let mut sessions = 0;
    for _ in 0..dice.random_range(8..24) {
        (0..dice.random_range(0..16)).for_each(|_| act(&mut world, &hosts, &mut sessions, &mut dice));
        if dice.random_bool(0.3) {
            let host = *hosts.choose(&mut dice).expect("there are hosts");
            if world.group(host).is_some() {
                world.crash(host);
                world.serve(host, Identity::Kept, 0);
            }
        }
        inflict(&mut world, &hosts, &mut dice);
        world.run(STEP * [0, 0, 10, 70][dice.random_range(0..4)]);
    }
    recover(&mut world, &hosts);
    if dice.random_bool(0.2) {
        hosts.shuffle(&mut dice);
        world.crash(hosts[0]);
        (0..16).for_each(|_| act(&mut world, &hosts, &mut sessions, &mut dice));
        let lost = &hosts[hosts.len() / 2..];
        world.lose_majority(lost);
        world.run(SECOND * 5);
        world.serve(hosts[0], Identity::Kept, 0);
        lost.iter().for_each(|host| world.serve(*host, Identity::Lost, 0));
        take_over(&mut world, &hosts);
        recover(&mut world, &hosts);
    }
    must(&mut world, "all jobs and sessions have ended", |world| {
        world.locked_jobs() == 0
            && hosts.iter().filter_map(|host| world.keyspace(*host)).all(|it| it.usage().sessions == 0)
    });
    recover(&mut world, &hosts);
    hold(&mut world, hosts[0], "a");
    let (locks, services) = (&world.invariants().locks, &world.invariants().services);
    [locks.grants, locks.losses, locks.writes, locks.errors, services.transfers, locks.resumptions, locks.revocations]
}

fn act(world: &mut World, hosts: &[HostId], sessions: &mut u64, dice: &mut SmallRng) {
    world.run(STEP * [0, 1, 1, 60][dice.random_range(0..4)] / 10);
    let (host, name) = (*hosts.choose(dice).expect("there are hosts"), ["a", "b"][dice.random_range(0..2)]);
    let (ttl, recent) = (SECOND * dice.random_range(1..5), session(sessions.saturating_sub(dice.random_range(0..2))));
    let request = match dice.random_range(0..15) {
        0..=2 => {
            let mut options = LockOptions::default();
            (options.ttl, options.waits) = (ttl, dice.random_bool(0.7));
            return world.lock(host, name, options, STEP * dice.random_range(0..80));
        }
        3 => return world.cancel_lock(host),
        4 => {
            *sessions += 1;
            create(*sessions, ttl)
        }
        5..=7 => Request::Renew(recent),
        8 => {
            let (value, condition) = (dice.random::<u64>().to_string().into(), Condition::Acquire(recent));
            Request::Write(Operation::Put { key: "held".into(), value, flags: 0, condition })
        }
        9 => Request::Write(Operation::Delete(name.into(), None)),
        10 => Request::Watch(Query::Key(name.into()), dice.random_range(0..100), SECOND),
        11 => Request::Revoke(name.into()),
        _ => put(name, dice.random()),
    };
    world.ask_keyspace(host, request);
}
