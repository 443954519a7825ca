//! The entries of the log, and their bytes for the running hash.
//!
//! Most entries are records, such as chat messages. The set of voters is an entry too, so that all members agree on the
//! index from which it is in force.
//!
//! The log is a hash chain, by which members check that they have decided the same entries. Members of different
//! releases must get the same hash, so the bytes that go into it are written out here, field by field.

use std::fmt::Debug;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::limits::ENTRY_OVERHEAD;
use crate::batch::BorrowedRecord;
pub use crate::hash::RunningHash;
use crate::hash::feed_record;
use crate::{HistoryId, LogRecord, Session};

/// An identifier of a peer: small, ordered, and convertible to a number that is the same on every machine.
pub trait Peer: Copy + Ord + Debug + Into<u128> {}

impl<P: Copy + Ord + Debug + Into<u128>> Peer for P {}

/// One entry of the log.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Entry<P> {
    /// A record of the chat.
    Record(LogRecord),
    /// The voters that confirm the entries after this one.
    Config(Config<P>),
    /// A note of the leader for the application (a member joined, a proposal expired). If the leader dies, the note may
    /// appear twice or never, and the application has to bear that.
    Note {
        /// The kind of note, defined by the application.
        tag: u16,
        /// The content, which the log does not interpret.
        body: Bytes,
    },
    /// A mark that the records of a session below `next` count as applied. No reachable member had them when the leader
    /// wrote this. A history that the group gave up had confirmed them, and no memory or disk kept them.
    Skip {
        /// The session of the records.
        session: Session,
        /// The number of the record to apply next.
        next: u64,
    },
}

/// A configuration: the voters whose acknowledgements confirm the entries after it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Config<P> {
    /// The voters in ascending order: at least one, at most [`MAX_VOTERS`](crate::MAX_VOTERS).
    pub voters: Vec<P>,
    /// The voter whose half outvotes the other half. It had the highest rank when the leader made this configuration.
    pub tie_breaker: P,
    /// For a takeover, the index where it left the history before.
    pub fork: Option<Fork<P>>,
}

/// The index where a takeover left the history before it. The voters of its configuration decide that entry themselves,
/// along with everything before it. They may, because a person declared the earlier voters dead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Fork<P> {
    /// The history that the takeover begins.
    pub history_id: HistoryId<P>,
    /// The last index in common with the history before.
    pub index: u64,
    /// The running hash at that index.
    pub hash: RunningHash,
}

impl RunningHash {
    /// Returns the digest after one more entry.
    #[must_use]
    pub fn then<P: Peer>(&self, entry: &Entry<P>) -> Self {
        match entry {
            Entry::Record(record) => self.then_record(&BorrowedRecord::from(record), &mut Vec::new()),
            _ => self.then_bytes(&mut Vec::new(), |bytes| entry.feed(bytes)),
        }
    }
}

impl<P> Entry<P> {
    /// Returns roughly how many bytes the entry takes in memory or in a message, for use in bounds.
    pub fn weight(&self) -> usize {
        ENTRY_OVERHEAD
            + match self {
                Self::Record(record) => size_of_val(&record.heads[..]) + record.body.len(),
                Self::Config(config) => config.voters.len() * size_of::<P>(),
                Self::Note { body, .. } => body.len(),
                Self::Skip { .. } => 0,
            }
    }

    pub(crate) fn config(&self) -> Option<&Config<P>> {
        match self {
            Self::Config(config) => Some(config),
            _ => None,
        }
    }
}

impl<P: Peer> Entry<P> {
    /// Returns the history that begins with this entry at `index`, if any. The first configuration of a log founds a
    /// history, and a fork begins that of a takeover.
    pub(crate) fn begins(&self, index: u64) -> Option<HistoryId<P>> {
        let config = self.config()?;
        match config.fork {
            Some(fork) => Some(fork.history_id),
            None => (index == 1).then(|| HistoryId::founded(config.tie_breaker)),
        }
    }

    /// Returns true if an honest log could have this entry at `index`.
    pub(crate) fn is_sound(&self, index: u64) -> bool {
        match self.config() {
            Some(config) => config.is_sound() && (index > 1 || config.fork.is_none()),
            None => index > 1,
        }
    }

    /// Adds the stable bytes of the entry to `out`: a kind, then each field in order. Numbers are big-endian, and a
    /// length precedes each field of variable size.
    fn feed(&self, out: &mut Vec<u8>) {
        match self {
            Self::Record(record) => feed_record(&BorrowedRecord::from(record), out),
            Self::Config(config) => {
                out.push(1);
                out.extend_from_slice(&(config.voters.len() as u64).to_be_bytes());
                config.voters.iter().for_each(|voter| out.extend_from_slice(&peer_bytes(*voter)));
                out.extend_from_slice(&peer_bytes(config.tie_breaker));
                out.push(config.fork.is_some().into());
                if let Some(fork) = config.fork {
                    out.extend_from_slice(&fork.history_id.number.to_be_bytes());
                    out.extend_from_slice(&peer_bytes(fork.history_id.by.0));
                    out.extend_from_slice(&fork.index.to_be_bytes());
                    out.extend_from_slice(fork.hash.bytes());
                }
            }
            Self::Note { tag, body } => {
                out.push(2);
                out.extend_from_slice(&tag.to_be_bytes());
                out.extend_from_slice(&(body.len() as u64).to_be_bytes());
                out.extend_from_slice(body);
            }
            Self::Skip { session, next } => {
                out.push(3);
                out.extend_from_slice(session.uuid().as_bytes());
                out.extend_from_slice(&next.to_be_bytes());
            }
        }
    }
}

fn peer_bytes<P: Into<u128>>(peer: P) -> [u8; 16] {
    peer.into().to_be_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_hashed_are_these_for_ever() {
        let mut bytes = Vec::new();
        let config = Config { voters: vec![1_u8, 2], tie_breaker: 2, fork: None };
        Entry::Config(config).feed(&mut bytes);
        let number = |last: u8| [[0; 15].as_slice(), &[last]].concat();
        assert_eq!(bytes, [vec![1], vec![0, 0, 0, 0, 0, 0, 0, 2], number(1), number(2), number(2), vec![0]].concat());
    }

    #[test]
    fn the_order_of_entries_changes_the_hash() {
        let note = |tag| Entry::<u8>::Note { tag, body: Bytes::new() };
        let start = RunningHash::default();
        assert_ne!(start.then(&note(1)).then(&note(2)), start.then(&note(2)).then(&note(1)));
    }
}
