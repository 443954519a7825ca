//! The entries of the log, and their outcomes. The order of variants and fields is part of the stored format.
//!
//! The keyspace is the replicated store of keys, sessions and locks behind `--locks`. Every member applies these
//! commands in the order of the log, and reads no clock. So even an expiry is a command: when a lock's holder stops
//! renewing its session, the leader appends a `Timeout`. Some commands need a certain level, which is the version of
//! the rules that the whole group follows.

use std::time::Duration;

use bytes::Bytes;
use history::Ballot;
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use thiserror::Error;
use uuid::Uuid;

use crate::keyspace::limits::{
    MAX_BYTES, MAX_DELAY, MAX_KEY_BYTES, MAX_KEYS, MAX_SESSIONS, MAX_TTL, MAX_VALUE_BYTES, MIN_TTL,
};

/// A leader's ballot, or the fencing token of a named lock.
pub type Fence = Ballot<PeerId>;

/// The id of a session, which its member draws at random.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct SessionId(pub Uuid);

/// An entry of the log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Command {
    /// A client's write.
    Write {
        /// The index that its member had applied.
        seen: u64,
        /// How long its caller has waited, so that other members can let it go first.
        waited_ms: u16,
        /// What it does.
        operation: Operation,
    },
    /// The leader with this fence runs the timers from now on.
    Watch(Fence),
    /// A timer of that leader has run out.
    Timeout(Fence, Timer),
    /// That leader has stopped its timers with this much time left.
    Handover(Fence, Vec<(Timer, Duration)>),
    /// Creates a session that holds the lock of its name, or waits for it.
    Lock {
        /// The new session.
        id: SessionId,
        /// Its terms.
        terms: Terms,
        /// False if a lock that is held is to be refused.
        waits: bool,
    },
    /// Ends such a session, whose work has stopped or never began. One that has stepped aside is left to expire.
    Unlock(SessionId),
    /// Keeps the session of a lock's holder from being renewed, at level 3. Its timers run on unchanged.
    Revoke(SessionId),
    /// Tells when a holder got its lock, in milliseconds since 1970. It decides nothing, so version 0.1.2 may skip it.
    Date(SessionId, u64),
    /// Takes a waiter out of its queue, at level 3. It does nothing if that has become the holder meanwhile.
    Dequeue(SessionId),
    /// Like `Dequeue`, at level 4, but the waiter's place is kept until its session expires. The lock passes over that
    /// place, and the next `Lock` of the same member for the same lock takes it.
    StepAside(SessionId),
}

/// A change that a client asks for.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Operation {
    /// Sets a key.
    Put {
        /// The key.
        key: String,
        /// Its value.
        value: Bytes,
        /// A number that the client keeps with it.
        flags: u64,
        /// What must hold for that.
        condition: Condition,
    },
    /// Deletes a key, perhaps only if it was last modified at this index.
    Delete(String, Option<u64>),
    /// Deletes all keys with a prefix.
    DeleteTree(String),
    /// Creates a session that can hold keys.
    Create(SessionId, SessionSpec),
    /// Ends such a session.
    Destroy(SessionId),
}

/// The condition of a put.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Condition {
    /// None. A holder keeps the key.
    Always,
    /// The key was last modified at this index, or is missing if that is 0.
    Index(u64),
    /// This session can hold the key, and does from now on.
    Acquire(SessionId),
    /// This session holds the key, and gives it up.
    Release(SessionId),
}

/// What every session has.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Terms {
    /// The name of its lock, or any text of its client.
    pub name: String,
    /// The name of the member that created it.
    pub member: String,
    /// Its time to live.
    pub ttl: Duration,
    /// The time after its end for which nobody else gets what it held.
    pub delay: Duration,
}

/// A session that can hold keys. As in Consul, it lasts twice its time to live.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SessionSpec {
    /// Its terms.
    pub terms: Terms,
    /// True if its keys are deleted when it ends, and not just released.
    pub deletes: bool,
}

