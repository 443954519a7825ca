//! Resets, thin and long links, new addresses and crash loops.

use simulator::sim::{HEARTBEAT, HostId, Identity, Mutation, Rule, Start, TIMEOUT, Verdict, Who, World};

use super::{Calm, confirmed, for_, group_with_disks, ms, must_confirm_all, secs, talk};

/// Returns a group of three whose founder has left, so that no seed leads anywhere.
fn without_founder(seed: u64) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    let mut hosts = world.group_of(4);
    world.run(secs(10));
    world.leave(hosts.remove(0));
    world.run(secs(3));
    (world, hosts)
}

fn is_one_group(world: &World) -> bool {
    let all = world.running();
    world.leader().is_some()
        && all.iter().all(|host| world.group(*host).is_some_and(|group| group.members().len() == all.len()))
}

#[test]
fn a_group_is_one_within_ten_seconds_after_an_outage() {
    [3, 20, 260].into_iter().for_each(reunite_after);
}

#[test]
fn a_group_is_one_within_ten_seconds_after_an_outage_of_an_hour() {
    reunite_after(3_600);
}

fn reunite_after(seconds: u64) {
    for verdict in [Verdict::Drop, Verdict::Reset] {
        let (mut world, hosts) = without_founder(seconds);
        world.rules(Rule::around(hosts[2], for_(secs(seconds)), &verdict));
        world.run(secs(seconds));
        assert!(world.run_until(secs(10), ms(50), is_one_group).is_some(), "{verdict:?} for {seconds} s");
    }
}

#[test]
#[should_panic = "they stay apart"]
fn forgetting_a_member_that_refuses_is_noticed() {
    let (mut world, hosts) = without_founder(0);
    world.fail_quietly();
    world.mutate(Mutation::RefusalIsProof);
    world.rules(Rule::around(hosts[2], for_(secs(3)), &Verdict::Reset));
    world.run(secs(40));
}

#[test]
fn a_follower_that_stalls_does_not_interrupt_the_lease() {
    for seed in 0..20 {
        let (mut world, hosts) = group_with_disks(seed, 3);
        let fence = world.group(hosts[0]).unwrap().fence();
        let verdict = if seed % 2 == 0 { Verdict::Drop } else { Verdict::Reset };
        world.rules(Rule::around(hosts[1 + seed as usize / 2 % 2], for_(ms(1_500 + 400 * seed)), &verdict));
        assert_eq!(world.run_until(secs(20), ms(5), |world| !world.holds_lease(hosts[0])), None, "seed {seed}");
        assert_eq!(world.group(hosts[0]).unwrap().fence(), fence);
    }
}

#[test]
fn a_follower_that_is_back_before_it_was_missed_does_not_unseat_the_leader() {
    for seed in 0..10 {
        let (mut world, hosts) = group_with_disks(seed, 3);
        world.rules(Rule::cut(hosts[1], hosts[2], for_(secs(3))));
        hosts[..2].iter().for_each(|host| world.break_link(hosts[2], *host));
        assert_eq!(world.run_until(secs(9), ms(5), |world| !world.holds_lease(hosts[0])), None, "seed {seed}");
    }
}

#[test]
fn whoever_dies_or_hangs_somebody_else_holds_the_lease_after_two_timeouts_and_keeps_it() {
    for seed in 0..20 {
        let (mut world, mut hosts) = group_with_disks(seed, 5);
        // The fault comes at any point between two heartbeats, and most often to the leader.
        world.run(ms(13 * seed));
        let victim = hosts.remove(if seed % 5 == 4 { 2 } else { 0 });
        if seed % 2 == 0 {
            world.crash(victim);
        } else {
            world.pause(victim);
        }
        // The others accept one timeout of silence. The successor then waits out the lease, its drift and the margin.
        world.run(2 * TIMEOUT + ms(150));
        let has_no_holder = |world: &World| !hosts.iter().any(|host| world.holds_lease(*host));
        assert_eq!(world.run_until(secs(2), ms(5), has_no_holder), None, "seed {seed}");
    }
}

/// The others see their links to the leader end, and the leader sees nothing.
fn reset_behind_the_leaders_back(world: &mut World, hosts: &[HostId]) {
    world.rules(Rule::around(hosts[0], for_(secs(9)), &Verdict::Drop));
    hosts[1..].iter().for_each(|host| world.break_link(*host, hosts[0]));
    let took = world.run_until(secs(5), ms(1), |world| world.holds_lease(hosts[1])).expect("a successor");
    assert!((TIMEOUT..TIMEOUT + HEARTBEAT).contains(&took), "{took:?}");
}

