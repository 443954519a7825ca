//! A deterministic simulator of whole groups ([`sim`]) and the rules it checks after every step ([`invariants`]).
//!
//! It depends on the pure crates alone, so an optimised build for long campaigns needs no runtime or database.
//!
//! # Where to read
//!
//! - **A run:** begin with `sim`, which has an example and a table of its parts. `sim::world` routes events between
//!   them, and `sim::driver` runs one process.
//! - **What the processes run on:** `sim::scheduler` has the clock and the random numbers, `sim::network` the
//!   connections, and `sim::disks` what outlives a process. `workload` describes what a host has installed, and how
//!   well that works.
//! - **What happens to them:** `sim::plan` has the schedules of faults, and draws random ones. `sim::client` gives the
//!   commands of people and programs, and `sim::mutations` injects bugs.
//! - **What must hold:** `invariants` has one rule a file, and a table of them. `sim::observer` feeds them, keeps the
//!   trace and reports a failure.
//! - **The scenarios** are in this crate's folder `tests/simulation`. The program `bin/sim_scale.rs` measures large
//!   groups.

pub mod invariants;
pub mod sim;
mod workload;