/// A timer that the leader runs. Each session has one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Timer {
    /// It ends the session, and each renewal starts it again.
    Expire(SessionId),
    /// It lifts the delay of a session that has ended.
    Lift(SessionId),
}

/// The result of a command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// It has taken effect (true), or its condition did not hold.
    Done(bool),
    /// Nothing has changed, because its member had not seen an earlier change. It may be submitted again.
    Stale,
    /// Nothing has changed, for this reason.
    Refused(Refusal),
    /// The author of a [`Command::Watch`] runs the timers.
    Watching {
        /// The fence of the leader that ran them before.
        previous: Option<Fence>,
        /// What that one has handed over.
        remainders: Vec<(Timer, Duration)>,
    },
}

/// The reasons why a command is refused.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum Refusal {
    /// A key or a name is too long.
    #[error("a key or a name has at most {MAX_KEY_BYTES} bytes")]
    LongKey,
    /// A value is too long.
    #[error("a value has at most {MAX_VALUE_BYTES} bytes")]
    LongValue,
    /// The name of a lock is not usable.
    #[error("the name of a lock has 1 to {MAX_KEY_BYTES} bytes, without control characters or spaces around it")]
    Name,
    /// A time to live is out of range.
    #[error("the TTL is from 1s to 24h")]
    Ttl,
    /// A delay is too long.
    #[error("the stopping time or lock delay is at most {}s", MAX_DELAY.as_secs())]
    Delay,
    /// There is no room for a key or its value.
    #[error("the group keeps at most {MAX_KEYS} keys with {} MiB in all: delete some", MAX_BYTES >> 20)]
    KeysFull,
    /// There is no room for a session.
    #[error("the group has {MAX_SESSIONS} sessions, holders and waiters already: try again when some have ended")]
    SessionsFull,
    /// The session has ended, or never existed.
    #[error("invalid session: it has ended, or never existed")]
    InvalidSession,
    /// The member of this name holds the lock.
    #[error("it is held by {0}")]
    Held(String),
    /// A key or a prefix has a doubled slash, and nothing is stored under it. Only level 4 refuses that.
    #[error("this path has a doubled slash: use it with a single one")]
    DoubledSlash,
}

impl Command {
    /// Returns the bytes of the entry.
    ///
    /// # Panics
    ///
    /// If it is far beyond the limits, so [check](Operation::check) it first.
    pub fn encode(&self) -> Vec<u8> {
        overlay::encode(self).expect("a checked command fits a message")
    }

    /// Reads an entry.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        overlay::decode(bytes).ok()
    }
}

impl Operation {
    /// Checks the limits that do not depend on the state.
    ///
    /// # Errors
    ///
    /// One is exceeded.
    pub fn check(&self) -> Result<(), Refusal> {
        match self {
            Self::Put { value, .. } if value.len() > MAX_VALUE_BYTES => Err(Refusal::LongValue),
            Self::Put { key, .. } | Self::Delete(key, _) | Self::DeleteTree(key) if key.len() > MAX_KEY_BYTES => {
                Err(Refusal::LongKey)
            }
            Self::Create(_, spec) => spec.terms.check(),
            _ => Ok(()),
        }
    }
}

impl Terms {
    /// Checks the terms of a named lock. A name with a stray space or line break would silently be another lock.
    ///
    /// # Errors
    ///
    /// The name is not usable, or a time is out of range.
    pub fn check_for_lock(&self) -> Result<(), Refusal> {
        let name = &self.name;
        if !(1..=MAX_KEY_BYTES).contains(&name.len()) || name.contains(char::is_control) || name.trim() != name {
            return Err(Refusal::Name);
        }
        self.check()
    }

    pub(crate) fn check(&self) -> Result<(), Refusal> {
        if self.name.len().max(self.member.len()) > MAX_KEY_BYTES {
            Err(Refusal::LongKey)
        } else if !(MIN_TTL..=MAX_TTL).contains(&self.ttl) {
            Err(Refusal::Ttl)
        } else if self.delay > MAX_DELAY {
            Err(Refusal::Delay)
        } else {
            Ok(())
        }
    }
}
