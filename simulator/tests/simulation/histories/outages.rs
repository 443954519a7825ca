//! An operator removes hosts or takes over during an outage, rightly or by mistake.

use std::time::Duration;

use group::Memory;
use member::takeovers::GiveUpError;
use simulator::sim::{HostId, Rule, Verdict, Who, World};

use super::{
    FOREVER, add_like, add_site, found, isolate, must, must_merge, open_laptop, serve, store, take_over, value_of,
    write,
};
use crate::services::{SECOND, STEP};

#[test]
fn a_host_that_is_cut_off_removes_no_voter_however_recent_the_cut_is() {
    for since_the_cut in [Duration::ZERO, SECOND / 2, SECOND * 5] {
        for at in 0..3 {
            let (mut world, voters) = found(1, Memory::default(), true);
            isolate(&mut world, &voters[at..=at], FOREVER);
            world.run(since_the_cut);
            let target = voters[(at + 1) % 3];
            world.remove_host(voters[at], target);
            world.run(SECOND * 6);
            assert!(!world.knows_removal(voters[at], target), "voter {at} after {since_the_cut:?}");

            world.heal();
            must_merge(&mut world, &voters);
        }
    }
}

#[test]
fn a_host_that_is_cut_off_removes_an_observer_but_no_spare() {
    let (mut world, voters) = found(1, Memory::default(), true);
    let laptop = open_laptop(&mut world, voters[0]);
    let spare = add_like(&mut world, voters[0]);
    serve(&mut world, &[spare]);
    must(&mut world, "the spare joins", |world| world.is_ready(spare));
    world.run(SECOND);
    isolate(&mut world, &voters[2..], FOREVER);
    world.run(SECOND * 5);

    world.remove_host(voters[2], laptop);
    world.run(STEP);
    assert!(world.knows_removal(voters[2], laptop));
    world.remove_host(voters[2], spare);
    world.run(SECOND * 6);
    assert!(!world.knows_removal(voters[2], spare));
}

#[test]
fn of_two_removals_at_once_only_one_happens_if_the_quorum_needs_the_other_voter() {
    let (mut world, voters) = found(1, Memory::default(), true);
    let (leader, followers) = leader_and_followers(&world, &voters);
    followers.iter().for_each(|host| world.remove_host(leader, *host));
    world.run(SECOND * 6);
    let mut remaining = voters.clone();
    remaining.retain(|host| !world.knows_removal(leader, *host));
    assert_eq!(remaining.len(), 2);
    must_merge(&mut world, &remaining);
}

#[test]
fn a_removal_that_was_refused_is_not_carried_out_when_its_target_returns() {
    let (mut world, voters) = found(1, Memory::default(), true);
    voters[..2].iter().for_each(|host| world.crash(*host));
    must(&mut world, "the survivor leads", |world| world.leader() == Some(voters[2]));
    voters[..2].iter().for_each(|host| world.remove_host(voters[2], *host));
    serve(&mut world, &voters[1..2]);
    world.run(SECOND * 6);
    must_merge(&mut world, &voters[1..]);
}

#[test]
fn voters_go_on_although_a_host_that_they_have_removed_has_removed_one_of_them() {
    for seed in 0..4 {
        let (mut world, cut_off, majority) = remove_just_before_a_cut(seed, seed as usize % 2);
        world.remove_host(majority[0], cut_off);
        world.run(SECOND);
        let worker = world.worker().expect("the majority works");

        world.heal();
        for _ in 0..30 {
            world.run(SECOND);
            assert_eq!(world.worker(), Some(worker), "seed {seed}");
        }
        must_merge(&mut world, &majority);
    }
}

#[test]
fn a_refused_leader_hands_over_and_its_refusal_lapses_when_the_sender_dies() {
    let (mut world, cut_off, [leader, partner]) = remove_just_before_a_cut(1, 0);
    assert_eq!(world.worker(), Some(leader));

    // Only the link to the leader returns, so nobody else hears of the removal.
    world.heal();
    cut(&mut world, cut_off, partner);
    must(&mut world, "the leader is refused", |world| world.group(leader).unwrap().voter_view().refused_by().is_some());
    world.power_off(cut_off);
    let moved = world.run_until(SECOND * 8, STEP, |world| world.worker() == Some(partner));
    assert!(moved.is_some() && has_no_quorum(&world, leader));
    store(&mut world, partner, "key", 1);

    must(&mut world, "the refusal lapses", |world| !has_no_quorum(world, leader));
    must_merge(&mut world, &[leader, partner]);
}

