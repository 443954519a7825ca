//! A deterministic simulator of whole groups ([`sim`]) and the rules it checks after every step ([`invariants`]).
//!
//! It depends on the pure crates alone, so an optimised build for long campaigns needs no runtime or database.

pub mod invariants;
pub mod sim;
mod workload;
