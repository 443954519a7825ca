//! Keys that run once, through wrong clocks, quiet months, lost quorums and an upgrade.

use std::time::Duration;

use group::service::Level;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, Identity, Rule, Verdict, World};

use super::seeds;
use crate::services::{SECOND, STEP, loud_world, play_all, recover, world};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
const YEAR_MS: i64 = 365 * DAY.as_millis() as i64;

/// Lets every host claim each of a batch of keys, as cron would.
fn claim_everywhere(world: &mut World, hosts: &[HostId], batch: u32, keys: u32) {
    for host in hosts {
        for key in 0..keys {
            world.claim(*host, &format!("{batch}-{key}"));
            world.run(STEP / 5);
        }
    }
}

/// Fails unless a key that nobody has claimed yet wins, whichever host claims it.
fn must_win(world: &mut World, host: HostId, key: &str) {
    // No earlier claim is still waiting after this.
    world.run(SECOND * 6);
    let won = world.invariants().claims.won;
    world.claim(host, key);
    if world.run_until(SECOND, STEP, |world| world.invariants().claims.won > won).is_none() {
        world.fail("a new key does not win");
    }
}

fn play(seed: u64) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, hosts) = world(seed, [3, 3, 5][dice.random_range(0..3)]);
    recover(&mut world, &hosts);
    for batch in 0..dice.random_range(3..7) {
        let [wrong, victim] = [(); 2].map(|()| hosts[dice.random_range(0..hosts.len())]);
        world.pass_quietly(DAY * [0, 0, 1, 20, 92][dice.random_range(0..5)]);
        world.set_clock(wrong, YEAR_MS * [0, 1, -1, -60][dice.random_range(0..4)]);
        let during = STEP * dice.random_range(0..10)..STEP * dice.random_range(10..160);
        match dice.random_range(0..6) {
            0 => world.power_off(victim),
            1 => world.rules(Rule::around(victim, during, &Verdict::Drop)),
            2 => hosts.iter().for_each(|host| world.rules(Rule::around(*host, during.clone(), &Verdict::Drop))),
            _ => {}
        }
        let keys = [2, 2, 35][dice.random_range(0..3)];
        claim_everywhere(&mut world, &hosts, batch, keys);
        world.run(STEP * dice.random_range(0..140));
        claim_everywhere(&mut world, &hosts, dice.random_range(0..=batch), 2);
        recover(&mut world, &hosts);
        must_win(&mut world, victim, &format!("new in {batch}"));
        world.set_clock(wrong, 0);
    }
}

#[test]
fn no_pause_and_no_single_wrong_clock_repeats_a_key_or_locks_a_right_clock_out() {
    play_all(&seeds(40), play);
}

#[test]
fn a_claim_that_is_confirmed_after_it_has_timed_out_loses_to_a_live_one() {
    for delay in 0..30 {
        let (mut world, hosts) = loud_world(1, 3);
        recover(&mut world, &hosts);
        let leader = world.leader().unwrap();
        let others: Vec<_> = hosts.iter().copied().filter(|host| *host != leader).collect();
        // The disks stall, so both claims get their time and enter the log, and neither is confirmed.
        others.iter().for_each(|host| world.hang_disk(*host, SECOND * 5 + STEP * delay));
        world.claim(leader, "backup");
        world.run(SECOND * 3);
        world.claim(others[0], "backup");
        world.run(SECOND * 6);
        assert_eq!(
            (world.invariants().claims.won, world.invariants().claims.taken > 0 && delay > 1),
            (1, false),
            "{delay}"
        );
    }
}

#[test]
fn a_claimant_that_vanishes_before_its_verdict_is_not_reported_as_the_runner() {
    let (mut world, hosts) = loud_world(1, 3);
    recover(&mut world, &hosts);
    world.run(SECOND);
    let leader = world.leader().unwrap();
    let others: Vec<_> = hosts.iter().copied().filter(|host| *host != leader).collect();
    // The claim reaches the other logs, and is confirmed only after its member has died.
    others.iter().for_each(|host| world.hang_disk(*host, STEP * 10));
    world.claim(leader, "backup");
    world.run(STEP * 8);
    world.power_off(leader);
    world.run(SECOND * 15);
    world.claim(others[0], "backup");
    world.run(SECOND * 6);
    assert_eq!((world.invariants().claims.won, world.invariants().claims.taken), (0, 0));
}

#[test]
fn a_group_reaches_level_3_or_4_by_itself_even_if_its_founders_restart_meanwhile() {
    for restart_after in 0..40 {
        let (mut world, hosts) = loud_world(restart_after.into(), 3);
        hosts.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
        world.run(STEP / 10 * restart_after);
        hosts.iter().for_each(|host| world.crash(*host));
        recover(&mut world, &hosts);
        world.run(SECOND);
        // Founders that all die just after they have sealed their initial configuration forget that the group is new.
        let levels: Vec<_> = hosts.iter().map(|host| world.group(*host).unwrap().level()).collect();
        assert!(levels.iter().all(|level| *level == levels[0] && Level::THREE <= *level), "{restart_after}");
    }
}

#[test]
fn a_new_group_is_at_level_4_and_remembers_a_key_for_years() {
    let (mut world, hosts) = loud_world(1, 3);
    recover(&mut world, &hosts);
    must_win(&mut world, hosts[0], "migrate-users");
    assert!(hosts.iter().all(|host| world.group(*host).unwrap().level() == Level::FOUR));
    world.pass_quietly(DAY * 800);
    let taken = world.invariants().claims.taken;
    world.claim(hosts[1], "migrate-users");
    world.run(SECOND * 6);
    assert_eq!(world.invariants().claims.taken, taken + 1);
}
