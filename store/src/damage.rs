//! Decides what follows when a running store finds that its content differs from what was written.
//!
//! Suppose that an export reads an old entry whose checksum is wrong. The export fails in any case. By default, the
//! store is also given up: the application gets [`Event::Damaged`], and a note on disk makes the next start move the
//! files aside.
//!
//! But the member may be the only voter, and would then come back empty. So the application can choose to *tolerate*
//! damage. It is then only remembered, and the application gives up the store when the group can spare it.

use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use async_channel::Sender;
use group::HistoryError;

use super::columns::{self, Unread};
use super::event::Event;

/// The places to which any thread of the store reports damage.
#[derive(Clone, Debug)]
pub(super) struct Damage {
    /// The file that marks the store as unusable by its existence.
    pub(super) note: PathBuf,
    pub(super) events: Sender<Event>,
    pub(super) found: Arc<Findings>,
}

/// What the store's threads and its handle share about damage.
#[derive(Debug, Default)]
pub(super) struct Findings {
    /// The first damage that anybody has found, including the audit.
    pub(super) first: OnceLock<String>,
    /// True if the application decides when to give up a store in which a read has found damage.
    pub(super) is_tolerated: AtomicBool,
}

impl Damage {
    /// Converts the result of a read into an answer. Reports it first if it shows damage.
    pub(super) fn note<T>(&self, read: columns::Result<T>) -> Result<T, HistoryError> {
        if let Err(Unread::Damaged(what)) = &read {
            if self.found.is_tolerated.load(Ordering::Relaxed) {
                self.remember(what);
            } else {
                self.report(what);
            }
        }
        Ok(read?)
    }

    /// Makes the next start give up the store, and tells the application.
    pub(super) fn report(&self, what: &str) {
        self.remember(what);
        leave_note(&self.note, what);
        // This does not wait, because the application may itself be waiting for this answer. The note stays in any
        // case.
        let _ = self.events.try_send(Event::Damaged { what: what.into() });
    }

    /// Records and logs the first damage, and leaves the store in use.
    pub(super) fn remember(&self, what: &str) {
        if self.found.first.set(what.into()).is_ok() {
            tracing::error!(%what, "the data directory is damaged");
        }
    }
}

fn leave_note(note: &std::path::Path, what: &str) {
    if let Err(error) = fs::write(note, what) {
        tracing::error!(%error, note = %note.display(), "cannot write a note about the damage");
    }
}
