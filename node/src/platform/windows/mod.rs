//! Windows, which has neither the control socket nor jobs.

pub(crate) mod files;
#[cfg(feature = "cli")]
pub(crate) mod job;
#[cfg(feature = "cli")]
pub(crate) mod process;
#[cfg(feature = "cli")]
pub(crate) mod socket;
#[cfg(feature = "cli")]
pub(crate) mod terminal;
