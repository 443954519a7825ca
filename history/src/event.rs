//! The events of a history, from its pool and its log.
//!
//! A record, such as Ana's chat message, usually reaches the application twice. The pool, which spreads records without
//! a quorum, reports it as `Said` on arrival, so that it can be shown at once. The replicated log reports it as
//! `Decided` when the voters have agreed on its index. This enum joins both sources into one stream.

use crate::log::{LogEvent, Piece};
use crate::pool::Event;
use crate::{Batch, Index, MessageId};

/// An event for the application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistoryEvent<P> {
    /// An event of the pool: records to show, or records that this peer missed.
    Said(Event),
    /// Entries have their indexes in the log now: see [`LogEvent::Decided`].
    Decided {
        /// The index of the first entry.
        index: Index,
        /// The entries.
        piece: Piece<P>,
        /// True if the entries count.
        applies: bool,
        /// The records that arrived with their indexes, if there are any. No [`Said`](Self::Said) event brought them
        /// before, so the application has to show them now.
        unseen: Option<Batch>,
    },
    /// A record lost its index, because this peer gave up its history for another. The record waits for a new index.
    Unconfirmed {
        /// The record's id.
        id: MessageId,
        /// The index that it had.
        was: Index,
    },
    /// A peer sent a record that is not of its author's session. This peer ignores the record.
    Forged(P),
    /// Any other event of the log.
    Log(LogEvent<P>),
    /// This peer's log is established. The application first puts its notes into the log, then calls
    /// [`History::lead`](crate::History::lead). The leader proposes the waiting records after that. Only with
    /// [`LogConfig::has_state`](crate::LogConfig::has_state).
    Leads,
}
