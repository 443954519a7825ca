//! The leader's lease, as the log records it and as messages renew it.
//!
//! A leader that is cut off does not know that it has been replaced. So it may work only while it holds a lease, which
//! a majority of the voters keeps renewing, and its successor waits until that lease must have run out.
//!
//! Members may be configured with different lengths, so the successor has to learn how long to wait. Suppose that host
//! a leads with a lease of 5 s, and that its job may take 2 s to stop. It first appends a *note*, a log entry that only
//! the members read, which says "7 s, held by a". If a dies, its successor b finds that note and waits. If a hands over
//! in good order, it stops its job and appends a *release*, a note of length zero, so that b need not wait.
//!
//! This file defines the note (`Outstanding`), what a member knows of the last one (`Record`), and the heartbeat that
//! renews the lease (`Renewal`). `leasing` makes the decisions and explains why they are safe, `rounds` counts the
//! voters' answers, and `ledger` is their view of the log.

mod leasing;
mod ledger;
#[cfg(test)]
mod model;
mod rounds;
#[cfg(test)]
mod tests;

use std::time::{Duration, Instant};

use history::{Ballot, Entry, Index, Piece};
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub(crate) use self::leasing::{Action, Leasing, Wish};

/// The tag that marks a note in the log as an [`Outstanding`].
pub(crate) const NOTE: u16 = 3;

/// The longest lease in a group below [level](crate::service::Level) 2. A leader that knows nothing about earlier
/// leases has to assume this length, so the limit also bounds its wait.
pub(crate) const MAX_LEASE: Duration = Duration::from_secs(5);

/// The longest lease from level 2 on. It needs that level because version 0.1.1 would not wait for so long a lease.
pub(crate) const MAX_LONG_LEASE: Duration = Duration::from_secs(60);

/// The lease that the founder of a group without fixed voters is assumed to hold while the log has no note. It equals
/// the default timeout, so such a founder normally needs no note.
pub(crate) const FOUNDERS_LEASE: Duration = Duration::from_secs(1);

/// The assurance that no other member of this history holds a lease at the moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lease {
    /// The Paxos ballot under which the holder leads. It serves as the fencing token, because each later holder has a
    /// greater one.
    pub ballot: Ballot<PeerId>,
    /// The time at which the lease ends unless it is renewed. A leader that hands over gives it up earlier.
    pub until: Instant,
}

/// The content of a note: the leases that may still be running. Each note replaces the one before.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Outstanding {
    /// The length of the longest lease, plus the time that its holder may take to stop. It is zero in a release.
    pub(crate) length: Duration,
    /// The only holder of these leases, who need not wait for itself. `None` if there may be several.
    pub(crate) holder: Option<PeerId>,
}

impl Outstanding {
    /// A release that says only that nobody is entitled to work. The successor still pauses for a short margin.
    pub(crate) const PLAIN_RELEASE: Self = Self { length: Duration::ZERO, holder: None };

    /// A release that also says that all work is known to have stopped, so that the successor's can begin at once. It
    /// is marked by an id that no member has, because version 0.1.1 then reads it as a plain release.
    pub(crate) const CLEAN_RELEASE: Self = Self { length: Duration::ZERO, holder: Some(PeerId::new(Uuid::nil())) };
}

/// What the decided (committed) entries of the log say about leases.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) enum Record {
    /// There is no note. Without fixed voters, that implies the [`FOUNDERS_LEASE`].
    #[default]
    Never,
    /// This is the last note.
    Noted(Outstanding),
    /// The entries up to this index are unknown, and no note follows them. That happens after a restart from a
    /// snapshot, because only the snapshots of a group with fixed voters have room for the last note.
    UnknownThrough(u64),
}

impl Record {
    /// Takes the next decided entries, which begin at `index`.
    pub(crate) fn decide(&mut self, index: Index, piece: &Piece<PeerId>) {
        // The log begins anew, so the notes of the previous one do not apply.
        if index.number() == 1 {
            *self = Self::Never;
        }
        if let Piece::Other(entry) = piece
            && let Entry::Note { tag: NOTE, body } = &**entry
        {
            // An unreadable note may stand for any lease. Skipping it could leave an earlier release in force.
            *self = overlay::decode(body).map_or(Self::UnknownThrough(index.number()), Self::Noted);
        }
    }
}

/// A numbered heartbeat, by which the leader asks the voters to renew its lease.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Renewal {
    pub(crate) ballot: Ballot<PeerId>,
    /// The heartbeat's number, which the voter repeats in its answer.
    pub(crate) round: u64,
    /// The length of the leader's decided log, and the last note in it. A voter that has only a snapshot of that log
    /// would otherwise have to assume the longest lease if it became the leader.
    pub(crate) noted: Option<(u64, Outstanding)>,
}
