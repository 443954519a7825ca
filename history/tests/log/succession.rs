//! Voters whose ids changed while they were down.

use std::time::Duration;

use history::LogConfig;

use crate::sim::Sim;

const SECOND: Duration = Duration::from_secs(1);

/// A group of voters. For each id there is another one, which is higher by `size`.
fn settled(size: u8) -> Sim {
    let mut sim = Sim::new(7, 2 * size, LogConfig::default());
    (size..2 * size).for_each(|id| sim.crash(id));
    sim.say(1, 5);
    sim.pass(15 * SECOND);
    assert_eq!(voters(&sim, 0), Vec::from_iter(0..size));
    sim
}

fn voters(sim: &Sim, id: u8) -> Vec<u8> {
    let config = sim.log(id).and_then(|log| log.config());
    config.map_or(Vec::new(), |(_, config)| config.voters.clone())
}

/// All go down, and come back under other ids.
fn rename_all(sim: &mut Sim) {
    let size = sim.size() / 2;
    (0..size).for_each(|id| sim.crash(id));
    (0..size).for_each(|id| sim.rename(id, id + size));
}

fn goes_on(sim: &mut Sim) {
    sim.say(1, 5);
    sim.pass(5 * SECOND);
    sim.assert_converged("under new ids");
    assert_eq!((sim.check.broken.take(), sim.check.seen.taken_back), (None, 0));
}

#[test]
fn the_only_voter_goes_on_alone() {
    let mut sim = settled(1);
    rename_all(&mut sim);
    goes_on(&mut sim);
    assert_eq!(voters(&sim, 1), [1]);
}

#[test]
fn of_two_the_tie_breaker_goes_on_and_the_other_votes_again() {
    let mut sim = settled(2);
    rename_all(&mut sim);
    goes_on(&mut sim);
    assert_eq!(voters(&sim, 2), [2, 3]);
}

#[test]
fn three_go_on_after_one_takeover_and_no_confirmed_record_moves() {
    let mut sim = settled(3);
    let before = sim.log(0).map(|log| log.decided());
    rename_all(&mut sim);
    sim.say(1, 5);
    sim.pass(15 * SECOND);
    assert_eq!(sim.log(3).map(|log| log.decided()), before, "none of them can speak for the others");
    let now = sim.now;
    assert_eq!(sim.log_mut(3).map(|log| log.takeover(&[0, 1, 2], now)), Some(Ok(())));
    goes_on(&mut sim);
    assert_eq!(voters(&sim, 3), [3, 4, 5]);
}

#[test]
fn three_that_change_one_after_the_other_need_no_takeover() {
    let mut sim = settled(3);
    // Members of the two versions do not link.
    sim.cut(&[0, 0, 0, 1, 1, 1]);
    for id in [2, 1, 0] {
        sim.rename(id, id + 3);
        sim.pass(15 * SECOND);
    }
    goes_on(&mut sim);
    assert_eq!(voters(&sim, 3), [3, 4, 5]);
}
