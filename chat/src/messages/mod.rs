//! What happens to public messages after they are sent: rooms and topics, edits, retractions and erasure.

pub(crate) mod edits;
pub(crate) mod erasure;
pub(crate) mod handle;
pub(crate) mod mentioned;
pub(crate) mod remains;
pub(crate) mod retractions;
pub(crate) mod rooms;
pub(crate) mod topic;
