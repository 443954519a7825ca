//! What the return of a fixed voter costs the job.

use std::time::Duration;

use simulator::sim::{Rule, World};

use crate::services::{RECOVERY, SECOND, STEP, loud_world, recover};

#[test]
fn a_worker_that_was_cut_off_leaves_the_job_where_it_has_gone() {
    for seed in 0..4 {
        let (mut world, voters) = loud_world(seed, 3);
        recover(&mut world, &voters);
        world.run(SECOND * 5);
        let first = world.worker().expect("the job runs");
        let others: Vec<_> = voters.iter().copied().filter(|host| *host != first).collect();
        world.rules(Rule::split(&[first], &others, Duration::ZERO..RECOVERY));
        let has_moved = |world: &World| world.worker().is_some_and(|worker| worker != first);
        world.run_until(RECOVERY, STEP, has_moved).expect("another member takes the job");
        // It returns before the group has forgotten that it was the oldest member.
        world.heal();
        world.must_work_undisturbed(SECOND * 40);
    }
}
