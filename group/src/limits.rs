//! Limits of the commands that the application gives.
//!
//! They bound what one call can make the members send or keep. A program can broadcast bytes that nobody stores (a
//! cast), append an entry to the replicated log, or send a named request to the leader, and each may be as long as a
//! chat message. A longer one is refused with an error. A proposal is a question on which the members vote.

use crate::text::MAX_TEXT_BYTES;

/// The most bytes in one cast.
pub const MAX_CAST_BYTES: usize = MAX_TEXT_BYTES;

/// The most bytes in one entry of the application.
pub const MAX_ENTRY_BYTES: usize = MAX_TEXT_BYTES;

/// The most bytes in a request of the application, and in its answer.
pub const MAX_REQUEST_BYTES: usize = MAX_TEXT_BYTES;

/// The most bytes in the name of such a request.
pub const MAX_REQUEST_NAME_BYTES: usize = 64;

/// The most such requests that one member serves.
pub const MAX_REQUEST_NAMES: usize = 1_024;

/// The most proposals that are open at once.
pub const MAX_OPEN_PROPOSALS: usize = 16;
