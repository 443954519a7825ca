//! A large group: a crowd that joins at once, and its leader killed.

use std::time::Duration;

use simulator::sim::Scale;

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
