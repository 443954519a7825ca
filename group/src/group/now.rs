//! [`Now`], the present moment, which the driver passes in with each input.
//!
//! The group reads no clock itself, so that a test or the simulator can decide the time, and the same inputs always
//! lead to the same outputs. It needs two clocks. If Ana sets her laptop's clock back by an hour, no timeout may take
//! an hour longer, but the time on her next message should be the one that she sees.

use std::time::Instant;

use crate::timestamp::Timestamp;

/// A moment on two clocks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Now {
    /// The monotonic clock, which never goes back. Timeouts and leases are measured on it.
    pub instant: Instant,
    /// The wall clock, which may jump. It gives the times that are shown to people, stored, or sent to other hosts.
    pub wall: Timestamp,
}
