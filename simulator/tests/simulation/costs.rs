//! The costs that can be counted exactly: frames, commits and waits. Time on a real machine hides small losses in noise.

use std::time::Duration;

use group::Memory;
use simulator::sim::{HEARTBEAT, HostId, Latency, Rule, Verdict, Who, World};

use crate::services::{RECOVERY, SECOND, loud_world, play_all, recover, write};

const MS: Duration = Duration::from_millis(1);
const HOP: Duration = Duration::from_micros(50);

fn on_a_fast_network(seed: u64) -> World {
    let mut world = World::new(seed);
    world.set_latency(Latency { usual: HOP..HOP * 2, share: 0.0, ..Latency::default() });
    world
}

/// Returns five voters at rest, the leader first.
fn five(mut world: World) -> (World, Vec<HostId>) {
    let hosts = world.group_of(5);
    world.run(SECOND * 30);
    assert_eq!(world.group(hosts[0]).expect("it runs").history().log().voters().len(), 5);
    pass_heartbeat(&mut world);
    (world, hosts)
}

/// Returns three fixed voters at rest, the one with the job first.
fn service(seed: u64) -> (World, Vec<HostId>) {
    service_in(on_a_fast_network(seed))
}

fn service_in(mut world: World) -> (World, Vec<HostId>) {
    let mut hosts = world.fix_voters(3);
    recover(&mut world, &hosts);
    world.run(SECOND * 10);
    hosts.sort_by_key(|host| world.worker() != Some(*host));
    pass_heartbeat(&mut world);
    (world, hosts)
}

/// Runs until the next heartbeat has been answered, and counts from there.
fn pass_heartbeat(world: &mut World) {
    world.forget_counts();
    world.run_until(SECOND, MS, |world| world.sent(&["Heartbeat"]) > 0).expect("somebody leads");
    world.run(MS * 10);
    world.forget_counts();
}

fn frames(world: &World) -> Vec<(&'static str, u64)> {
    world.counters().messages.clone().into_iter().collect()
}

fn confirmed(world: &World, host: HostId) -> u64 {
    world.group(host).expect("it runs").confirmed()
}

/// Sends a message each millisecond.
fn stream(world: &mut World, host: HostId, messages: u64) {
    for _ in 0..messages {
        world.say(host, 64).expect("the backlog has room");
        world.run(MS);
    }
}

/// Returns the time until a message that is sent now is confirmed at its author.
fn round_trip(world: &mut World, host: HostId) -> Duration {
    let id = world.say(host, 64).expect("the backlog has room");
    world
        .run_until(SECOND, HOP, |world| world.group(host).expect("it runs").has_confirmed(id))
        .expect("there is a quorum")
}

#[test]
fn an_idle_second_costs_these_frames() {
    let (mut world, _) = five(on_a_fast_network(1));
    world.run(SECOND + HEARTBEAT / 2);
    let beats = [("Accepted", 16), ("Beat", 16), ("Heartbeat", 16), ("Lease", 32)];
    let mut expected = [&beats[..], &[("Digest", 10), ("Have", 5), ("LogStatus", 5)]].concat();
    expected.sort_unstable();
    assert_eq!(frames(&world), expected);
}

#[test]
fn an_idle_group_is_silent_between_heartbeats_under_each_leader() {
    let (mut world, hosts) = five(on_a_fast_network(1));
    for leader in &hosts[..2] {
        for _ in 0..12 {
            pass_heartbeat(&mut world);
            world.run(HEARTBEAT - MS * 20);
            assert_eq!(frames(&world), []);
        }
        world.crash(*leader);
        world.run(SECOND * 30);
    }
}

#[test]
fn one_message_costs_four_frames_for_each_receiver_and_one_commit_for_each_member() {
    let mut world = on_a_fast_network(1);
    world.give_disks(1.0);
    let (mut world, hosts) = five(world);
    // At most once a second, each voter also tells the others how many commits its disk has.
    world.say(hosts[1], 64);
    world.run(MS * 100);
    assert_eq!(frames(&world), [("Accept", 4), ("Accepted", 4), ("Beat", 4), ("Envelope", 5 * 4), ("Lines", 4)]);

    world.forget_counts();
    let before: Vec<_> = hosts.iter().map(|host| world.commits(*host)).collect();
    world.say(hosts[1], 64);
    world.run(MS * 100);
    assert_eq!(frames(&world), [("Accept", 4), ("Accepted", 4), ("Beat", 4), ("Lines", 4)]);
    assert!(hosts.iter().zip(before).all(|(host, before)| world.commits(*host) == before + 1));
}

