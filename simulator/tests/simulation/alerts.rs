//! An alert that is answered with `ok` survives its poster, and one is accepted whenever it can be made safe.

use chat::{AlertError, Token};
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, Identity, Mutation, Rule, Start, Verdict, World};

use crate::schedules::{for_, ms, secs};
use crate::services::{must_catch, play_all};

#[test]
fn an_accepted_alert_survives_its_poster_whatever_happens() {
    let accepted = play_all(&testkit::seeds("SIM", 300, 100), play);
    assert!(accepted.iter().sum::<usize>() >= accepted.len() / 2, "too few alerts were accepted to show anything");
}

#[test]
fn copies_at_several_members_become_one_message() {
    let (mut world, hosts, hook) = crew(1, 3, 1.0);
    let requests = [0, 1, 2].map(|at| world.send_alert(hosts[at], hook, "down").unwrap());
    let messages = requests.map(|request| world.await_alert(request).unwrap());
    assert_eq!(messages, [messages[0]; 3]);
}

#[test]
fn copies_become_one_message_while_their_poster_is_joining() {
    for seed in 0..30 {
        let (mut world, hosts, hook) = crew(seed, 3, 1.0);
        world.rules(Rule::split(&hosts[..1], &hosts[1..], for_(secs(8))));
        world.run(secs(8));
        let lists_all = |world: &World, host| world.group(host).is_some_and(|group| group.members().len() == 3);
        world.run_until(secs(10), ms(1), |world| hosts[1..].iter().all(|host| lists_all(world, *host))).unwrap();
        let requests = [1, 2].map(|at| world.send_alert(hosts[at], hook, "down").unwrap());
        let [one, other] = requests.map(|request| world.await_alert(request).unwrap());
        assert_eq!(one, other, "seed {seed}");
    }
}

#[test]
fn an_alert_stays_with_its_poster_when_the_route_changes() {
    let (mut world, hosts, hook) = crew(1, 3, 1.0);
    let request = world.send_alert(hosts[2], hook, "down").unwrap();
    world.break_link(hosts[0], hosts[2]);
    world.await_alert(request).unwrap();
    assert_eq!(world.poster_of(request), Some(hosts[0]));
}

#[test]
fn an_alert_passes_over_a_poster_that_hangs() {
    let (mut world, hosts, hook) = crew(1, 3, 1.0);
    world.pause(hosts[0]);
    let request = world.send_alert(hosts[2], hook, "down").unwrap();
    world.await_alert(request).unwrap();
    assert_eq!(world.poster_of(request), Some(hosts[1]));
}

#[test]
fn without_a_quorum_or_a_disk_it_takes_a_second_member() {
    let (mut world, hosts, hook) = crew(1, 5, 0.0);
    hosts[2..].iter().for_each(|host| world.power_off(*host));
    world.run(secs(5));
    world.post_alert(hosts[0], hook, "three are down").unwrap();
    world.power_off(hosts[0]);
    world.must_have_alerts();
    assert_eq!(world.post_alert(hosts[1], hook, "four are down"), Err(AlertError::Unsafe));
}

#[test]
fn a_peer_that_lacks_the_message_is_asked_again_until_it_has_it() {
    let (mut world, hosts, hook) = crew(1, 5, 0.0);
    hosts[2..].iter().for_each(|host| world.power_off(*host));
    world.run(secs(5));
    world.mutate(Mutation::Swallow("Lines"));
    let request = world.send_alert(hosts[0], hook, "three are down").unwrap();
    world.run(ms(100));
    assert!(world.sent(&["Alert"]) > 1);
    world.mend();
    world.await_alert(request).unwrap();
}

#[test]
fn a_confirmation_by_one_diskless_voter_is_not_enough_while_another_member_is_there() {
    let (mut world, hosts, hook) = crew(1, 1, 0.0);
    let newcomer = world.add_host();
    world.start(&Start::joining(newcomer, &hosts));
    world.run_until(secs(1), ms(1), |world| world.group(newcomer).unwrap().is_member()).unwrap();
    world.post_alert(hosts[0], hook, "down").unwrap();
    world.power_off(hosts[0]);
    world.must_have_alerts();
}

#[test]
fn a_group_of_one_takes_alerts_even_without_a_disk() {
    let (mut world, hosts, hook) = crew(1, 1, 0.0);
    assert!(world.post_alert(hosts[0], hook, "down").is_ok());
}

