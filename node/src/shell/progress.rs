//! A line on stderr that shows how far a long command is, if a person watches.
//!
//! `folkmoot send` or `folkmoot backup` can take minutes. The line is redrawn in place and cleared at the end. It is
//! left out if stderr is no terminal, so that a script's log stays clean.

use std::io::{self, IsTerminal as _, Write as _};
use std::time::{Duration, Instant};

use chat::file::size;

/// The time between two changes of the line. A command that takes less shows none.
const INTERVAL: Duration = Duration::from_millis(200);

pub(super) fn is_watched() -> bool {
    io::stderr().is_terminal()
}

/// The line, which is cleared when this is dropped.
pub(super) struct Meter {
    next: Instant,
    is_visible: bool,
}

impl Meter {
    pub(super) fn new() -> Self {
        Self { next: Instant::now() + INTERVAL, is_visible: false }
    }

    pub(super) fn show(&mut self, text: &str) {
        if self.next <= Instant::now() && is_watched() {
            self.next = Instant::now() + INTERVAL;
            self.is_visible = true;
            let _ = write!(io::stderr(), "\r\x1b[K{text}");
        }
    }

    pub(super) fn show_bytes(&mut self, what: &str, done: u64, total: u64) {
        self.show(&format!("{} of {} {what}", size(done), size(total)));
    }

    pub(super) fn show_entries(&mut self, done: u64, total: u64) {
        self.show(&format!("{done} of {total} entries copied"));
    }
}

impl Drop for Meter {
    fn drop(&mut self) {
        if self.is_visible {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
    }
}
