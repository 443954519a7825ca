//! Groups with fixed voters: S1 to S6 hold through random faults, and each is tripped by a mutation.
//!
//! `SIM_SEED`, `SIM_SEEDS` and `SIM_FRESH` choose the seeds, as for the other random schedules.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use group::Memory;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{Identity, Mutation, Place, Rule, Verdict, World};

const SECOND: Duration = Duration::from_secs(1);
const STEP: Duration = Duration::from_millis(50);

/// The longest time for a group to recover, including the hold of a member that fell often.
const RECOVERY: Duration = Duration::from_secs(120);

fn world(seed: u64, voters: usize) -> (World, Vec<Place>) {
    let mut world = World::new(seed);
    world.fail_quietly();
    world.set_memory(Memory { entries: 8, snapshot: 8 });
    let places = world.fix_voters(voters);
    (world, places)
}

/// Returns true if all of them vote and have the same state on disk, and one runs the job.
fn is_whole(world: &World, places: &[Place]) -> bool {
    let has_all = |place: &Place| {
        let Some((mind, (applied, _))) = world.mind(*place).zip(world.application(*place)) else { return false };
        let (log, longest) = (mind.history().log(), places.iter().filter_map(|place| world.application(*place)).max());
        let votes = |other: &Place| world.mind(*other).is_some_and(|other| log.voters().contains(&other.me().id));
        // While a replacement is undecided, the lost voter still counts.
        let is_settled = log.voters().len() == places.len() && places.iter().all(votes);
        let is_current = longest.is_some_and(|(index, _)| index == applied) && world.has_idle_disk(*place);
        mind.has_quorum() && is_settled && is_current
    };
    places.iter().all(has_all) && leader(world, places).is_some()
}

fn leader(world: &World, places: &[Place]) -> Option<Place> {
    places.iter().copied().find(|place| world.application(*place).is_some_and(|(_, runs)| runs))
}

/// Ends all faults, starts whoever is not running, and waits until the group is whole.
fn recover(world: &mut World, places: &[Place]) {
    world.peace();
    for _ in 0..RECOVERY.as_secs() {
        places.iter().for_each(|place| world.serve(*place, Identity::Kept, 0));
        if world.run_until(SECOND, STEP, |world| is_whole(world, places)).is_some() {
            return;
        }
    }
    world.fail("the group does not recover");
}

fn write(world: &mut World, place: Place, entries: usize) {
    for _ in 0..entries {
        world.append(place);
        world.run(STEP / 5);
    }
}

/// Plays random faults from the very start. A disk is wiped or damaged only while the others are whole, since more would
/// need a takeover. Returns the numbers of jobs, transfers and trims.
fn play(seed: u64) -> [u64; 3] {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, places) = world(seed, [3, 3, 5][dice.random_range(0..3)]);
    places.iter().filter(|_| dice.random_bool(0.8)).for_each(|place| world.serve(*place, Identity::Kept, 0));
    for _ in 0..dice.random_range(10..40) {
        let any = places[dice.random_range(0..places.len())];
        let victim = leader(&world, &places).filter(|_| dice.random_bool(0.5)).unwrap_or(any);
        let during = Duration::ZERO..STEP * dice.random_range(1..100);
        match dice.random_range(0..14) {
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
                recover(&mut world, &places);
                world.power_off(victim);
                world.damage_state(victim);
                let identity = if dice.random_bool(0.5) { Identity::Lost } else { Identity::Kept };
                world.serve(victim, identity, dice.random_range(0..3));
            }
            _ => places.iter().for_each(|place| {
                world.resume(*place);
                world.serve(*place, Identity::Kept, dice.random_range(0..3));
            }),
        }
        write(&mut world, any, dice.random_range(0..15));
        world.run(STEP * [0, 1, 10, 60][dice.random_range(0..4)]);
    }
    recover(&mut world, &places);
    let services = &world.invariants().services;
    [services.jobs, services.transfers, services.trims]
}

