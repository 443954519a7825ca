//! Keeps the tests that load the machine apart from those whose members run in this process.
//!
//! Those members share two threads. Beside dozens of busy processes they would get too little time to keep a lease.

use std::sync::{Condvar, Mutex};

/// The kind of the running tests, and their number.
static RUNNING: Mutex<(Kind, usize)> = Mutex::new((Kind::Heavy, 0));
static ENDED: Condvar = Condvar::new();

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Heavy,
    InProcess,
}

/// The right to run beside other tests of the same kind.
pub(crate) struct Turn;

impl Kind {
    #[must_use]
    pub(crate) fn wait(self) -> Turn {
        let is_other = |(kind, count): &mut (Self, usize)| *count > 0 && *kind != self;
        let mut running = ENDED.wait_while(RUNNING.lock().unwrap(), is_other).unwrap();
        *running = (self, running.1 + 1);
        Turn
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        RUNNING.lock().unwrap().1 -= 1;
        ENDED.notify_all();
    }
}

/// Runs a test that embeds members in a process of its own, since the members of a process share an event loop.
pub(crate) fn on_own_event_loop(test: impl FnOnce()) {
    let _turn = Kind::InProcess.wait();
    testkit::isolated(test);
}
