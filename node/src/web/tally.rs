//! Sums of what is in use, such as open questions or unread bytes.
//!
//! The web server limits what browsers may have in progress at once. Each request or stream holds a `Share` of the sum,
//! which is given back on drop. So the sum stays right however the task ends, even if the browser disconnects halfway.

use std::cell::Cell;
use std::rc::Rc;

/// A sum. Clones are the same sum.
#[derive(Clone, Debug, Default)]
pub(super) struct Tally(Rc<Cell<usize>>);

/// A part of a sum, until it is dropped.
#[derive(Debug)]
pub(super) struct Share(Tally, usize);

impl Tally {
    pub(super) fn sum(&self) -> usize {
        self.0.get()
    }

    /// Adds a part.
    pub(super) fn add(&self, part: usize) -> Share {
        self.0.set(self.0.get() + part);
        Share(self.clone(), part)
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let Self(Tally(sum), part) = self;
        sum.set(sum.get() - *part);
    }
}
