//! How routine traffic slows down as a mesh grows.
//!
//! Whatever each member sends to all others costs the mesh the square of its size. At a fixed rate, that saturates a
//! large mesh, and the delays then cause retries. So a member either addresses only [`FANOUT`] peers at a time, or
//! addresses all and [`stretch`]es the interval. Either way, its rate of messages does not depend on the mesh's size.

use std::time::Duration;

/// The number of peers to which a member sends routine messages at their full rate. A mesh with more is *large*.
pub const FANOUT: usize = 12;

/// Scales a time that suits up to [`FANOUT`] peers in proportion to their actual number.
pub fn stretch(time: Duration, peers: usize) -> Duration {
    time.saturating_mul(u32::try_from(peers.max(FANOUT)).unwrap_or(u32::MAX)) / FANOUT as u32
}