/// Returns the story of a failure.
fn story<T>(run: impl FnOnce() -> T) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(run))
        .map_err(|panic| panic.downcast().map_or("it panicked as printed above".into(), |story| *story))
}

fn last_line(story: &str) -> &str {
    story.trim_end().lines().last().unwrap_or_default()
}

#[test]
fn services_keep_their_promises_whatever_happens() {
    let seeds = testkit::seeds("SIM", 300, 100);
    let outcomes = testkit::play(&seeds, |seed| story(|| play(seed)));
    let failures: Vec<_> = outcomes.iter().filter_map(|outcome| outcome.as_ref().err()).collect();
    let all: Vec<_> = failures.iter().map(|story| last_line(story)).collect();
    assert!(failures.is_empty(), "{}\n{} of {} seeds failed:\n{}", failures[0], all.len(), seeds.len(), all.join("\n"));
    let counts = [0, 1, 2].map(|kind| outcomes.iter().flatten().map(|counts| counts[kind]).sum::<u64>());
    println!("{} seeds: jobs, transfers and trims: {counts:?}", seeds.len());
    assert!(seeds.len() < 100 || counts.iter().all(|count| *count > 100), "{counts:?}");
}

/// Plays a story to three voters, whose first runs the job. It must pass as it is, and break `rule` with the mutation.
fn trips(rule: &str, mutation: Mutation, tale: impl Fn(&mut World, &[Place])) {
    let play = |mutation: Option<Mutation>| {
        let (mut world, mut places) = world(1, 3);
        recover(&mut world, &places);
        places.sort_by_key(|place| !world.application(*place).is_some_and(|(_, runs)| runs));
        mutation.into_iter().for_each(|mutation| world.mutate(mutation));
        tale(&mut world, &places);
    };
    story(|| play(None)).unwrap_or_else(|story| panic!("{story}"));
    let failure = story(|| play(Some(mutation))).expect_err("nobody notices");
    assert!(last_line(&failure).contains(rule), "{failure}");
}

fn restart_all(world: &mut World, places: &[Place]) {
    places.iter().for_each(|place| world.crash(*place));
    world.run(SECOND * 3);
    recover(world, places);
}

#[test]
fn a_founder_that_restarts_empty_during_a_partition_trips_s1() {
    trips("S1", Mutation::FreeFounding, |world, places| {
        world.rules(Rule::split(&places[..1], &places[1..], Duration::ZERO..SECOND * 20));
        world.crash(places[0]);
        world.serve(places[0], Identity::Lost, 0);
        world.run(SECOND * 10);
    });
}

#[test]
fn voters_that_shrink_trip_s2() {
    trips("S2", Mutation::ForgottenCharter, |world, places| {
        restart_all(world, places);
        world.leave(places[2]);
        world.run(SECOND * 20);
        write(world, places[0], 1);
    });
}

#[test]
fn a_successor_that_ignores_the_stopping_time_trips_s3() {
    trips("S3", Mutation::NoStopping, |world, places| {
        restart_all(world, places);
        world.crash(leader(world, places).unwrap());
        world.run(SECOND * 5);
    });
}

#[test]
fn tokens_from_a_clock_trip_s4() {
    trips("S4", Mutation::ClockFence, |world, places| {
        restart_all(world, places);
        places.iter().for_each(|place| world.jump_clock(*place, -3_600_000));
        world.crash(leader(world, places).unwrap());
        world.run(SECOND * 5);
    });
}

#[test]
fn a_state_that_skips_a_gap_trips_s5() {
    trips("S5", Mutation::SkippedGap, |world, places| {
        world.crash(places[2]);
        write(world, places[0], 100);
        world.serve(places[2], Identity::Lost, 0);
        recover(world, places);
    });
}

#[test]
fn a_log_that_is_cut_before_the_state_is_saved_trips_s6() {
    trips("S6", Mutation::UnsavedState, |world, places| write(world, places[0], 100));
}
