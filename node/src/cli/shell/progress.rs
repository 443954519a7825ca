//! A line on stderr that shows how far a long command is, if a person watches.

use std::io::{self, IsTerminal as _, Write as _};

pub(super) fn is_watched() -> bool {
    io::stderr().is_terminal()
}

/// Replaces the line. An empty text clears it.
pub(super) fn show(text: &str) {
    if is_watched() {
        let _ = write!(io::stderr(), "\r\x1b[K{text}");
    }
}
