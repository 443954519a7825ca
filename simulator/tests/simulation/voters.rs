//! The number of voters changes, and the invariants of services hold throughout.

use std::time::Duration;

use group::service::VotersError;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, Identity, Mutation, Rule, Verdict, World};

use crate::services::{RECOVERY, SECOND, STEP, loud_world, play_all, recover, trips, world, write};

#[test]
fn the_voters_change_whatever_happens() {
    play_all(&testkit::seeds("SIM", 300, 100).into_iter().step_by(3).collect::<Vec<_>>(), play);
}

#[test]
fn of_two_changes_at_once_only_one_happens() {
    let (mut world, hosts) = with_spares(loud_world(1, 3), 5);
    // Otherwise the first change could be over before the last request is judged.
    hosts.iter().for_each(|host| world.slow_disk(*host, STEP * 2));
    let growing = world.ask_for_voters(hosts[1], 5).unwrap();
    let shrinking = world.ask_for_voters(hosts[2], 1).unwrap();
    world.run_until(SECOND, Duration::from_micros(100), |world| goal(world, hosts[0]) != Some((3, true))).unwrap();
    let (first, _) = goal(&world, hosts[0]).unwrap();
    let busy = Err(VotersError::Busy(first.try_into().unwrap()));
    assert_eq!(world.set_voters(hosts[0], 3), Some(busy.clone()));
    let verdicts = [growing, shrinking].map(|request| world.await_voters(request));
    assert_eq!(verdicts, if first == 5 { [Ok(()), busy] } else { [busy, Ok(())] });
    world.run(SECOND * 5);
    assert_eq!(settle(&mut world, &hosts), first);
}

#[test]
fn a_change_that_loses_a_spare_leaves_the_voters_alone_and_can_be_called_off() {
    let (mut world, hosts) = with_spares(loud_world(1, 1), 3);
    assert_eq!(world.set_voters(hosts[0], 5), Some(Err(VotersError::TooFewSpares { lacking: 2, current: 1 })));
    world.power_off(hosts[2]);
    assert_eq!(world.set_voters(hosts[0], 3), Some(Err(VotersError::Unfinished)));
    assert_eq!((goal(&world, hosts[0]), voters(&world, hosts[0])), (Some((3, false)), vec![hosts[0]]));
    assert_eq!(world.set_voters(hosts[1], 5), Some(Err(VotersError::Busy(3.try_into().unwrap()))));
    assert_eq!(world.set_voters(hosts[1], 1), Some(Ok(())));
    world.run(SECOND);
    assert_eq!(settle(&mut world, &hosts), 1);
}

#[test]
fn a_member_that_has_missed_a_change_does_not_report_the_old_number() {
    let (mut world, hosts) = with_spares(loud_world(1, 3), 4);
    world.rules(Rule::around(hosts[3], Duration::ZERO..SECOND * 60, &Verdict::Drop));
    assert_eq!(world.set_voters(hosts[0], 1), Some(Ok(())));
    assert_eq!(world.set_voters(hosts[3], 3), Some(Err(VotersError::NoQuorum)));
    assert_eq!(settle(&mut world, &hosts), 1);
}

#[test]
fn a_success_before_the_change_is_noticed() {
    trips("true verdict", Mutation::EagerVerdict, |world, hosts| {
        world.run(SECOND);
        assert_eq!(world.set_voters(hosts[1], 1), Some(Ok(())));
    });
}

#[test]
fn missing_voters_lose_their_seats_first() {
    let (mut world, mut hosts) = with_spares(loud_world(1, 5), 5);
    hosts.sort_by_key(|host| world.group(*host).unwrap().rank());
    hosts.split_off(3).into_iter().for_each(|host| world.crash(host));
    world.run(SECOND * 10);
    assert_eq!(world.set_voters(hosts[0], 3), Some(Ok(())));
    world.run(SECOND);
    assert_eq!((settle(&mut world, &hosts), voters(&world, hosts[0]).len()), (3, 3));
}

#[test]
fn a_sole_voter_that_leaves_passes_its_seat_on() {
    for seed in 0..20 {
        let (mut world, hosts) = with_spares(loud_world(seed, 1), 4);
        // The moment varies between two heartbeats.
        world.run(SECOND * 3 + Duration::from_millis(13 * seed));
        world.leave(hosts[0]);
        world.run(SECOND * 3);
        if world.run_until(SECOND * 10, STEP, |world| world.worker().is_some_and(|host| host != hosts[0])).is_none() {
            world.fail("the job does not go on at a spare");
        }
    }
}

