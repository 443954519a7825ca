//! Classes of messages.
//!
//! All traffic to a neighbour shares one link. If an election's message had to wait behind megabytes of history for a
//! newcomer, it could miss its timeout. So the sender marks it as urgent, and it passes what is queued.

/// The class of a message, which decides what the message overtakes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Class {
    /// Messages that overtake bulk, for elections. Each is at most 16 KiB long, less a header.
    Urgent,
    /// Messages that stay in order, each at most [`MAX_MESSAGE_BYTES`](crate::MAX_MESSAGE_BYTES) long.
    Bulk,
}
