//! A line, as it travels between pools and stands in the log.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{Author, Index, MessageId};

/// A line with its author's stamp.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Say {
    /// The line's id.
    pub id: MessageId,
    /// The author's Lamport time. It is above that of every line that the author had when it said this one. So it is
    /// also above `id.number`.
    pub lamport: u64,
    /// The last confirmed place that the author had seen.
    pub after: Option<Index>,
    /// The lines that this one directly follows: the last lines shown to the author that no other shown line followed.
    /// At most [`MAX_HEADS`](crate::MAX_HEADS). The author's own previous line always counts, and is left out.
    pub heads: Vec<MessageId>,
    /// The content, opaque here, of at most [`MAX_BODY_BYTES`](crate::MAX_BODY_BYTES) bytes.
    pub body: Bytes,
    /// The author. `None` for a line of an earlier version of the protocol, whose body names the author.
    pub author: Option<Author>,
}

impl Say {
    /// Returns true if the line stands in a session of its author.
    pub fn is_authentic(&self) -> bool {
        Author::may_speak_in(self.author, self.id.session)
    }
}
