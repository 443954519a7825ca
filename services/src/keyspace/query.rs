//! What a client can read.
//!
//! A client of the replicated keyspace may ask for all keys under `config/`, for example, and block until they change.
//! `may_change_with` saves such a read from being run again after each write to an unrelated key.

use std::sync::Arc;

use crate::keyspace::command::{Command, Operation, SessionId};
use crate::keyspace::keys::Item;
use crate::keyspace::sessions::{Lock, Session};

/// A read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Query {
    /// One key.
    Key(String),
    /// All keys with a prefix.
    Tree(String),
    /// One session that can hold keys.
    Session(SessionId),
    /// All such sessions.
    Sessions,
    /// The named locks.
    Locks,
}

/// The result of a read. Only the list that it asked for is filled.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Found {
    /// See [`Keyspace::index_of`](crate::keyspace::Keyspace::index_of).
    pub index: u64,
    /// The keys, in order.
    pub items: Vec<Arc<Item>>,
    /// The sessions.
    pub sessions: Vec<Arc<Session>>,
    /// The locks, in the order of their names.
    pub locks: Vec<Lock>,
}

impl Query {
    /// Returns false if a command certainly leaves the result as it is.
    pub fn may_change_with(&self, command: &Command) -> bool {
        match (self, command) {
            (Self::Key(wanted), Command::Write { operation: Operation::Put { key, .. }, .. }) => key == wanted,
            (Self::Tree(prefix), Command::Write { operation: Operation::Put { key, .. }, .. }) => {
                key.starts_with(prefix)
            }
            (Self::Key(_) | Self::Tree(_), Command::Lock { .. } | Command::Unlock(_) | Command::Date(..)) => false,
            _ => true,
        }
    }
}
