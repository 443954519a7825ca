//! Placeholders, which stand in for the lines that must not enter another history.
//!
//! A session has no gaps, so leaving a line out would hold up all later ones. A placeholder keeps the line's stamp and
//! replaces its body. Pools store and exchange it like any line, and a leader logs a [skip](crate::Entry::Skip) for it.

use bytes::Bytes;

use crate::{Batch, Say};

/// The body of a placeholder. Earlier releases take it for an unknown kind of line, which has no effect.
const PLACEHOLDER: &[u8] = b"\x7fwithheld";

/// Returns true for the body of a placeholder.
pub fn is_withheld(body: &[u8]) -> bool {
    body == PLACEHOLDER
}

/// Tells by its body whether a line may enter another history. Any other line is a *write*.
#[derive(Clone, Copy, Debug)]
pub struct WriteFilter(pub fn(&[u8]) -> bool);

impl WriteFilter {
    /// Returns true for the body of a write.
    pub(crate) fn is_write(self, body: &[u8]) -> bool {
        !(self.0)(body) && !is_withheld(body)
    }

    /// Returns true if any of the lines is a write.
    pub fn has_writes(self, lines: &Batch) -> bool {
        lines.bodies().any(|body| self.is_write(body))
    }

    /// Returns the lines with a placeholder for each write. They may no longer fit one batch.
    pub fn withhold(self, lines: &Batch) -> Vec<Batch> {
        Batch::gather(lines.lines().map(|say| self.withhold_line(say)))
    }

    /// Returns the line, or its placeholder if it is a write.
    pub fn withhold_line(self, say: Say) -> Say {
        if self.is_write(&say.body) { Say { body: Bytes::from_static(PLACEHOLDER), ..say } } else { say }
    }
}
