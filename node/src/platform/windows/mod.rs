//! Windows, which has neither the control socket nor jobs.

pub(crate) mod files;
pub(crate) mod job;
pub(crate) mod process;
pub(crate) mod socket;
pub(crate) mod terminal;
