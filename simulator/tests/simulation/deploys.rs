//! Members are stopped cleanly and replaced, as a platform does in a deploy. Nothing crashes.
//!
//! `SIM_SEED`, `SIM_SEEDS` and `SIM_FRESH` choose the seeds, as for the other random schedules.

#![cfg(test)]

use std::time::Duration;

use group::service::Obstacle;
use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, Identity, Start, World};

use crate::services::{SECOND, STEP, loud_world, play_all, recover, world};

/// The longest departure.
const GRACE: Duration = Duration::from_secs(8);

const MILLISECOND: Duration = Duration::from_millis(1);

#[test]
fn spares_get_the_seats_of_voters_that_leave_together() {
    play_all(&testkit::seeds("SIM", 2_000, 500), leave_together);
}

/// In this schedule, the news of the handover overtakes the leader's last heartbeat, which has the decision.
#[test]
fn a_leader_that_has_lost_its_seat_stays_until_the_new_voter_knows_it() {
    play_all(&[1_799_043_054_223], leave_together);
}

#[test]
fn a_blue_green_deploy_of_seven_voters_on_slow_disks_needs_no_takeover() {
    let (mut world, old) = loud_world(1, 7);
    recover(&mut world, &old);
    let new = add_spares(&mut world, 7);
    for host in old.iter().chain(&new) {
        world.slow_disk(*host, MILLISECOND * 250);
    }
    old.iter().for_each(|host| world.leave(*host));
    must(&mut world, GRACE, "the old voters are gone", |world| are_gone(world, &old));
    must_hold_all_seats(&mut world, &new, 7);
}

#[test]
fn a_voter_without_a_spare_waits_for_nobody() {
    for at in 0..3 {
        let (mut world, voters) = loud_world(1, 3);
        recover(&mut world, &voters);
        world.leave(voters[at]);
        // Only the leader needs longer, to stop its job.
        let limit = if world.leader() == Some(voters[at]) { SECOND } else { STEP * 2 };
        must(&mut world, limit, "the voter is gone", |world| are_gone(world, &voters[at..=at]));
    }
}

#[test]
fn a_whole_group_with_spares_stops_quickly() {
    let (mut world, voters) = loud_world(1, 3);
    recover(&mut world, &voters);
    let all = [voters, add_spares(&mut world, 2)].concat();
    all.iter().for_each(|host| world.leave(*host));
    must(&mut world, SECOND * 2, "all are gone", |world| are_gone(world, &all));
    all.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
    must(&mut world, SECOND * 20, "the job runs again", |world| world.worker().is_some());
}

#[test]
fn a_voter_gives_up_on_a_spare_that_makes_no_progress() {
    let (mut world, voters) = loud_world(1, 3);
    recover(&mut world, &voters);
    let spare = add_spares(&mut world, 1)[0];
    world.slow_disk(spare, SECOND * 30);
    let leaver = *voters.iter().find(|host| world.leader() != Some(**host)).unwrap();
    world.leave(leaver);
    world.run(SECOND);
    assert!(!are_gone(&world, &[leaver]), "it should wait for the spare at first");
    must(&mut world, SECOND * 3, "the voter gives up", |world| are_gone(world, &[leaver]));
}

#[test]
fn a_request_runs_once_although_the_lead_is_handed_over() {
    play_all(&testkit::seeds("SIM", 600, 100), |seed| request_during_handovers(seed, true));
    play_all(&testkit::seeds("SIM", 600, 100), |seed| request_during_handovers(seed, false));
}

#[test]
fn members_that_only_join_found_no_group_with_fixed_voters() {
    let (mut world, old) = loud_world(1, 3);
    recover(&mut world, &old);
    let new = [(); 3].map(|()| world.add_host());
    for host in new {
        world.set_list(host, &new);
        world.change_workload(host, |workload| workload.joins_only = true);
        world.serve(host, Identity::Kept, 0);
    }
    world.run(SECOND * 60);
    for host in new {
        let group = world.group(host).expect("it keeps waiting");
        assert!(matches!(group.obstacle(), Some(Obstacle::NoGroup(awaited)) if awaited.len() == 2));
    }

    // One of them learns where the group is, and the others find it through that one.
    world.crash(new[0]);
    world.set_list(new[0], &old);
    world.serve(new[0], Identity::Kept, 0);
    must(&mut world, SECOND * 20, "all have joined", |world| new.iter().all(|host| world.is_ready(*host)));
    assert!(new.iter().all(|host| world.history(*host) == world.history(old[0])));
}

#[test]
fn members_that_only_join_found_no_chat() {
    let mut world = World::new(1);
    let [founder, first, second] = [(); 3].map(|()| world.add_host());
    for (host, other) in [(first, second), (second, first)] {
        world.change_workload(host, |workload| workload.joins_only = true);
        world.start(&Start::joining(host, &[founder, other]));
    }
    world.run(SECOND * 60);
    assert!([first, second].iter().all(|host| !world.group(*host).expect("it keeps waiting").is_member()));

    world.start(&Start::joining(founder, &[]));
    let follow = |world: &World| [first, second].iter().all(|host| world.leader_of(*host) == Some(founder));
    must(&mut world, SECOND * 20, "both have joined", follow);
}

