//! A record, as it travels between pools and stands in the log.
//!
//! A record is one thing that an author says, such as a chat message. Members pass it on and show it before the
//! replicated log has ordered it, so it carries a stamp that says what came before it. If Ben answers Ana, the stamp of
//! his record names hers, and a member that gets his first can wait for hers.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{Author, Index, MessageId};

/// A record with its author's stamp.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LogRecord {
    /// The record's id.
    pub id: MessageId,
    /// The author's Lamport time. It is above that of every record that the author had when it said this one. So it is
    /// also above `id.number`.
    pub lamport: u64,
    /// The last confirmed index that the author had seen.
    pub after: Option<Index>,
    /// The records that this one directly follows: the last records shown to the author that no other shown record
    /// followed. At most [`MAX_HEADS`](crate::MAX_HEADS). The author's own previous record always counts, and is left
    /// out.
    pub heads: Vec<MessageId>,
    /// The content, opaque here, of at most [`MAX_BODY_BYTES`](crate::MAX_BODY_BYTES) bytes.
    pub body: Bytes,
    /// The author. `None` for a record of an earlier version of the protocol, whose body names the author.
    pub author: Option<Author>,
}

impl LogRecord {
    /// Returns true if the record stands in a session of its author.
    pub fn is_authentic(&self) -> bool {
        Author::may_speak_in(self.author, self.id.session)
    }
}
