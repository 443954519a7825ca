//! Competing histories. Two arise when groups are founded apart, or when a `takeover` forks the log.
//!
//! Members that meet agree on a `preference`. The `policy` says when one may give up its history, and a `switch` finds the
//! index to roll back to. `promises` keeps Paxos safe within each history meanwhile. A history's id is a
//! [`Regime`](crate::Regime).

pub(super) mod policy;
pub(super) mod preference;
pub(super) mod promises;
pub(super) mod switch;
pub(super) mod takeover;