#[test]
fn a_lone_survivor_answers_once_its_disk_has_the_alert() {
    must_catch("surviving alert", Mutation::UnsyncedAlerts, |mutation| {
        let (mut world, hosts, hook) = crew(1, 3, 1.0);
        world.fail_quietly();
        if let Some(mutation) = mutation {
            world.mutate(mutation);
        }
        world.rules(Rule::split(&hosts[..1], &hosts[1..], for_(secs(10))));
        world.run(secs(5));
        world.hang_disk(hosts[0], secs(1));
        world.post_alert(hosts[0], hook, "two are down").unwrap();
        world.restart_after_power_cut(hosts[0], Identity::Kept, secs(6));
        world.must_have_alerts();
    });
}

#[test]
fn an_alert_survives_a_power_cut_of_both_members_that_lack_a_quorum() {
    let (mut world, hosts, hook) = crew(1, 5, 1.0);
    world.rules(Rule::split(&hosts[..2], &hosts[2..], for_(secs(10))));
    world.run(secs(5));
    hosts[..2].iter().for_each(|host| world.hang_disk(*host, ms(100)));
    world.post_alert(hosts[0], hook, "three are down").unwrap();
    hosts[..2].iter().for_each(|host| world.restart_after_power_cut(*host, Identity::Kept, secs(6)));
    world.must_have_alerts();
}

/// Sends alerts into faults, and cuts a poster's power before or just after the answer. Returns how many were accepted.
fn play(seed: u64) -> usize {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, hosts, hook) = crew(seed, dice.random_range(2..=5), pick(&[0.0, 0.5, 1.0, 1.0], &mut dice));
    world.fail_quietly();
    let mut accepted = 0;
    for round in 0..3 {
        for _ in 0..dice.random_range(0..4) {
            disturb(&mut world, &hosts, &mut dice);
            world.run(ms(pick(&[0, 20, 900, 3000], &mut dice)));
        }
        // A sender posts the same body to several members.
        let body = format!("alert {round}");
        world.send_alert(pick(&hosts, &mut dice), hook, &body);
        world.run(ms(dice.random_range(0..3)));
        let receiver = pick(&hosts, &mut dice);
        if let Some(request) = world.send_alert(receiver, hook, &body) {
            if dice.random_bool(0.7) {
                accepted += usize::from(world.await_alert(request).is_ok());
            } else {
                world.run(ms(dice.random_range(0..10)));
            }
            let poster = world.poster_of(request).unwrap_or(receiver);
            world.restart_after_power_cut(poster, Identity::Kept, secs(4));
            world.run(secs(3));
        }
        world.peace();
        world.run(secs(2));
        world.must_settle();
        world.must_have_alerts();
        world.serve_pages();
        world.run(ms(100));
    }
    accepted
}

/// Inflicts a fault that kills nobody.
pub(crate) fn disturb(world: &mut World, hosts: &[HostId], dice: &mut SmallRng) {
    let victim = pick(hosts, dice);
    let other = pick(hosts, dice);
    let time = ms(dice.random_range(100..15_000));
    match dice.random_range(0..6) {
        0 => world.pause(victim),
        1 => world.hang_disk(victim, time),
        2 => world.break_link(victim, other),
        3 => world.rules(Rule::cut(victim, other, for_(time))),
        4 => world.rules(Rule::around(victim, for_(time), &Verdict::Drop)),
        _ => {
            let (left, right) = hosts.split_at(dice.random_range(1..hosts.len()));
            world.rules(Rule::split(left, right, for_(time)));
        }
    }
}

pub(crate) fn pick<T: Copy>(choices: &[T], dice: &mut SmallRng) -> T {
    *choices.choose(dice).expect("there is a choice")
}

/// Starts a group with a hook. The hosts come in the order in which they are asked to post.
fn crew(seed: u64, size: usize, share_with_disks: f64) -> (World, Vec<HostId>, Token) {
    let mut world = World::new(seed);
    world.give_disks(share_with_disks);
    let mut hosts = world.group_of(size);
    hosts.sort_by_key(|host| world.group(*host).map(|group| group.me().id));
    world.serve_pages();
    let hook = world.create_hook(hosts[0], "prom");
    world.run(secs(4 * size as u64));
    (world, hosts, hook)
}
