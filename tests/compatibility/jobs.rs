//! Three fixed voters with a job are upgraded one at a time, and downgraded again.

use mesh_tests::program;
use rustix::process::Signal;

use crate::release::Release;
use crate::trio::Trio;

#[test]
fn a_job_survives_a_roll_that_begins_with_its_leader() {
    roll([0, 1, 2], Signal::TERM);
}

#[test]
fn a_job_survives_a_roll_of_killed_members_that_begins_with_its_successor() {
    roll([1, 0, 2], Signal::KILL);
}

fn roll(order: [usize; 3], stop: Signal) {
    let release = Release::latest();
    let released = release.node();
    let mut trio = Trio::found([&released; 3]);
    for version in [program::node(), &released] {
        order.into_iter().for_each(|at| trio.restart(at, version, stop));
    }
    assert!(trio.starts().len() >= 5, "the job moves to bob and back in each direction");
}
