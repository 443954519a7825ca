//! What the users of the keyspace and of named locks are told.
//!
//! A request such as a write to a key has one `Response`. A lock has a series of `LockEvent`s instead: it is granted
//! until some time, extended with each renewal, and then released or lost. The errors tell a request that has changed
//! nothing (`NoQuorum`) from one that may still take effect (`Unknown`). A level is a version of the rules that the
//! whole group follows.

use std::time::{Duration, Instant};

use group::{Ended, Name};
use overlay::wording::{DATA_DIR, LOCKS, UPGRADE};
use thiserror::Error;

use crate::keyspace::{Fence, Found, Refusal, Session};

/// The answer to a [`Request`](crate::locks::Request).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Response {
    /// The write has taken effect (true), or its condition did not hold.
    Written(bool),
    /// The result of a read.
    Found(Found),
    /// A blocking read has seen no change.
    Unchanged,
    /// The session that was renewed, or `None` if it has ended.
    Renewed(Option<Session>),
    /// A lock's holder can no longer renew it.
    Revoked {
        /// The holder's member.
        holder: String,
        /// The longest time until the lock passes on, unless the leader fails meanwhile.
        wait: Duration,
    },
}

/// News of a named lock. The last is `Failed` or `Released`, unless the lock is abandoned.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LockEvent {
    /// The caller holds it with this token, until this time.
    Granted(Fence, Instant),
    /// It holds until a later time. If the caller may have seen it lapse meanwhile, leave it so.
    Extended(Instant),
    /// It has ended, so the work must stop.
    Lost,
    /// The caller does not get it.
    Failed(LockError),
    /// Its release is confirmed (true), or may come later.
    Released(bool),
}

/// The reasons why a lock was not granted, or the keyspace did not answer.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum LockError {
    /// This member has no keyspace.
    #[error("this member runs without {LOCKS}: restart it with that and a {DATA_DIR}, or ask another")]
    Disabled,
    /// The group is at level 1.
    #[error("{LOCKS} needs level 2: run {UPGRADE}")]
    NeedsUpgrade,
    /// These voters keep the group from getting a keyspace.
    #[error(
        "locks begin once all voters are present with {LOCKS}: start or restart {} with it",
        .0.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
    )]
    NotBegun(Vec<Name>),
    /// The lock is held, or the request is beyond a limit.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// Nothing has changed, because no quorum answered in time.
    #[error("no leader with a quorum answered in time: `folkmoot doctor` may say why")]
    NoQuorum,
    /// A write was sent, but not confirmed in time.
    #[error("no quorum confirmed this in time, so it may or may not take effect")]
    Unknown,
    /// Too many requests are open.
    #[error("this member has too many open requests: try again")]
    Busy,
    /// The member has left.
    #[error(transparent)]
    Ended(#[from] Ended),
    /// This member has confirmed other entries than its leader.
    #[error("this member's history has diverged from the leader's: ask another, and run `folkmoot doctor`")]
    Diverged,
    /// A hold cannot be resumed.
    #[error("this handle holds no lock here: it has expired, was released or revoked, or belongs to another member")]
    StaleHandle,
    /// The hold of this handle has not been interrupted.
    #[error("another connection holds the lock with this handle")]
    InUse,
    /// There is no holder to revoke.
    #[error("nobody holds a lock of that name: `folkmoot locks` lists those that are held")]
    NotHeld,
    /// The holder that was to be revoked has a successor.
    #[error("the lock has just changed hands, so nothing was revoked: `folkmoot locks` shows its new holder")]
    ChangedHands,
    /// The group's level has no revocations.
    #[error("`unlock` needs level 3, to which the group is still rising: try again in a moment")]
    NeedsLevel3,
}
