//! A sample of the simulations, which is quick even without optimisation. `scripts/check simulation` runs them all.

#[path = "simulation/basics.rs"]
mod basics;
#[path = "simulation/healing.rs"]
mod healing;
#[path = "simulation/hostile.rs"]
mod hostile;
#[path = "simulation/mutations.rs"]
mod mutations;
#[path = "simulation/random.rs"]
mod random;
#[path = "simulation/services.rs"]
#[allow(dead_code, reason = "some of its helpers serve only simulations that are not in the sample")]
mod services;