#[test]
fn lost_hosts_that_were_removed_do_nothing_when_they_boot() {
    for seed in 0..8 {
        let (mut world, voters) = found(seed, Memory::default(), true);
        let lost = &voters[1..];
        lost.iter().for_each(|host| world.power_off(*host));
        let site = add_site(&mut world, voters[0]);
        take_over(&mut world, &site);
        must_merge(&mut world, &site);
        lost.iter().for_each(|host| world.remove_host(site[0], *host));
        world.run(SECOND);

        // They meet each other before the survivor can answer.
        isolate(&mut world, lost, STEP * 8);
        serve(&mut world, lost);
        for step in 0..400 {
            world.run(STEP);
            for &host in lost {
                if step % 20 == 0 {
                    write(&mut world, host, "old", step);
                }
                assert!(!world.holds_lease(host), "seed {seed}: {host} may work");
                assert_eq!(value_of(&world, host, "old"), None, "seed {seed}");
            }
        }
        assert!(lost.iter().all(|host| world.group(*host).is_none()), "seed {seed}: they should have exited");
        must_merge(&mut world, &site);
    }
}

#[test]
fn a_takeover_that_is_asked_for_on_every_host_happens_once() {
    for seed in 0..8 {
        let (mut world, voters) = found(seed, Memory::default(), true);
        store(&mut world, voters[0], "kept", 1);
        voters[1..].iter().for_each(|host| world.power_off(*host));
        let site = add_site(&mut world, voters[0]);
        serve(&mut world, &site);
        world.run(SECOND * 5);

        let mut requests = Vec::new();
        for host in &site {
            requests.push(world.request_takeover(*host).unwrap());
            world.run(STEP * seed as u32);
        }
        must(&mut world, "all are answered", |world| requests.iter().all(|it| world.lost_verdict(*it).is_some()));
        assert_eq!(world.lost_verdict(requests[0]), Some(&Ok(())), "seed {seed}");
        for request in requests {
            assert!(matches!(world.lost_verdict(request), Some(Ok(()) | Err(GiveUpError::Refused(_)))), "seed {seed}");
        }
        must_merge(&mut world, &site);
        assert_eq!(world.history(site[0]).unwrap().unstamped().number, 1, "seed {seed}");
        assert_eq!(value_of(&world, site[2], "kept"), Some(1));
    }
}

/// Has the leader remove one of its two followers, and cuts it off once they have shown it its quorum. So only the
/// former leader knows of the removal. Returns it and the other two, which have gone on without it.
fn remove_just_before_a_cut(seed: u64, follower: usize) -> (World, HostId, [HostId; 2]) {
    let (mut world, voters) = found(seed, Memory::default(), true);
    let (leader, followers) = leader_and_followers(&world, &voters);
    world.remove_host(leader, followers[follower]);
    world.run(SECOND / 8);
    isolate(&mut world, &[leader], FOREVER);
    world.run(SECOND * 5);
    must(&mut world, "the majority works", |world| world.worker().is_some_and(|host| host != leader));
    assert!(has_no_quorum(&world, leader) && world.knows_removal(leader, followers[follower]));
    (world, leader, followers)
}

/// Returns the leader of three voters, and the other two with the next leader first.
fn leader_and_followers(world: &World, voters: &[HostId]) -> (HostId, [HostId; 2]) {
    let leader = world.leader().expect("the group has a leader");
    let mut ranked: Vec<_> = world.group(leader).expect("it runs").roster().map(|member| member.rank).collect();
    ranked.sort_unstable();
    let hosts = ranked.iter().rev().filter_map(|rank| world.host_of(rank.peer));
    let followers: Vec<_> = hosts.filter(|host| *host != leader && voters.contains(host)).collect();
    (leader, followers.try_into().expect("there are three voters"))
}

fn cut(world: &mut World, one: HostId, other: HostId) {
    for (from, to) in [(one, other), (other, one)] {
        world.rule(Rule::new(Who::Of(vec![from]), Who::Of(vec![to]), Duration::ZERO..FOREVER, Verdict::Drop));
    }
}

fn has_no_quorum(world: &World, host: HostId) -> bool {
    world.group(host).is_some_and(|group| !group.has_quorum())
}
