//! Groups with fixed voters: their invariants hold through random faults, and each is tripped by a mutation.
//!
//! `SIM_SEED`, `SIM_SEEDS` and `SIM_FRESH` choose the seeds, as for the other random schedules.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use group::Memory;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use simulator::invariants::Invariants;
use simulator::sim::{HostId, Identity, Mutation, Rule, Verdict, World};

pub(crate) const SECOND: Duration = Duration::from_secs(1);
pub(crate) const STEP: Duration = Duration::from_millis(50);

/// The longest time for a group to recover, including the hold of a member that fell often.
pub(crate) const RECOVERY: Duration = Duration::from_secs(120);

pub(crate) fn world(seed: u64, voters: usize) -> (World, Vec<HostId>) {
    let (mut world, hosts) = loud_world(seed, voters);
    world.fail_quietly();
    (world, hosts)
}

/// Returns a world that prints its story when it fails.
pub(crate) fn loud_world(seed: u64, voters: usize) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    world.set_memory(Memory { entries: 8, snapshot: 8 });
    let hosts = world.fix_voters(voters);
    (world, hosts)
}

/// Returns true if each of these running members counts all of them among exactly `voters` voters. A lost voter keeps its
/// seat while its replacement is undecided, and one that learns of a takeover late counts only once it is synced.
fn are_voters(world: &World, hosts: &[HostId], voters: usize) -> bool {
    let logs = || hosts.iter().filter_map(|host| world.group(*host)).map(|group| group.history().log());
    logs().all(|log| {
        let seats = log.voters();
        seats.len() == voters
            && logs().all(|other| seats.contains(&other.me()))
            && !log.missing_voters().contains(&log.me())
    })
}

/// Returns true if all of them vote and have the same state on disk, and one runs the job.
fn is_whole(world: &World, hosts: &[HostId]) -> bool {
    let longest = hosts.iter().filter_map(|host| world.application(*host)).max();
    let has_all = |host: &HostId| {
        let Some((group, (applied, _))) = world.group(*host).zip(world.application(*host)) else { return false };
        let is_current =
            longest.is_some_and(|(index, _)| index == applied) && group.history().log().accepted_len() <= applied;
        group.has_quorum() && is_current && world.has_idle_disk(*host)
    };
    hosts.iter().all(has_all) && are_voters(world, hosts, hosts.len()) && leader(world, hosts).is_some()
}

fn leader(world: &World, hosts: &[HostId]) -> Option<HostId> {
    hosts.iter().copied().find(|host| world.application(*host).is_some_and(|(_, runs)| runs))
}

/// Ends all faults, starts whoever is not running, and waits until the group is whole.
pub(crate) fn recover(world: &mut World, hosts: &[HostId]) {
    world.peace();
    for _ in 0..RECOVERY.as_secs() {
        hosts.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
        if world.run_until(SECOND, STEP, |world| is_whole(world, hosts)).is_some() {
            return;
        }
    }
    world.fail("the group does not recover");
}

/// The live half of the fixed quorum: a random majority goes on without the rest, if all of it has a vote.
fn go_on_with_a_majority(world: &mut World, hosts: &[HostId], dice: &mut SmallRng) {
    let mut hosts = hosts.to_vec();
    hosts.shuffle(dice);
    let (rest, majority) = hosts.split_at(hosts.len() / 2);
    rest.iter().for_each(|host| world.power_off(*host));
    world.peace();
    for _ in 0..RECOVERY.as_secs() {
        majority.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
        let is_done = |world: &World| leader(world, majority).is_some() || !are_voters(world, majority, hosts.len());
        if world.run_until(SECOND, STEP, is_done).is_some() {
            return;
        }
    }
    world.fail("fixed quorum: a majority does not go on");
}

pub(crate) fn write(world: &mut World, host: HostId, entries: usize) {
    for _ in 0..entries {
        world.append(host);
        world.run(STEP / 5);
    }
}

