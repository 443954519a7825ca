//! The clocks of this machine, and a timer.
//!
//! The group's state machine reads no clock, so its driver brings the time and waits for its deadlines. `clock` gives
//! it a time that counts sleep, so that a leader whose laptop was closed for an hour notices that. `timer` lets an
//! event loop keep one timer across its waits, because a new one for each would cost system calls.

pub(crate) mod clock;
pub(crate) mod timer;
