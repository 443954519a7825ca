//! Competing histories.

pub(super) mod preference;
pub(super) mod switch;
