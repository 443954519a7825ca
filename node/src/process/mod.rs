//! The process itself: its name, signals, panics and exit codes.

pub(crate) mod exit;
pub(crate) mod panics;
pub(crate) mod program;
pub(crate) mod signals;
