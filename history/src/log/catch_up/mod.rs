//! Catch-up: fetches decided entries.

pub(super) mod learner;
pub(super) mod sources;
