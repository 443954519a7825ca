//! The earlier of two optional deadlines.

use std::time::Instant;

/// Combines timers. A member does that after every input, and an iterator's `min` takes several times as long.
pub trait Earliest {
    /// Returns the earlier deadline. `None` means never.
    #[must_use]
    fn earliest(self, other: Self) -> Self;
}

impl Earliest for Option<Instant> {
    #[inline]
    fn earliest(self, other: Self) -> Self {
        let Some(other) = other else { return self };
        self.filter(|own| *own < other).or(Some(other))
    }
}
