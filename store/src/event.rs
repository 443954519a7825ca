//! Tells the application what has become of its writes.
//!
//! The application never waits for the disk. It hands in a batch of changes with a ticket number, and goes on. A voter
//! may acknowledge the entries of batch 7 only after `Written { ticket: 7 }`, or a later ticket. If the disk is full,
//! it gets `WriteFailed` instead, and then `Recovered` and `Written` once somebody has made room.

/// An event of the store.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// All batches up to this ticket are written, and those with promises are on disk.
    Written {
        /// The last ticket.
        ticket: u64,
    },
    /// A write or a checkpoint failed, and the store repeats it until it succeeds. Nothing is lost. Until
    /// [`Event::Recovered`], the store can confirm no more promises. The event comes again if the reason changes.
    WriteFailed {
        /// The failure and its remedy, on one line.
        reason: String,
    },
    /// The failed write has succeeded.
    Recovered,
    /// The content on disk differs from what was written, and this peer may promise nothing more. The next start finds
    /// the damage, moves the store aside and creates a new peer.
    Damaged {
        /// The damage, on one line.
        what: String,
    },
}
