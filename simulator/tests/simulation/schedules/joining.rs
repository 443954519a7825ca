//! Peers that join, come back, or start all at once.

use simulator::sim::{Identity, Rule, Start, Who, World};

use super::{for_, ms, must_end_well, secs, talk};

#[test]
fn iwant_1_rejoiner_elects_itself() {
    let mut world = World::new(1);
    let hosts = world.group_of(3);
    world.crash(hosts[0]);
    world.run(secs(1));
    world.rules(Rule::split(&hosts[..1], &hosts[1..], for_(secs(6))));
    world.start(&Start::joining(hosts[0], &hosts[1..]));
    for _ in 0..50 {
        world.run(ms(100));
        let group = world.group(hosts[0]).expect("it goes on trying");
        assert!(!group.is_member() && !group.believes_to_lead(), "nobody leads before it has reached somebody");
    }
    world.run(secs(4));
    must_end_well(&mut world);
    assert_eq!(world.leader(), Some(hosts[1]));
}

#[test]
fn a_rejoiner_that_reaches_nobody_gives_up() {
    let mut world = World::new(1);
    let hosts = world.group_of(2);
    world.crash(hosts[0]);
    world.rules(Rule::split(&hosts[..1], &hosts[1..], for_(secs(60))));
    world.start(&Start::joining(hosts[0], &hosts[1..]));
    world.run(secs(11));
    assert!(world.group(hosts[0]).is_none());
    must_end_well(&mut world);
}

#[test]
fn jgroups_1032_restart_before_loss_is_noticed() {
    for (seed, identity) in
        (0..testkit::rounds(10)).flat_map(|seed| [Identity::Kept, Identity::Lost].map(|identity| (seed, identity)))
    {
        let mut world = World::new(seed);
        world.give_disks(1.0);
        let hosts = world.group_of(4);
        let before = world.commotion();
        // Nobody hears of the end, and the address answers again before the timeout.
        world.restart_after_power_cut(hosts[2], identity, ms(300));
        talk(&mut world, secs(4));
        must_end_well(&mut world);
        let name = world.group(hosts[2]).expect("it is back").name().to_string();
        assert_eq!((name.as_str(), world.leader()), ("p2", Some(hosts[0])), "seed {seed}, {identity:?}");
        for host in [0, 1, 3].map(|at| hosts[at]) {
            let left = world.commotion()[&host].0 - before[&host].0;
            // While links come and go in the same instant a third peer may see one of them for a moment.
            assert!((1..=2).contains(&left), "seed {seed}, {identity:?}: {host} is told {left} times that it ended");
        }
    }
}

#[test]
fn a_member_that_slept_through_a_restart_and_leads_leaves_everybody_their_name() {
    for seed in 0..testkit::rounds(40) {
        let mut world = World::new(seed);
        let hosts = world.group_of(5);
        world.admit_user_as(hosts[0], "gus");
        talk(&mut world, secs(2));
        // Two still list the former process as a member when the highest rank dies, and one of them is next.
        [1, 4].into_iter().for_each(|at| world.pause(hosts[at]));
        world.run(secs(1 + seed % 8));
        if seed % 2 == 0 {
            world.restart(hosts[3], Identity::Lost, ms(20));
        } else {
            world.restart_after_power_cut(hosts[3], Identity::Lost, ms(20));
        }
        talk(&mut world, secs(1 + seed % 5));
        world.crash(hosts[0]);
        // Its user goes on at another member, under the same name.
        world.run(secs(1));
        world.admit_user_as(hosts[2], "gus");
        world.run(ms(seed % 7 * 200));
        [1, 4].into_iter().for_each(|at| world.resume(hosts[at]));
        must_end_well(&mut world);
        let name = world.group(hosts[3]).expect("it is back").name().to_string();
        let users: Vec<_> = world.users().into_iter().map(|user| world.user_name(user)).collect();
        assert_eq!((name.as_str(), users), ("p3", vec![Some("gus".into())]), "seed {seed}");
    }
}

#[test]
fn leader_dies_while_members_join() {
    for seed in 0..testkit::rounds(20) {
        let mut world = World::new(seed);
        let hosts = world.group_of(3);
        let joiners: Vec<_> = (0..6).map(|_| world.add_host()).collect();
        for (at, host) in joiners.iter().enumerate() {
            world.start(&Start::joining(*host, &hosts[at % 3..]));
            world.run(ms(2));
        }
        world.crash(hosts[0]);
        world.run(secs(2));
        must_end_well(&mut world);
        assert_eq!(world.leader(), Some(hosts[1]));
        assert_eq!(world.running().len(), 8, "seed {seed}: all joiners are admitted");
    }
}

#[test]
fn everyone_restarts_pointing_at_everyone() {
    for seed in 0..testkit::rounds(20) {
        let mut world = World::new(seed);
        let hosts = world.group_of(7);
        hosts.iter().for_each(|host| world.crash(*host));
        for host in &hosts {
            let mut via = hosts.clone();
            via.retain(|other| other != host);
            world.start(&Start::joining(*host, &via));
            world.run(ms(7));
        }
        world.run(secs(1));
        assert!(
            hosts.iter().all(|host| world.leader_of(*host).is_none()),
            "a group that exists has time to show itself"
        );
        must_end_well(&mut world);
        assert_eq!(world.running().len(), 7);
        assert!(world.elapsed() < secs(20));
    }
}

#[test]
fn two_groups_that_a_newcomer_reaches_become_one() {
    for seed in 0..testkit::rounds(10) {
        let mut world = World::new(seed);
        let ours = world.group_of(3);
        let theirs = [0; 3].map(|_| world.add_host());
        for (at, host) in theirs.iter().enumerate() {
            // Each name is in use in the other group.
            let start = Start::joining(*host, &theirs[..at.min(1)]);
            world.start(&Start { name: Some(format!("p{at}")), ..start });
            world.run(ms(200));
        }
        let bridge = world.add_host();
        world.start(&Start::joining(bridge, &[ours[1], theirs[1]]));
        talk(&mut world, secs(4));
        must_end_well(&mut world);
        assert_eq!(world.running().len(), 7);
        assert!(world.coverage().renames > 0);
    }
}

#[test]
fn a_crowd_behind_a_bridge_joins_through_it() {
    let mut world = World::new(1);
    let hosts = world.group_of(2);
    let crowd: Vec<_> = (0..6).map(|_| world.add_host()).collect();
    world.rule(Rule::new(Who::One(hosts[0]), Who::Of(crowd.clone()), for_(secs(20)), simulator::sim::Verdict::Drop));
    for host in &crowd {
        world.start(&Start::joining(*host, &hosts));
    }
    talk(&mut world, secs(10));
    assert_eq!(world.leader(), Some(hosts[0]));
    assert!(crowd.iter().all(|host| world.group(*host).is_some_and(|group| group.is_member())));
    must_end_well(&mut world);
}