#[test]
fn a_successor_waits_out_a_lease_that_was_not_released() {
    let (mut world, hosts) = group_with_disks(0, 3);
    reset_behind_the_leaders_back(&mut world, &hosts);
}

#[test]
#[should_panic = "both hold the lease"]
fn leading_without_a_lease_is_noticed() {
    let (mut world, hosts) = group_with_disks(0, 3);
    world.fail_quietly();
    world.mutate(Mutation::NoLease);
    reset_behind_the_leaders_back(&mut world, &hosts);
}

#[test]
fn a_leader_that_leaves_or_is_outranked_releases_its_lease() {
    for leaves in [true, false] {
        let (mut world, hosts) = group_with_disks(0, 3);
        let heir = if leaves { hosts[1] } else { world.add_host() };
        if leaves {
            world.leave(hosts[0])
        } else {
            world.start(&Start { priority: 9, ..Start::joining(heir, &hosts) })
        }
        world.run_until(secs(5), ms(1), |world| !world.holds_lease(hosts[0])).unwrap();
        assert!(world.run_until(TIMEOUT / 2, ms(1), |world| world.holds_lease(heir)).is_some(), "leaves: {leaves}");
    }
}

#[test]
fn a_member_in_a_crash_loop_leads_again_once_it_is_stable_or_the_lead_is_vacant() {
    for (identity, falls_vacant) in [(Identity::Kept, false), (Identity::Lost, true)] {
        let (mut world, hosts) = group_with_disks(0, 3);
        let flaky = world.add_host();
        world.start(&Start { priority: 9, ..Start::joining(flaky, &hosts) });
        world.run(secs(5));
        for crashes in 1..9 {
            world.restart(flaky, identity, secs(1));
            world.run(secs(7));
            assert_eq!(world.leader() == Some(flaky), crashes < 3, "after {crashes} crashes");
        }
        if falls_vacant {
            world.crash(world.leader().unwrap());
        }
        world.run(if falls_vacant { HEARTBEAT } else { secs(56) });
        assert_eq!(world.leader(), Some(flaky));
    }
}

#[test]
fn members_that_have_both_moved_find_each_other() {
    let (mut world, hosts) = without_founder(0);
    for host in &hosts[1..] {
        world.change_address(*host);
        world.run(secs(5));
    }
    world.crash(hosts[0]);
    world.run(secs(2));
    assert!(is_one_group(&world) && world.is_linked(hosts[1], hosts[2]));
}

#[test]
fn a_new_address_is_repeated_until_the_roster_has_it() {
    let (mut world, hosts) = without_founder(0);
    world.change_address(hosts[2]);
    world.run(ms(50));
    world.mutate(Mutation::Swallow("Envelope"));
    world.run(secs(3));
    world.mend();
    assert!(world.must_settle() < secs(2));
}

#[test]
fn a_distant_group_rides_out_a_stall() {
    let (mut world, hosts) = group_with_disks(0, 5);
    let calm = Calm::of(&world);
    world.rules(Rule::around(hosts[0], secs(10)..secs(13), &Verdict::Drop));
    world.rule(Rule::new(Who::All, Who::All, for_(secs(60)), Verdict::Far(ms(150))));
    talk(&mut world, secs(30));
    calm.must_last(&world);
}

#[test]
fn a_catch_up_fills_a_thin_link_and_sends_nothing_twice() {
    for (rate, away) in [(32_000, 3), (32_000, 9), (125_000, 9)] {
        let (mut world, hosts) = group_with_disks(1, 3);
        world.rules(Rule::around(hosts[2], for_(secs(away)), &Verdict::Drop));
        world.rules(Rule::around(hosts[2], for_(secs(99)), &Verdict::Throttle(rate)));
        for n in 0..500 {
            world.run(ms(if n == 0 { 1_200 } else { 2 }));
            world.say(hosts[1], 2_000);
        }
        world.run_until(secs(20), ms(10), |world| world.reaches(hosts[0], hosts[2])).unwrap();
        world.forget_counts();
        let (goal, limit) = (confirmed(&world, hosts[0]), secs(1_400_000 / rate));
        assert!(world.run_until(limit, ms(50), |world| confirmed(world, hosts[2]) >= goal).is_some(), "{rate} B/s");
        must_confirm_all(&mut world);
        assert!(world.counters().bytes < 1_400_000, "{rate} B/s: {:?}", world.counters());
    }
}
