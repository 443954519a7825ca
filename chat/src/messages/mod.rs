//! What happens to public messages after they are sent: rooms and topics, edits, retractions and erasure.
//!
//! - `edits` links the versions of an edited message.
//! - `retractions` is the set of the messages that were taken back.
//! - `erasure` decides which entries of the log lose their text, and `remains` writes what is left of each.
//! - `handle` gives a message a short name that people can type.
//! - `mentioned` keeps an edit from counting as a second mention.
//! - `rooms` has the list of rooms, and `topic` the topic of the chat.
//! - `search` says in which rooms a read looks, and which part of a text a search sees.

pub(crate) mod edits;
pub(crate) mod erasure;
pub(crate) mod handle;
pub(crate) mod mentioned;
pub(crate) mod remains;
pub(crate) mod retractions;
pub(crate) mod rooms;
pub(crate) mod search;
pub(crate) mod topic;
