//! A wait that grows with each setback.
//!
//! What keeps failing should be tried less and less often. If a member fails again and again to repair its copy of a
//! shared file, for example, it waits twice as long each time, up to a limit. The election and the crates above it
//! share this formula, each with numbers of its own.

use std::time::Duration;

/// Exponential back-off. Whoever uses it counts the setbacks, and decides when to forget them.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    /// The wait after the first setback.
    pub first: Duration,
    /// The factor for each further one.
    pub factor: u32,
    /// The longest wait.
    pub most: Duration,
}

impl Backoff {
    /// Returns the wait after a number of setbacks. Without any, there is none.
    pub fn after(self, setbacks: u32) -> Duration {
        if setbacks == 0 {
            return Duration::ZERO;
        }
        let growth = self.factor.saturating_pow(setbacks - 1);
        self.first.saturating_mul(growth).min(self.most)
    }
}