/// Stops several voters within a moment, and perhaps some spares too, while clients write and disks are slow.
fn leave_together(seed: u64) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let seats = *[1, 3, 3, 3, 5, 5, 7].choose(&mut dice).unwrap();
    let (mut world, mut voters) = world(seed, seats);
    world.keep_whole_logs();
    recover(&mut world, &voters);
    voters.shuffle(&mut dice);
    let (leaving_voters, staying_voters) = voters.split_at(dice.random_range(seats.min(2)..=seats));
    // The spares that leave too are older than those that stay, so the leader prefers them.
    let leaving_spares = add_spares(&mut world, *[0, 0, 1, 2].choose(&mut dice).unwrap());
    let staying_spares = add_spares(&mut world, leaving_voters.len() + dice.random_range(0..2));
    let staying = [staying_voters, &staying_spares].concat();
    let mut leaving = [leaving_voters, &leaving_spares].concat();
    leaving.shuffle(&mut dice);

    let slowest = *[0, 20, 120, 250].choose(&mut dice).unwrap();
    for host in staying.iter().chain(&leaving) {
        world.slow_disk(*host, MILLISECOND * dice.random_range(slowest / 2..=slowest));
    }
    let mut write = |world: &mut World, time: Duration| {
        world.append(*staying.choose(&mut dice).unwrap());
        world.run(time);
        dice.random_range(0..=100)
    };
    let mut share = write(&mut world, SECOND);
    let longest_gap = [0, 10, 300][seed as usize % 3];
    for host in &leaving {
        world.leave(*host);
        share = write(&mut world, MILLISECOND * longest_gap * share / 100);
    }
    let deadline = world.elapsed() + GRACE;
    while !are_gone(&world, &leaving) {
        if deadline < world.elapsed() {
            world.fail("a departure takes longer than 8 s");
        }
        write(&mut world, STEP * 2);
    }
    must_hold_all_seats(&mut world, &staying, seats);
}

/// Sends a request every 50 ms, while the lead moves for each kind of planned reason.
fn request_during_handovers(seed: u64, has_fixed_voters: bool) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, hosts) = if has_fixed_voters {
        let (mut world, voters) = world(seed, 5);
        recover(&mut world, &voters);
        (world, voters)
    } else {
        let mut world = World::new(seed);
        world.fail_quietly();
        let hosts = world.group_of(5);
        // The newest members become voters only after a while.
        world.run(SECOND * 5);
        (world, hosts)
    };
    let first_leader = world.leader().unwrap();
    let followers: Vec<_> = hosts.into_iter().filter(|host| *host != first_leader).collect();
    let caller = *followers.choose(&mut dice).unwrap();
    let mut sent = 0;
    for round in 0..3 {
        let leader = world.leader().unwrap();
        for step in 0..120 {
            world.request(caller);
            sent += 1;
            world.run(STEP);
            if step != 10 {
                continue;
            }
            match round {
                0 => world.leave(leader),
                1 => world.step_down(leader),
                // The first leader returns with a higher rank.
                _ if has_fixed_voters => world.serve(first_leader, Identity::Kept, 9),
                _ => world.start(&Start { priority: 9, ..Start::joining(first_leader, &[caller]) }),
            }
        }
        must(&mut world, SECOND * 20, "another member leads", |world| world.leader().is_some_and(|now| now != leader));
    }
    world.run(SECOND * 6);
    let requests = &world.invariants().requests;
    if requests.executions != sent || requests.answers != (sent, 0) {
        world.fail(&format!(
            "{sent} requests ran {} times, with the answers {:?}",
            requests.executions, requests.answers
        ));
    }
}

fn add_spares(world: &mut World, count: usize) -> Vec<HostId> {
    let spares: Vec<_> = (0..count).map(|_| world.add_host()).collect();
    spares.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
    must(world, SECOND * 20, "the spares are ready", |world| spares.iter().all(|host| world.is_ready(*host)));
    spares
}

/// Fails unless these hosts have all the seats, and one of them runs the job.
fn must_hold_all_seats(world: &mut World, hosts: &[HostId], seats: usize) {
    must(world, SECOND * 20, "the spares have the seats, and the job runs", |world| {
        let is_whole = |host: &HostId| {
            let log = world.group(*host).expect("it stays").history().log();
            log.voters().len() == seats && log.missing_voters().is_empty()
        };
        hosts.iter().all(is_whole) && world.worker().is_some()
    });
}

fn are_gone(world: &World, hosts: &[HostId]) -> bool {
    hosts.iter().all(|host| world.group(*host).is_none())
}

fn must(world: &mut World, limit: Duration, what: &str, holds: impl Fn(&World) -> bool) {
    if world.run_until(limit, STEP, holds).is_none() {
        world.fail(&format!("it does not happen within {limit:?} that {what}"));
    }
}
