//! How many runs a randomised test plays, and from which seeds.
//!
//! Only `scripts/check soak` takes seeds from the clock. Everything else, CI included, plays the same ones every time.

use std::env;
use std::time::SystemTime;

use crate::harness::is_on;

/// The seed of a test that plays a single run.
const FIXED_SEED: u64 = 1;

/// Returns the seed of a test that plays a single run. Setting `variable` to a number replays that seed.
///
/// # Panics
///
/// If the variable is not a number.
pub fn seed(variable: &str) -> u64 {
    match number(variable) {
        Some(seed) => seed,
        None if is_on("MESH_SOAK") => fresh_seed(),
        None => FIXED_SEED,
    }
}

/// Returns the seeds to play, out of `fixed` ones that are the same each time and `fresh` ones from the clock.
///
/// | run | fixed seeds | fresh seeds |
/// | --- | --- | --- |
/// | `cargo test`, which is not optimised | one in 300, and at least one | none |
/// | `scripts/check simulation` | a tenth | none |
/// | `scripts/check soak` | as in those two | all if optimised, and otherwise one in 300 |
/// | `scripts/check campaigns` | all | none |
///
/// The variables `NAME_SEEDS` and `NAME_FRESH` override these numbers. `NAME_SEED` replays one seed, or with
/// `NAME_SEEDS` that many, starting from it.
///
/// # Panics
///
/// If one of the variables is not a number.
pub fn seeds(name: &str, fixed: u64, fresh: u64) -> Vec<u64> {
    let chosen_count = number(&format!("{name}_SEEDS"));
    if let Some(first) = number(&format!("{name}_SEED")) {
        return (first..first + chosen_count.unwrap_or(1)).collect();
    }
    let is_optimised = is_on("MESH_CAMPAIGN") || is_on("MESH_SIMULATION");
    let default_fixed = if is_optimised { rounds(fixed) } else { fixed.div_ceil(300) };
    let soak_fresh = if is_optimised { fresh } else { fresh.div_ceil(300) };
    let default_fresh = if is_on("MESH_SOAK") { soak_fresh } else { 0 };
    let fixed = chosen_count.unwrap_or(default_fixed);
    let fresh = number(&format!("{name}_FRESH")).unwrap_or(default_fresh);

    let first_fresh = fresh_seed();
    if fresh > 0 {
        println!("fresh seeds, to replay: {name}_SEED={first_fresh} {name}_SEEDS={fresh}");
    }
    (0..fixed).chain(first_fresh..first_fresh + fresh).collect()
}

/// Returns how many rounds a test plays: all of them under `scripts/check campaigns`, and otherwise a tenth.
pub fn rounds(all: u64) -> u64 {
    if is_on("MESH_CAMPAIGN") { all } else { all.div_ceil(10) }
}

/// Returns a seed that no earlier run had: the milliseconds since 1970.
fn fresh_seed() -> u64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or_default()
}

fn number(variable: &str) -> Option<u64> {
    let text = env::var(variable).ok()?;
    match text.parse() {
        Ok(number) => Some(number),
        Err(_) => panic!("{variable} must be a number, not `{text}`"),
    }
}
