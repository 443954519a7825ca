//! The leader's timers start again after an outage, and holders keep their own deadlines.

use std::time::Duration;

use rand::rngs::SmallRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{Identity, Rule, Verdict};

use super::{create, hold, must, session, trio};
use crate::services::{SECOND, play_all};

#[test]
fn a_session_outlasts_an_outage_if_its_client_does() {
    let seeds: Vec<_> = testkit::seeds("SIM", 300, 100).into_iter().step_by(16).collect();
    play_all(&seeds, |seed| {
        let mut dice = SmallRng::seed_from_u64(seed);
        let (mut world, mut hosts) = trio(seed);
        world.fail_quietly();
        hosts.shuffle(&mut dice);
        let home = hosts[0];
        hold(&mut world, home, "a");
        [1, 2].into_iter().for_each(|number| world.ask_keyspace(home, create(number, SECOND * 10)));
        must(&mut world, "both exist", |world| world.keyspace(home).is_some_and(|it| it.session(session(2)).is_some()));
        let seconds = dice.random_range(22..30);
        match dice.random_range(0..4) {
            0 => hosts[1..].iter().for_each(|host| world.crash(*host)),
            1 => hosts[1..].iter().for_each(|host| world.pause(*host)),
            2 => hosts.iter().for_each(|host| world.pause(*host)),
            _ => {
                let during = Duration::ZERO..SECOND * seconds;
                hosts.iter().for_each(|host| world.rules(Rule::around(*host, during.clone(), &Verdict::Drop)));
            }
        }
        world.must_keep_session(home, session(1), seconds);
        world.peace();
        hosts.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
        world.must_keep_session(home, session(1), 20);
        if world.invariants().locks.losses != 1 {
            world.fail("the holder of a lock has outlasted its own deadline");
        }
        must(&mut world, "the abandoned one ends", |world| {
            world.keyspace(home).is_some_and(|it| it.session(session(2)).is_none())
        });
    });
}
