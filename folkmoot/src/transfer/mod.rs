//! Moves large content between members, beside the log and off the member's event loop.
//!
//! `exchange` sends requests and matches their answers, `download` paces the requests for chunks, and `files` stores
//! and serves the files that people share. The snapshots of a state machine use the first two as well.

pub(crate) mod download;
pub(crate) mod exchange;
pub(crate) mod files;