/// Inflicts a random fault, or restarts whoever is down, and returns a random host. A disk is wiped or damaged only
/// while the others are whole, since more would need a takeover.
pub(crate) fn inflict(world: &mut World, hosts: &[HostId], dice: &mut SmallRng) -> HostId {
    let any = hosts[dice.random_range(0..hosts.len())];
    let victim = leader(world, hosts).filter(|_| dice.random_bool(0.5)).unwrap_or(any);
    let during = Duration::ZERO..STEP * dice.random_range(1..100);
    match dice.random_range(0..15) {
        0 => world.crash(victim),
        1 => world.power_off(victim),
        2 => world.pause(victim),
        3 => world.rules(Rule::around(victim, during, &Verdict::Drop)),
        4 => world.rules(Rule::around(victim, during, &Verdict::Reset)),
        5 => world.rules(Rule::cut(victim, any, during)),
        6 => world.step_down(victim),
        7 => world.leave(victim),
        8 => world.jump_clock(victim, dice.random_range(-3_600_000..3_600_000)),
        9 => world.hang_disk(victim, during.end),
        10 => {
            recover(world, hosts);
            world.power_off(victim);
            world.damage_state(victim);
            let identity = if dice.random_bool(0.5) { Identity::Lost } else { Identity::Kept };
            world.serve(victim, identity, dice.random_range(0..3));
        }
        11 => go_on_with_a_majority(world, hosts, dice),
        _ => hosts.iter().for_each(|host| {
            world.resume(*host);
            world.serve(*host, Identity::Kept, dice.random_range(0..3));
        }),
    }
    any
}

/// Inflicts a fault, and then writes, claims and reads.
fn suffer(world: &mut World, hosts: &[HostId], dice: &mut SmallRng) {
    let any = inflict(world, hosts, dice);
    write(world, any, dice.random_range(0..15));
    for host in hosts {
        match dice.random_range(0..4) {
            0 => world.claim(*host, &format!("key {}", (world.elapsed().as_secs() / 5) + dice.random_range(0..2))),
            1 => world.read(*host),
            _ => {}
        }
    }
    world.run(STEP * [0, 1, 10, 60][dice.random_range(0..4)]);
}

/// Plays random faults from the very start. Returns the numbers of jobs, transfers, trims, and claims won and taken.
fn play(seed: u64) -> [u64; 5] {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, hosts) = world(seed, [3, 3, 5][dice.random_range(0..3)]);
    hosts.iter().filter(|_| dice.random_bool(0.8)).for_each(|host| world.serve(*host, Identity::Kept, 0));
    (0..dice.random_range(10..40)).for_each(|_| suffer(&mut world, &hosts, &mut dice));
    recover(&mut world, &hosts);
    world.must_settle_layers();
    let Invariants { services, claims, .. } = world.invariants();
    [services.jobs, services.transfers, services.trims, claims.won, claims.taken]
}

/// Asks for a takeover until a disk has it as confirmed. Before that, a change of leader may end the attempt.
pub(crate) fn take_over(world: &mut World, hosts: &[HostId]) {
    let has_forked = |world: &World| {
        let settled = hosts.iter().filter(|host| world.has_idle_disk(**host));
        settled
            .filter_map(|host| world.group(*host)?.history().log().history_id())
            .any(|history_id| history_id.number > 0)
    };
    for _ in 0..RECOVERY.as_secs() / 3 {
        _ = hosts.iter().any(|host| world.takeover(*host));
        if world.run_until(SECOND * 3, STEP / 50, has_forked).is_some() {
            return;
        }
    }
    world.fail("no takeover is confirmed");
}

/// Loses a majority of the disks while the survivors may lag. A person starts empty members and takes over, perhaps
/// while a survivor is still down. Random faults follow at once.
fn play_disaster(seed: u64) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, mut hosts) = world(seed, [3, 5][dice.random_range(0..2)]);
    recover(&mut world, &hosts);
    hosts.shuffle(&mut dice);
    let (survivors, lost) = hosts.split_at(hosts.len() / 2);
    for survivor in survivors {
        write(&mut world, lost[0], dice.random_range(0..40));
        if dice.random_bool(0.5) {
            world.crash(*survivor);
        }
    }
    write(&mut world, lost[0], dice.random_range(0..10));
    world.lose_majority(lost);
    world.run(SECOND * 5);
    world.serve(survivors[0], Identity::Kept, dice.random_range(0..3));
    lost.iter().for_each(|host| world.serve(*host, Identity::Lost, dice.random_range(0..3)));
    take_over(&mut world, &hosts);
    (0..dice.random_range(0..12)).for_each(|_| suffer(&mut world, &hosts, &mut dice));
    recover(&mut world, &hosts);
}

/// Returns the story of a failure.
pub(crate) fn story<T>(run: impl FnOnce() -> T) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(run))
        .map_err(|panic| panic.downcast().map_or("it panicked as printed above".into(), |story| *story))
}

pub(crate) fn last_line(story: &str) -> &str {
    story.trim_end().lines().last().unwrap_or_default()
}

