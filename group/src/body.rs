//! The bodies of the log's records: chat messages, entries of the application, proposals and votes.
//!
//! The crate `history` orders records without reading them, and this module gives their bytes a meaning. An encoded
//! [`Body`] begins with the number of its variant in four bytes, so a chat message can be told from a vote without
//! decoding either. Bodies stay on disks across upgrades, so [`Body::read`] also understands the earlier form, which
//! had the author inside the body.

use bytes::Bytes;
use history::{Author, Index, LogRecord, MessageId};
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::event;
use crate::name::Name;
use crate::timestamp::Timestamp;

/// An entry of the chat's history, as its author put it there.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Body {
    /// A chat message for everyone. Each member shows it at once.
    Line(Line),
    /// An entry of the application. Each member delivers it once it is confirmed.
    Entry {
        /// The application's number for this kind of entry.
        kind: u16,
        /// The appended bytes.
        bytes: Bytes,
    },
    /// A proposal to all members.
    Open {
        /// The author's name.
        name: Name,
        /// The time of the proposal, by the author's clock.
        sent_at: Timestamp,
        /// The text of the proposal.
        text: String,
    },
    /// A member's vote on a proposal.
    Vote {
        /// The proposal.
        proposal: MessageId,
        /// The voter's name.
        name: Name,
        /// True if the voter consents.
        consent: bool,
    },
}

impl Body {
    /// Reads the body of a record, along with its author. Returns `None` if this version cannot read it. Of an erased
    /// record, it reads what remains.
    pub fn read(record: &LogRecord) -> Option<(PeerId, Self)> {
        let body = history::readable(&record.body);
        if let Some(author) = record.author {
            return Some((PeerId::new(author.id()), overlay::decode(body).ok()?));
        }
        // Earlier versions have the author in the body: first of all, or behind the proposal of a vote.
        let at = if body.starts_with(&[0, 0, 0, 3]) { 28 } else { 4 };
        let (start, rest) = body.split_at_checked(at)?;
        let (author, rest) = rest.split_first_chunk()?;
        let author = Uuid::from_bytes(*author);
        // Nobody had an id of this version then.
        let is_forged = author.get_version_num() == 8;
        (!is_forged).then_some((PeerId::new(author), overlay::decode(&[start, rest].concat()).ok()?))
    }

    /// Returns true if the encoded body is a chat message.
    pub fn is_line(body: &[u8]) -> bool {
        Self::line(body).is_some()
    }

    /// Returns true if the encoded body is a program's own entry.
    pub(crate) fn is_entry(body: &[u8]) -> bool {
        body.starts_with(&[0, 0, 0, 1])
    }

    /// Returns an encoded [`Line`], if the encoded body is one: the number of the variant comes first.
    pub(crate) fn line(body: &[u8]) -> Option<&[u8]> {
        history::readable(body).strip_prefix(&[0; 4])
    }

    /// Returns true if the encoded body is a proposal or a vote.
    pub(crate) fn is_of_proposals(body: &[u8]) -> bool {
        matches!(body, [0, 0, 0, 2 | 3, ..])
    }
}

/// Returns the id of a user of a member's gateway. `number` tells that member's users apart, by 60 of its bits. The id
/// follows from that of the member, so no other member can speak for the user.
pub fn user_id(home: PeerId, number: u64) -> PeerId {
    PeerId::new(Author::user_id(home.uuid(), number))
}

/// A chat message for everyone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Line {
    /// The author's name.
    pub name: Name,
    /// The time of the message, by the author's clock.
    pub sent_at: Timestamp,
    /// The text.
    pub text: String,
}

/// Returns the program's own entry, if it is one.
pub fn own_entry(index: Index, record: &LogRecord) -> Option<event::Entry> {
    // Each command of the keyspace passes here. It is no `Body`, and a decoding that fails formats its error.
    if !Body::is_entry(history::readable(&record.body)) {
        return None;
    }
    match Body::read(record) {
        Some((from, Body::Entry { kind, bytes })) => Some(event::Entry { index, id: record.id, from, kind, bytes }),
        _ => None,
    }
}
