//! A large group: a crowd that joins at once, and its leader killed.

use std::time::Duration;

use simulator::sim::{Scale, Start, World};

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