#[test]
fn a_member_is_not_ready_while_it_leaves() {
    let (mut world, hosts) = with_spares(loud_world(1, 1), 3);
    assert!(world.is_ready(hosts[0]));
    world.leave(hosts[0]);
    while world.group(hosts[0]).is_some() {
        assert!(!world.is_ready(hosts[0]));
        world.run(STEP / 10);
    }
}

/// Asks for random numbers, each followed by faults within the milliseconds that a change takes. The last change must
/// complete, and its voters must go on alone although everybody loses power at that moment.
fn play(seed: u64) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let size = [3, 3, 5, 5, 5, 7][dice.random_range(0..6)];
    let any_count = |dice: &mut SmallRng| 1 + 2 * dice.random_range(0..=size / 2);
    let (mut world, hosts) = with_spares(world(seed, any_count(&mut dice)), size);
    for _ in 0..dice.random_range(2..8) {
        let any = *hosts.choose(&mut dice).expect("there are hosts");
        write(&mut world, any, dice.random_range(0..8));
        world.ask_for_voters(any, any_count(&mut dice));
        for _ in 0..dice.random_range(0..3) {
            world.run(Duration::from_millis(dice.random_range(0..40)));
            suffer(&mut world, &hosts, &mut dice);
            world.read(any);
        }
        world.run(STEP * [0, 1, 10, 40][dice.random_range(0..4)]);
        if dice.random_bool(0.6) {
            settle(&mut world, &hosts);
        }
    }
    settle(&mut world, &hosts);
    world.run(SECOND * 3);
    let (asker, count) = (*hosts.choose(&mut dice).expect("there are hosts"), any_count(&mut dice));
    let deadline = world.elapsed() + RECOVERY;
    while world.set_voters(asker, count) != Some(Ok(())) {
        world.run(SECOND);
        if deadline < world.elapsed() {
            world.fail("the change does not complete");
        }
    }
    let seated = voters(&world, asker);
    hosts.iter().for_each(|host| world.power_off(*host));
    assert_eq!((seated.len(), settle(&mut world, &seated)), (count, count), "seed {seed}");
}

fn suffer(world: &mut World, hosts: &[HostId], dice: &mut SmallRng) {
    let victim =
        world.worker().filter(|_| dice.random_bool(0.5)).unwrap_or(*hosts.choose(dice).expect("there are hosts"));
    let during = Duration::ZERO..STEP * dice.random_range(1..100);
    match dice.random_range(0..8) {
        0 => world.crash(victim),
        1 => world.power_off(victim),
        2 => world.pause(victim),
        3 => world.rules(Rule::around(victim, during, &Verdict::Drop)),
        4 => world.step_down(victim),
        5 => world.leave(victim),
        6 => world.hang_disk(victim, during.end),
        _ => hosts.iter().for_each(|host| world.power_off(*host)),
    }
}

/// Founds a group, and adds spares until it has `size` members.
pub(crate) fn with_spares((mut world, mut hosts): (World, Vec<HostId>), size: usize) -> (World, Vec<HostId>) {
    recover(&mut world, &hosts);
    hosts.resize_with(size, || world.add_host());
    settle(&mut world, &hosts);
    world.run(SECOND);
    (world, hosts)
}

/// Ends all faults, and waits until these hosts are ready, no change is under way and the job runs. Returns the number
/// of voters.
fn settle(world: &mut World, hosts: &[HostId]) -> usize {
    world.peace();
    let agreed = |world: &World| {
        let (count, _) = goal(world, hosts[0]).filter(|_| world.worker().is_some())?;
        hosts.iter().all(|host| world.is_ready(*host) && goal(world, *host) == Some((count, true))).then_some(count)
    };
    for _ in 0..RECOVERY.as_secs() {
        hosts.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
        world.run_until(SECOND, STEP, |world| agreed(world).is_some());
        if let Some(count) = agreed(world) {
            return count;
        }
    }
    world.fail("the group does not settle on a number of voters");
}

fn goal(world: &World, host: HostId) -> Option<(usize, bool)> {
    world.group(host)?.voter_goal().map(|(count, is_reached)| (count.get(), is_reached))
}

/// Returns the running voters, as a host knows them.
pub(crate) fn voters(world: &World, host: HostId) -> Vec<HostId> {
    world
        .group(host)
        .expect("it runs")
        .history()
        .log()
        .voters()
        .into_iter()
        .filter_map(|id| world.host_of(id))
        .collect()
}
