//! Linux and macOS.

pub(crate) mod files;
pub(crate) mod job;
pub(crate) mod process;
pub(crate) mod socket;
pub(crate) mod terminal;
