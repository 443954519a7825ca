//! One peer of each group is a member that sends any message with any content.
//!
//! `HOSTILE_SEEDS`, `HOSTILE_FRESH` and `HOSTILE_SEED` choose the seeds, as `SIM_SEEDS` and its like do for random
//! schedules.

use std::time::Duration;

use simulator::sim::{Act, Identity, Whom, World};

/// The number of seeds that are the same in each run, and the number of fresh ones, which nobody has played before.
const SEEDS: u64 = 60;
const FRESH: u64 = 20;

/// The number of steps for which a member is hostile.
const HOSTILITIES: u32 = 100;

#[test]
fn a_member_that_sends_anything_makes_no_other_panic_grow_beyond_its_bounds_or_leave() {
    let mut ignored = 0;
    for seed in testkit::seeds("HOSTILE", SEEDS, FRESH) {
        println!("to replay: HOSTILE_SEED={seed}");
        ignored += play(seed);
    }
    assert!(ignored > 0, "nothing that the hostile members invented came as far as a pool");
}

/// Plays one group. Returns the number of lines and ranges that no honest pool sends.
fn play(seed: u64) -> u64 {
    let mut world = World::new(seed);
    world.give_disks([0.0, 0.5, 1.0][seed as usize % 3]);
    let hosts = world.group_of(3 + seed as usize % 4);
    let hostile = hosts[seed as usize % hosts.len()];
    hosts.iter().for_each(|host| world.admit_user(*host, 5));
    world.run(Duration::from_millis(500));
    world.make_hostile(hostile);
    for step in 0..HOSTILITIES {
        let whom = Whom::Any(step as usize * 7);
        let act = match (u64::from(step) + seed) % 12 {
            0 => Act::Propose(whom),
            1 => Act::Vote(whom, step as usize),
            2 => Act::Calc(whom),
            3 => Act::SayAs(step as usize, 20),
            4 => Act::MsgAs(step as usize, 3),
            5 => Act::Rename(whom, step as usize),
            6 if step % 5 == 0 => Act::Restart(Whom::At(hostile), Identity::Kept, Duration::from_millis(100)),
            _ => Act::Say(whom, 20),
        };
        world.perform(&act);
        world.run(Duration::from_millis(100));
    }
    let left: Vec<_> = hosts.iter().filter(|host| !world.running().contains(host) && **host != hostile).collect();
    assert!(left.is_empty(), "{left:?} ended");
    let honest = hosts.iter().filter(|host| **host != hostile);
    honest.filter_map(|host| world.group(*host)).map(|group| group.history().pool().counts().malformed).sum()
}