#[test]
fn a_stream_needs_no_beats_and_its_end_is_confirmed_everywhere_without_a_heartbeat() {
    let (mut world, hosts) = five(on_a_fast_network(1));
    let end = confirmed(&world, hosts[0]) + 100;
    stream(&mut world, hosts[0], 20);
    world.forget_counts();
    stream(&mut world, hosts[0], 80);
    assert_eq!(["Lines", "Beat", "Accept"].map(|kind| world.sent(&[kind])), [4 * 80, 0, 4 * 80 / 5]);
    world.run(MS * 8);
    assert!(hosts.iter().all(|host| confirmed(&world, *host) == end));
}

#[test]
fn an_author_that_waits_for_each_confirmation_is_hardly_delayed() {
    let (mut world, hosts) = five(on_a_fast_network(1));
    assert_eq!((0..200).filter(|_| round_trip(&mut world, hosts[0]) > MS).count(), 1);
    world.run(SECOND);
    for messages in 20..30 {
        stream(&mut world, hosts[0], messages);
        assert!(round_trip(&mut world, hosts[1]) < MS, "a follower waits behind the leader's stream");
    }
}

#[test]
fn a_stream_survives_the_end_of_its_leader_at_any_moment() {
    play_all(&Vec::from_iter(0..12), |seed| {
        let (mut world, hosts) = five(on_a_fast_network(seed));
        stream(&mut world, hosts[0], 15 + seed / 2);
        let last = world.say(hosts[0], 64).unwrap();
        world.run(MS);
        if seed % 2 == 0 {
            world.crash(hosts[0])
        } else {
            world.leave(hosts[0])
        }
        world.must_settle();
        assert!(hosts[1..].iter().all(|host| world.group(*host).unwrap().has_confirmed(last)));
    });
}

#[test]
fn a_follower_that_is_late_in_a_flood_waits_for_the_leader_and_skips_nothing() {
    let mut world = on_a_fast_network(1);
    world.set_memory(Memory { entries: 8, snapshot: 8 });
    let (mut world, hosts) = five(world);
    let installs = |world: &World| world.group(hosts[4]).unwrap().history().log().snapshot_installs();
    let (before, delay) = (installs(&world), Verdict::Delay(MS * 200..MS * 201));
    world.rule(Rule::new(Who::One(hosts[0]), Who::One(hosts[4]), Duration::ZERO..RECOVERY, delay));
    stream(&mut world, hosts[0], 3_000);
    world.run(SECOND);
    assert_eq!((installs(&world), confirmed(&world, hosts[4])), (before, confirmed(&world, hosts[0])));
}

#[test]
fn concurrent_writers_share_one_commit_and_a_single_one_never_waits() {
    let mut world = on_a_fast_network(1);
    // Trimming the log takes a commit of its own, which may fall into any round.
    world.keep_whole_logs();
    let (mut world, hosts) = service_in(world);
    let mut round = |writers: u64| {
        let (before, end) = (world.commits(hosts[1]), confirmed(&world, hosts[0]) + writers);
        (0..writers).for_each(|_| world.append(hosts[0]));
        let has_waited = world.group(hosts[0]).unwrap().history().log().accepted_len() < end;
        world.run(MS * 50);
        assert_eq!(confirmed(&world, hosts[1]), end);
        (world.commits(hosts[1]) - before, has_waited)
    };
    assert_eq!([1, 1].map(&mut round), [(1, false); 2]);
    // It takes a round to notice that the number of writers has changed.
    assert_eq!([64, 64, 64].map(&mut round), [(2, true), (1, false), (1, false)]);
    assert_eq!([1, 1].map(&mut round), [(1, true), (1, false)]);
}

#[test]
fn after_a_clean_stop_the_next_job_starts_while_the_lease_still_waits_out_its_margin() {
    play_all(&[1, 2, 3, 4], |seed| {
        let (mut world, hosts) = service(seed);
        world.appoint(hosts[0], hosts[1]);
        let is_established = |world: &World| world.group(hosts[1]).unwrap().history().log().established().is_some();
        world.run_until(RECOVERY, HOP, is_established).unwrap();
        world.run(MS * 49);
        assert_eq!((world.worker(), world.holds_lease(hosts[1])), (Some(hosts[1]), false));
        world.run(MS);
        assert!(world.holds_lease(hosts[1]));
    });
}

#[test]
fn a_state_that_has_outgrown_the_log_is_saved_less_often() {
    let (mut world, hosts) = loud_world(1, 1);
    recover(&mut world, &hosts);
    let saves = [500, 5_000, 500].map(|entries| {
        let before = world.invariants().services.saves;
        write(&mut world, hosts[0], entries);
        world.invariants().services.saves - before
    });
    assert!((1..saves[0] / 2).contains(&saves[2]), "{saves:?}");
}
