//! Requests between members, and the transfer of files.

pub(crate) mod download;
pub(crate) mod exchange;
pub(crate) mod files;
