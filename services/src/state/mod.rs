//! The decisions about a replicated state machine: what it applies, when it saves, and how it recovers from a snapshot.
//!
//! The application's machine may block, so the driver runs it elsewhere and gives it one [`Task`] at a time.

mod offers;
mod replica;
mod requests;
mod watchdog;

pub use self::offers::Request;
pub use self::replica::Replica;
pub use self::requests::QUORUM_TIMEOUT;
pub use self::requests::Requests;
pub use crate::output::task::{Image, Outcome, Snapshot, Task};
