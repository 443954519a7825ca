//! Limits the rate at which one client of the gateway or the page may send (pure).
//!
//! What a client says goes to every member, so one that floods would load the whole group. Each therefore has a token
//! bucket of bytes. A client that pastes 100 KiB is served at once. One that keeps sending is read only as fast as its
//! bucket refills, so it is slowed down and loses nothing.

use std::time::Instant;

use secure::TokenBucket;

/// The bytes per second that a client may send in the long run: far more than anybody types, and little for a peer.
const BYTES_A_SECOND: u32 = 256 * 1024;

/// The bytes that a client may send at once after a silence.
const AT_ONCE: u32 = 256 * 1024;

/// The least cost of a frame, in bytes: even the smallest one causes work.
const FRAME_COST: usize = 64;

/// The used part of a client's allowance. The gateway does not read a client that has used too much.
#[derive(Clone, Copy, Debug)]
pub struct Budget(TokenBucket);

impl Budget {
    /// Creates a full budget.
    pub fn new(now: Instant) -> Self {
        Self(TokenBucket::new(BYTES_A_SECOND, AT_ONCE, now))
    }

    /// Charges the client for a frame from it, or for an answer to it, of that length.
    pub fn spend(&mut self, bytes: usize, now: Instant) {
        self.0.spend(bytes.max(FRAME_COST), now);
    }

    /// Returns the time from which on the gateway reads the client again.
    pub fn next_read(&self, now: Instant) -> Instant {
        self.0.ready_at(now)
    }
}

#[cfg(test)]
#[path = "budget_tests.rs"]
mod tests;
