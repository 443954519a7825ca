//! The clocks of this machine, and a timer.

pub(crate) mod clock;
pub(crate) mod timer;
