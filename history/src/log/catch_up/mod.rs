//! Catch-up: brings decided entries to peers that did not vote on them.
//!
//! A `learner` fetches them from any peer's `server`, and compares their `speeds` if it is far behind. It tries all
//! `sources` before it settles for a snapshot.

pub(super) mod learner;
pub(super) mod server;
mod sources;
mod speeds;
pub(super) mod state;
