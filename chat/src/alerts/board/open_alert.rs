//! One alert as front ends get it.
//!
//! An alert has two names. Its *headline* has all its labels, and is what scripts read. Its *short form* is for people,
//! and depends on the other open alerts, because it has only the labels that tell it from them:
//!
//! ```text
//! headline     VolumeFull (claim=orders, instance=db1, job=kubelet, severity=critical)
//! short form   critical VolumeFull (instance=db1): It is almost full. · claim=orders
//! ```

use std::collections::BTreeSet;

use group::{Name, Timestamp};
use history::MessageId;

use super::row::Row;
use super::table::Table;
use crate::alerting::{AlertId, Gist, Neighbours};
use crate::chat::Chat;
use crate::mention::Audience;
use crate::syntax::RoomName;

/// An alert that has not ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OpenAlert {
    /// Its id.
    pub id: AlertId,
    /// The name under which its hook posts.
    pub hook: Name,
    /// The room of its latest message, or `None` for the main room.
    pub room: Option<RoomName>,
    /// One line of plain text.
    pub headline: String,
    /// What it says beyond its headline.
    pub detail: String,
    /// Its meaning, if it has a header. It has only the labels that tell it from the other open alerts.
    pub gist: Option<Gist>,
    /// True if its latest message is retracted. The headline then says only that.
    pub is_retracted: bool,
    /// Its latest message.
    pub message: MessageId,
    /// When it began to fire.
    pub since: Timestamp,
    /// The names that it mentions.
    pub calls: BTreeSet<String>,
    /// Those who have taken it.
    pub taken_by: Vec<Name>,
}

/// Turns rows of the table into [`OpenAlert`] values.
pub(super) struct Describer<'a> {
    chat: &'a Chat,
    /// The names against which mentions are matched.
    audience: &'a Audience,
    /// The alerts on the list of open ones.
    neighbours: Neighbours<'a>,
}

impl OpenAlert {
    /// Returns its name for people. An alert without a header has no labels to leave out, so that is its headline.
    pub fn short_form(&self) -> String {
        match &self.gist {
            Some(gist) => gist.to_string(),
            None => self.headline.clone(),
        }
    }
}

impl<'a> Describer<'a> {
    pub(super) fn new(table: &'a Table, chat: &'a Chat, audience: &'a Audience, now: Timestamp) -> Self {
        let listed = table.iter().filter(|row| row.is_listed(now));
        let neighbours = Neighbours::new(listed.filter_map(|row| row.description.gist.as_ref()));
        Self { chat, audience, neighbours }
    }

    /// Describes a row, without its text if that is retracted.
    pub(super) fn describe(&self, row: &Row) -> OpenAlert {
        // An alert with a state dates from its first firing. For a plain notice, the latest message stands in for that.
        let first = match row.firings().first() {
            Some(first) if row.has_state => first,
            _ => row.latest(),
        };
        let text = row.visible_text(self.chat);
        OpenAlert {
            id: row.identity.id,
            hook: row.hook.clone(),
            room: row.room.clone(),
            headline: text.headline.clone(),
            detail: text.detail.clone(),
            gist: text.gist.as_ref().map(|gist| self.neighbours.tell_apart(gist)),
            is_retracted: !row.has_visible_text(self.chat),
            message: row.latest().stamp.id,
            // The outage may have begun with a message that the row has forgotten.
            since: first.stamp.sent_at.min(first.episode),
            calls: row.description.calls.names(self.audience),
            taken_by: row.takers(self.chat).map(|taker| taker.name.clone()).collect(),
        }
    }
}
