//! The settings of a member, and the errors of a start.
//!
//! `config` has the basics: who the member is, where it listens and how it finds its group. `extras` has the further
//! settings, and checks that they fit the basics and the data directory. `error` says why a member did not start, and
//! what to do about it.

pub(crate) mod config;
pub(crate) mod error;
pub(crate) mod extras;
