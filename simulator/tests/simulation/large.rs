//! A large group: a crowd that joins at once, and its leader killed.

use std::time::Duration;

use simulator::sim::{Messages, Rule, Scale, Start, World};

/// The default number of members. `SIM_LARGE` sets another.
const MEMBERS: usize = 100;

#[test]
#[ignore = "long: run by `scripts/check campaigns`"]
fn a_crowd_joins_at_once_and_agrees_on_the_next_leader_within_a_second() {
    let members = std::env::var("SIM_LARGE").map_or(MEMBERS, |count| count.parse().expect("SIM_LARGE is a number"));
    let scale = Scale::run(members, 1);
    println!("{scale}");
    assert!(scale.agree < Duration::from_secs(1), "{:?} to agree on the next leader", scale.agree);
    assert_eq!(scale.agree_messages.elections, members as u64 - 2);
    let Messages { elections, heartbeats, links, rest } = scale.agree_messages;
    assert!(elections + heartbeats + links + rest <= 20 * members as u64, "{scale}");
}

/// Sixteen members have enough links to report lost ones to a collector.
#[test]
fn a_large_group_bypasses_broken_links_and_still_notices_a_death() {
    for seed in testkit::seeds("SIM", 100, 50) {
        let mut world = World::new(seed);
        let hosts = world.group_of(16);
        let epoch = |world: &World| world.group(hosts[1]).expect("it runs").epoch();
        let first_epoch = epoch(&world);

        // The leader loses two links. Any of the three ends may be the collector, whose id is random.
        for other in [hosts[1], hosts[2 + seed as usize % 14]] {
            world.rules(Rule::cut(hosts[0], other, Duration::ZERO..Duration::from_secs(3600)));
        }
        world.run(Duration::from_secs(10));
        assert_eq!((world.leader(), epoch(&world)), (Some(hosts[0]), first_epoch), "seed {seed}");

        world.crash(hosts[0]);
        let has_new_leader = |world: &World| hosts[1..].iter().all(|host| world.leader_of(*host) == Some(hosts[1]));
        let took = world.run_until(Duration::from_millis(500), Duration::from_millis(5), has_new_leader);
        assert!(took.is_some(), "seed {seed}: the death was noticed only by a timeout");
        world.must_settle();
    }
}

#[test]
fn a_crowd_is_admitted_with_a_few_changes_of_the_roster() {
    let mut world = World::new(1);
    let founder = world.group_of(14)[0];
    world.forget_counts();
    for _ in 0..16 {
        let host = world.add_host();
        world.start(&Start::joining(host, &[founder]));
        world.run(Duration::from_millis(20));
    }
    world.must_settle();
    assert_eq!(world.group(founder).expect("it runs").members().len(), 30);
    let changes = world.sent(&["Change"]);
    assert!((13..60).contains(&changes), "{changes} changes were sent");
}
