//! Randomness that can be had again.

use rand::SeedableRng as _;
use rand::rngs::SmallRng;

/// The number from which a random test run follows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Seed(u64);

impl Seed {
    /// Returns the seed that [`testkit::seed`] chooses. Setting the variable replays a run.
    ///
    /// # Panics
    ///
    /// If the variable is no number.
    pub fn from_env(variable: &str) -> Self {
        Self(testkit::seed(variable))
    }

    /// The number to print, and to set the variable to.
    pub fn number(self) -> u64 {
        self.0
    }

    /// A generator that always draws the same.
    pub fn generator(self) -> SmallRng {
        SmallRng::seed_from_u64(self.0)
    }
}
