//! Pools in a network that loses, delays, cuts, pauses and restarts, from a seed.
//!
//! `POOL_SEEDS=5000 cargo test -p folkmoot-history network` runs more; `POOL_SEED=17` runs one again.

mod check;
mod sim;

use std::time::Duration;

use sim::Sim;

const SEEDS: u64 = 200;

#[test]
fn pools_agree_after_any_faults() {
    for seed in testkit::seeds("POOL", SEEDS, 0) {
        let run = std::panic::catch_unwind(|| run(seed));
        assert!(run.is_ok(), "again with POOL_SEED={seed}");
    }
}

fn run(seed: u64) {
    let mut sim = Sim::new(seed);
    for _ in 0..250 {
        sim.fault();
        sim.talk();
        sim.step();
    }
    sim.heal();
    sim.pass(Duration::from_secs(60));
    let records = sim.records_delivered();
    sim.pass(Duration::from_secs(5));
    if !sim.fills_up() {
        sim.assert_converged();
        assert_eq!(sim.records_delivered(), records, "equal pools send only digests");
    }
}
