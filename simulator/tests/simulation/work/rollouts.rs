//! Rollouts that wait for each host to be ready.

use rand::rngs::SmallRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{Identity, Mutation, Program, Rule, Verdict, World};

use super::{seeds, some_seed_trips};
use crate::services::{SECOND, STEP, loud_world, play_all, recover, world, write};

/// Restarts or rebuilds every host, the next as soon as the last is ready. A plain member with a disk may look on.
fn play(seed: u64, mutation: Option<Mutation>) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, mut hosts) = world(seed, [3, 3, 5][dice.random_range(0..3)]);
    recover(&mut world, &hosts);
    mutation.into_iter().for_each(|mutation| world.mutate(mutation));
    let plain = world.add_host();
    world.change_workload(plain, |it| (it.program, it.has_state_machine) = (Program::None, false));
    if dice.random_bool(0.5) {
        world.serve(plain, Identity::Lost, dice.random_range(0..3));
    }
    hosts.shuffle(&mut dice);
    for (at, host) in hosts.iter().copied().enumerate() {
        let other = hosts[(at + 1) % hosts.len()];
        [World::crash, World::power_off, World::leave][dice.random_range(0..3)](&mut world, host);
        world.run_until(SECOND * 10, STEP, |world| world.group(host).is_none());
        write(&mut world, other, dice.random_range(0..60));
        world.run(STEP * dice.random_range(0..150));
        let confirmed = world.group(other).map_or(0, |group| group.confirmed());
        world.rules(Rule::around(host, STEP..STEP * dice.random_range(2..40), &Verdict::Drop));
        let identity = if dice.random_bool(0.6) { Identity::Lost } else { Identity::Kept };
        world.serve(host, identity, dice.random_range(0..3));
        if world.run_until(SECOND * 120, STEP / 10, |world| world.is_ready(host)).is_none() {
            world.fail("a member never becomes ready");
        }
        world.must_be_able_to_vote(host, confirmed);
    }
    recover(&mut world, &hosts);
}

#[test]
fn a_rollout_that_waits_for_each_host_never_costs_the_quorum() {
    play_all(&seeds(16), |seed| play(seed, None));
}

#[test]
fn readiness_by_leader_and_quorum_alone_trips_safe_rollout() {
    some_seed_trips("safe rollout", &Mutation::EagerReadiness, play);
}

#[test]
fn a_member_without_the_state_machine_takes_no_seat() {
    for is_told in [true, false] {
        let (mut world, hosts) = loud_world(1, 3);
        if !is_told {
            world.mutate(Mutation::Swallow("Candidacy"));
        }
        recover(&mut world, &hosts);
        let plain = world.add_host();
        world.change_workload(plain, |it| (it.program, it.has_state_machine) = (Program::None, false));
        world.serve(plain, Identity::Lost, 0);
        world.run(SECOND * 5);
        world.crash(hosts[2]);
        world.run(SECOND * 30);
        let log = world.group(plain).unwrap().history().log();
        assert_eq!(log.voters().contains(&log.me()), !is_told);
        assert!(world.is_ready(plain));
    }
}
