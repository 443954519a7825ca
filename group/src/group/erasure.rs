//! The methods of [`Group`] that erase retracted text in memory.
//!
//! The group does not know what is retracted, because retractions belong to the layers above it. They hand it an
//! [`Eraser`], and must do so only at level 4, since version 0.1.6 would take a tombstone for a changed entry. They
//! also erase what the disk has.

use std::sync::Arc;

use history::Eraser;

use crate::group::{Group, Now};

impl Group {
    /// Erases the `news` among the entries in memory. From now on, the group erases `all` that is retracted in the
    /// entries that it gets, before it stores, shows or sends them.
    pub fn erase(&mut self, news: &dyn Eraser, all: Arc<dyn Eraser>, now: Now) {
        self.step(now, |engine| engine.cx.timeline.erase(news, all, now.instant));
    }
}
