//! The process itself: its name, signals, panics and exit codes.
//!
//! `program` knows the name by which it was called, and `signals` turns Ctrl-C and the like into a stream. `exit` gives
//! each failure a line on stderr and an exit code, and `panics` makes a panic on any thread end the whole process.

pub(crate) mod exit;
pub(crate) mod panics;
pub(crate) mod program;
pub(crate) mod signals;
