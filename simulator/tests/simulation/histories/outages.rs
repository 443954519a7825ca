//! An operator removes hosts or takes over during an outage, rightly or by mistake.

use std::time::Duration;

use group::Memory;
use member::takeovers::GiveUpError;
use simulator::sim::{HostId, Rule, Verdict, Who, World};

use super::{FOREVER, add_site, found, isolate, must, must_merge, serve, store, take_over, value_of, write};
use crate::services::{SECOND, STEP};

#[test]
fn a_host_that_is_cut_off_cannot_bar_both_of_the_others() {
    let (mut world, voters) = cut_off_last(1);
    world.remove_host(voters[2], voters[0]);
    world.remove_host(voters[2], voters[1]);
    world.run(SECOND * 6);
    assert!(world.knows_removal(voters[2], voters[0]) && !world.knows_removal(voters[2], voters[1]));

    world.heal();
    must(&mut world, "the removed voter exits", |world| world.group(voters[0]).is_none());
    must_merge(&mut world, &voters[1..]);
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
        let (mut world, voters) = cut_off_last(seed);
        world.remove_host(voters[2], voters[seed as usize % 2]);
        world.remove_host(voters[0], voters[2]);
        world.run(SECOND);
        let worker = world.worker().expect("the majority works");

        world.heal();
        for _ in 0..30 {
            world.run(SECOND);
            assert_eq!(world.worker(), Some(worker), "seed {seed}");
        }
        must_merge(&mut world, &voters[..2]);
    }
}

#[test]
fn a_refused_leader_hands_over_and_its_refusal_lapses_when_the_sender_dies() {
    let (mut world, voters) = found(1, Memory::default(), true);
    let leader = world.leader().unwrap();
    let others: Vec<_> = voters.iter().copied().filter(|host| *host != leader).collect();
    let [partner, cut_off] = others[..] else { unreachable!() };
    isolate(&mut world, &[cut_off], FOREVER);
    must(&mut world, "it is cut off", |world| has_no_quorum(world, cut_off));
    world.remove_host(cut_off, leader);
    world.run(SECOND);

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

/// Returns three voters, of which the first two work, and the last has noticed that it is alone.
fn cut_off_last(seed: u64) -> (World, Vec<HostId>) {
    let (mut world, voters) = found(seed, Memory::default(), true);
    isolate(&mut world, &voters[2..], FOREVER);
    world.run(SECOND * 5);
    must(&mut world, "the majority works", |world| world.worker().is_some_and(|host| host != voters[2]));
    assert!(has_no_quorum(&world, voters[2]));
    (world, voters)
}

fn cut(world: &mut World, one: HostId, other: HostId) {
    for (from, to) in [(one, other), (other, one)] {
        world.rule(Rule::new(Who::Of(vec![from]), Who::Of(vec![to]), Duration::ZERO..FOREVER, Verdict::Drop));
    }
}

fn has_no_quorum(world: &World, host: HostId) -> bool {
    world.group(host).is_some_and(|group| !group.has_quorum())
}
