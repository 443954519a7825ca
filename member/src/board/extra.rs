//! The parts of a row that version 0.1.4 does not know.
//!
//! That version must be able to read the stored rows after a rollback, so their bytes stay as they are. The newer parts
//! go into a record of their own. Version 0.1.4 may change the row without it, so each part names its message.

use chat::alerting::Gist;
use group::Timestamp;
use history::MessageId;
use serde::{Deserialize, Serialize};

use super::row::Row;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Extra {
    /// The row's latest message when this was stored.
    latest: MessageId,
    gist: Option<Gist>,
    /// The messages that say when their outage began.
    starts: Vec<(MessageId, Timestamp)>,
}

impl Extra {
    /// Returns the newer parts of a row, if it has any.
    pub(super) fn of(row: &Row) -> Option<Self> {
        let starts: Vec<_> = row.posts.iter().filter_map(|post| Some((post.stamp.id, post.started_at?))).collect();
        if starts.is_empty() && row.description.gist.is_none() {
            return None;
        }
        Some(Self { latest: row.latest().stamp.id, gist: row.description.gist.clone(), starts })
    }

    /// Puts back the parts that still apply to a row.
    pub(super) fn restore(self, row: &mut Row) {
        if row.latest().stamp.id == self.latest {
            row.description.gist = self.gist;
        }
        for (message, started_at) in self.starts {
            row.note_start(message, Some(started_at));
        }
    }
}
