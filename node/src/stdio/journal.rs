//! The form of lines for systemd's journal, which adds the time itself and reads a priority from a prefix.
//!
//! When the member runs as a service, a warning goes to stderr as `<4>text`, so that `journalctl -p warning` finds it.
//! On a terminal the prefix is left out.

use std::sync::LazyLock;

use crate::platform::process::logs_to_journal;

/// True if stderr is the journal.
pub(crate) static IS_STDERR: LazyLock<bool> = LazyLock::new(logs_to_journal);

/// The priorities of syslog.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Priority {
    Error = 3,
    Warning = 4,
    Notice = 5,
    Info = 6,
    Debug = 7,
}

impl Priority {
    /// Returns a text for stderr, with this priority on each line if that is the journal.
    pub(crate) fn mark(self, text: &str) -> String {
        if !*IS_STDERR {
            return text.into();
        }
        text.lines().map(|line| format!("<{}>{line}", self as u8)).collect::<Vec<_>>().join("\n")
    }
}
