//! Steady load, as data.

use std::time::Duration;

use crate::sim::ids::HostId;

/// Chat messages at a fixed rate. Those that the host cannot send when they are due are left out.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// The author.
    pub host: HostId,
    /// The padding of each message.
    pub bytes: usize,
    /// The time between two messages.
    pub every: Duration,
}
