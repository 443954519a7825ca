//! The names of the first release, 687c3bb, so that programs written against it keep compiling.

use crate::{Pool, Say};

/// The former name of `MAX_APPLIED_SESSIONS`.
#[deprecated(note = "use `MAX_APPLIED_SESSIONS`")]
pub const APPLIED_SESSIONS: usize = crate::MAX_APPLIED_SESSIONS;

/// The former name of `MAX_MESSAGE_BYTES`.
#[deprecated(note = "use `MAX_MESSAGE_BYTES`")]
pub const MESSAGE_BYTES: usize = crate::MAX_MESSAGE_BYTES;

/// The former name of `MAX_MESSAGE_ENTRIES`.
#[deprecated(note = "use `MAX_MESSAGE_ENTRIES`")]
pub const MESSAGE_ENTRIES: usize = crate::MAX_MESSAGE_ENTRIES;

/// The former name of `MAX_STATE_BYTES`.
#[deprecated(note = "use `MAX_STATE_BYTES`")]
pub const STATE_BYTES: usize = crate::MAX_STATE_BYTES;

/// The former name of `MAX_VOTERS`.
#[deprecated(note = "use `MAX_VOTERS`")]
pub const VOTERS_MAX: usize = crate::MAX_VOTERS;

/// The former name of `MAX_BODY_BYTES`.
#[deprecated(note = "use `MAX_BODY_BYTES`")]
pub const MAX_BODY: usize = crate::MAX_BODY_BYTES;

/// The iterator of [`Pool::lines`], once boxed.
#[deprecated(note = "use `impl Iterator<Item = Say>`")]
pub type Lines<'a> = Box<dyn Iterator<Item = Say> + 'a>;

impl<P: Copy + Ord + std::fmt::Debug> Pool<P> {
    /// Returns true if the backlog has room for another line.
    #[deprecated(note = "use `History::room`")]
    pub fn has_room(&self) -> bool {
        let (lines, bytes) = self.room();
        lines > 0 && bytes > 0
    }
}
