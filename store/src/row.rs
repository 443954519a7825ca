//! Converts an entry of the log into a row of its table. This module does no I/O.
//!
//! A row has two kinds of readers. Peers need the entry exactly as it was sent, even if a later version wrote it.
//! People want to ask `sqlite3` for something like `SELECT from_name, text FROM entries`. So a row holds the entry's
//! wire encoding, and for a chat message also its author, time and text as plain columns.

use std::sync::Arc;

use bytes::Bytes;
use group::Message;
use group::body::{Body, Line};
use history::{Entry, Index, MessageId};
use overlay::{DecodeError, PeerId};
use serde::Deserialize;

use super::batch::ROW_OVERHEAD;

/// One entry: its encoding for peers, and beside it the columns that people query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Row {
    /// The index of the entry.
    pub(super) index: Index,
    /// The kind of entry, for people who query the table: `line`, `entry` (of the application), `proposal`, `vote`,
    /// `voters`, `note` or `skip`.
    pub(super) kind: String,
    /// The encoded entry.
    pub(super) entry: Bytes,
    /// The chat message, if the entry is one and this version can read it.
    pub(super) line: Option<Message>,
}

impl Row {
    /// Creates the row of an entry. This fails for no entry of an accepted batch.
    pub(super) fn new(index: Index, entry: &Entry<PeerId>) -> Result<Self, DecodeError> {
        let bytes = overlay::encode(entry)?.into();
        let (kind, line) = match entry {
            Entry::Record(record) => match Body::read(record) {
                Some((from_id, Body::Line(line))) => ("line", Some(message(record.id, from_id, line))),
                Some((_, Body::Entry { .. })) => ("entry", None),
                Some((_, Body::Open { .. })) => ("proposal", None),
                Some((_, Body::Vote { .. })) => ("vote", None),
                // A later version wrote it. The store keeps it like any other entry.
                None => ("line", None),
            },
            Entry::Config(_) => ("voters", None),
            Entry::Note { .. } => ("note", None),
            Entry::Skip { .. } => ("skip", None),
        };
        Ok(Self { index, kind: kind.into(), entry: bytes, line })
    }

    /// Decodes the entry.
    pub(super) fn decode(&self) -> Result<Arc<Entry<PeerId>>, DecodeError> {
        decode_said(&self.entry).map(Arc::new)
    }

    /// Returns the approximate size of the row in memory.
    pub(super) fn weight(&self) -> usize {
        let line = self.line.as_ref().map_or(0, |line| line.text.len() + line.from.as_str().len());
        ROW_OVERHEAD + self.entry.len() + line
    }
}

/// Decodes a message, or an entry that may be one. Up to version 3 of the tables, messages end before their optional
/// author. So a second attempt appends a zero byte, which encodes `None`.
pub(super) fn decode_said<T: for<'a> Deserialize<'a>>(bytes: &[u8]) -> Result<T, DecodeError> {
    overlay::decode(bytes).or_else(|error| overlay::decode(&[bytes, &[0]].concat()).map_err(|_| error))
}

fn message(id: MessageId, from_id: PeerId, line: Line) -> Message {
    let Line { name, sent_at, text } = line;
    Message { id, from: name, from_id, text, sent_at, earlier: false }
}

#[cfg(test)]
mod tests {
    use history::{LogRecord, Session};
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_line_that_cannot_be_read_is_kept_without_its_text() {
        let id = MessageId { session: Session::new(Uuid::from_u128(7)), number: 1 };
        let body = Bytes::from_static(b"of a later version");
        let entry = Entry::Record(LogRecord { id, lamport: 2, after: None, heads: vec![id], body, author: None });
        let row = Row::new(Index::FIRST, &entry).unwrap();
        assert_eq!((row.kind.as_str(), &row.line), ("line", &None));
        assert_eq!(*row.decode().unwrap(), entry);
    }
}
