//! How long voters that start again wait for one that is away. It might be about to refuse them as removed.

use std::time::{Duration, Instant};

use mesh_tests::Process;
use mesh_tests::places::eventually;
use rustix::process::Signal;

use crate::trio::Trio;

#[test]
fn nobody_waits_for_a_voter_whose_host_refuses_the_connection() {
    let trio = Trio::new();
    trio.found(&[]).iter().rev().for_each(stop);
    let _members = [0, 1].map(|at| trio.start(at, &["--timeout", "10m"]));
    until_one_has_a_fence(&trio);
}

#[test]
fn a_silent_voter_gets_the_whole_timeout_to_answer() {
    let trio = Trio::new();
    let [alice, bob, carol] = trio.found(&[]);
    assert!(carol.stop());
    [bob, alice].iter().for_each(stop);
    let started = Instant::now();
    let _members = [0, 1].map(|at| trio.start(at, &["--timeout", "6s"]));
    until_one_has_a_fence(&trio);
    assert!(started.elapsed() >= Duration::from_secs(6), "{:?}", started.elapsed());
}

fn until_one_has_a_fence(trio: &Trio) {
    eventually("one of them leads a quorum", || (0..2).any(|at| trio.status(at)["fence"].is_string()));
}

fn stop(member: &Process) {
    assert!(member.signal(Signal::TERM));
    assert_eq!(member.exit_code(), 0);
}
