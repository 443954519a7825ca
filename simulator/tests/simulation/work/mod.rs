//! Work runs on a healthy member or everybody is told why not, rollouts keep the quorum, and keys run once.
//!
//! Each promise is also broken on purpose, by a mutation that brings back the behaviour of version 0.1.1.

mod announcements;
mod broken;
mod candidates;
mod cron;
mod culprits;
mod heavy;
mod keys;
mod last_resort;
mod readiness;
mod rollouts;
mod site;
mod slow;

use simulator::sim::Mutation;

use crate::services::{last_line, story};

/// Returns one in `share` of the usual seeds, since these plans take minutes of simulated time.
fn seeds(share: usize) -> Vec<u64> {
    testkit::seeds("SIM", 300, 100).into_iter().step_by(share).collect()
}

/// Asserts that one of the first seeds breaks `rule` with a mutation.
fn some_seed_trips(rule: &str, mutation: &Mutation, play: fn(u64, Option<Mutation>)) {
    let failures = (0..40).filter_map(|seed| story(|| play(seed, Some(mutation.clone()))).err());
    let mut seen = Vec::new();
    let is_found = failures.map(|story| last_line(&story).to_owned()).any(|line| {
        seen.push(line.clone());
        line.contains(rule)
    });
    assert!(is_found, "no seed breaks {rule}: {seen:#?}");
}