/// Plays all seeds, and fails with the story of the first that fails.
pub(crate) fn play_all<T: Send>(seeds: &[u64], play: fn(u64) -> T) -> Vec<T> {
    let outcomes = testkit::play(seeds, |seed| story(|| play(seed)));
    let failures: Vec<_> = outcomes.iter().filter_map(|outcome| outcome.as_ref().err()).collect();
    let all: Vec<_> = failures.iter().map(|story| last_line(story)).collect();
    assert!(failures.is_empty(), "{}\n{} of {} seeds failed:\n{}", failures[0], all.len(), seeds.len(), all.join("\n"));
    outcomes.into_iter().flatten().collect()
}

#[test]
fn services_keep_their_promises_whatever_happens() {
    let outcomes = play_all(&testkit::seeds("SIM", 300, 100), play);
    let counts = [0, 1, 2, 3, 4].map(|kind| outcomes.iter().map(|counts| counts[kind]).sum::<u64>());
    println!("{} seeds: jobs, transfers, trims, and claims won and taken: {counts:?}", outcomes.len());
    assert!(outcomes.len() < 100 || counts.iter().all(|count| *count > 100), "{counts:?}");
}

#[test]
fn services_go_on_after_a_takeover() {
    let seeds: Vec<u64> = testkit::seeds("SIM", 300, 100).into_iter().step_by(3).collect();
    play_all(&seeds, play_disaster);
}

/// Plays a story to three voters, whose first runs the job. It must pass as it is, and break `rule` with the mutation.
pub(crate) fn trips(rule: &str, mutation: Mutation, tale: impl Fn(&mut World, &[HostId])) {
    trips_in(|| world(1, 3), rule, mutation, tale);
}

pub(crate) fn trips_in(
    world: fn() -> (World, Vec<HostId>),
    rule: &str,
    mutation: Mutation,
    tale: impl Fn(&mut World, &[HostId]),
) {
    must_catch(rule, mutation, |mutation| {
        let (mut world, mut hosts) = world();
        recover(&mut world, &hosts);
        hosts.sort_by_key(|host| !world.application(*host).is_some_and(|(_, runs)| runs));
        mutation.into_iter().for_each(|mutation| world.mutate(mutation));
        tale(&mut world, &hosts);
    });
}

/// Plays a story twice. It must pass without the mutation, and break `rule` with it.
pub(crate) fn must_catch(rule: &str, mutation: Mutation, play: impl Fn(Option<Mutation>)) {
    story(|| play(None)).unwrap_or_else(|story| panic!("{story}"));
    let failure = story(|| play(Some(mutation))).expect_err("nobody notices");
    assert!(last_line(&failure).contains(rule), "{failure}");
}

fn restart_all(world: &mut World, hosts: &[HostId]) {
    hosts.iter().for_each(|host| world.crash(*host));
    world.run(SECOND * 3);
    recover(world, hosts);
}

#[test]
fn a_founder_that_restarts_empty_during_a_partition_trips_single_foundation() {
    trips("single foundation", Mutation::FreeFounding, |world, hosts| {
        world.rules(Rule::split(&hosts[..1], &hosts[1..], Duration::ZERO..SECOND * 20));
        world.crash(hosts[0]);
        world.serve(hosts[0], Identity::Lost, 0);
        world.run(SECOND * 10);
    });
}

#[test]
fn voters_that_shrink_trip_fixed_quorum() {
    trips("fixed quorum", Mutation::ForgottenInitialConfig, |world, hosts| {
        restart_all(world, hosts);
        world.leave(hosts[2]);
        world.run(SECOND * 20);
        write(world, hosts[0], 1);
    });
}

#[test]
fn a_successor_that_ignores_the_stopping_time_trips_exclusive_job() {
    trips("exclusive job", Mutation::NoStopping, |world, hosts| {
        restart_all(world, hosts);
        world.crash(leader(world, hosts).unwrap());
        world.run(SECOND * 5);
    });
}

#[test]
fn tokens_from_a_clock_trip_growing_tokens() {
    trips("growing tokens", Mutation::ClockFence, |world, hosts| {
        restart_all(world, hosts);
        hosts.iter().for_each(|host| world.jump_clock(*host, -3_600_000));
        world.crash(leader(world, hosts).unwrap());
        world.run(SECOND * 5);
    });
}

#[test]
fn a_state_that_skips_a_gap_trips_state_equivalence() {
    trips("state equivalence", Mutation::SkippedGap, |world, hosts| {
        world.crash(hosts[2]);
        write(world, hosts[0], 100);
        world.serve(hosts[2], Identity::Lost, 0);
        recover(world, hosts);
    });
}

#[test]
fn a_log_that_is_cut_before_the_state_is_saved_trips_safe_trimming() {
    trips("safe trimming", Mutation::UnsavedState, |world, hosts| write(world, hosts[0], 100));
}
