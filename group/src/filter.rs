//! A choice among messages by their text, for layers that give the text a meaning.
//!
//! This crate knows nothing of chat rooms: to it, a room's label is just the start of a message's text. So when Ana
//! asks for the history of one room, the chat above passes in a function that recognises the label. The wrapper gives
//! that function the `Clone`, `Eq` and `Debug` that a closure lacks as a trait object.

use std::fmt;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

/// Picks some messages, such as those of a room. A filter equals only its own clones.
#[derive(Clone)]
pub struct TextFilter(Arc<dyn Fn(&str) -> bool + Send + Sync + RefUnwindSafe>);

impl TextFilter {
    /// Creates a filter from a function of a message's text.
    pub fn new(accepts: impl Fn(&str) -> bool + Send + Sync + RefUnwindSafe + 'static) -> Self {
        Self(Arc::new(accepts))
    }

    /// Returns true if it picks a message with this text.
    pub fn accepts(&self, text: &str) -> bool {
        self.0(text)
    }
}

impl PartialEq for TextFilter {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for TextFilter {}

impl fmt::Debug for TextFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TextFilter")
    }
}
