//! The facts by which a laptop chooses its extra copies of files.

use group::Timestamp;

/// What a message says about its file.
#[derive(Clone, Copy, Debug)]
pub struct FileDescription {
    /// The size in bytes.
    pub size: u64,
    /// The time of the message, by its author's clock.
    pub sent_at: Timestamp,
}
