//! The leader's lease as the log records it, and the messages that renew it.

mod leasing;
mod ledger;
#[cfg(test)]
mod model;
mod rounds;

use std::time::{Duration, Instant};

use history::{Ballot, Entry, Index, Piece};
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub(crate) use self::leasing::{Action, Leasing, Wish};

/// The tag of a note that holds an [`Outstanding`].
pub(crate) const NOTE: u16 = 3;

/// The longest lease below level 2. A leader that knows nothing about earlier leases waits this long.
pub(crate) const MAX_LEASE: Duration = Duration::from_secs(5);

/// The same from level 2 on.
pub(crate) const MAX_LONG_LEASE: Duration = Duration::from_secs(60);

/// The lease that the first entry of a history stands for. So a founder with the default timeout needs no note.
pub(crate) const FOUNDERS_LEASE: Duration = Duration::from_secs(1);

/// The assurance that no other member of this history holds a lease at the moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Lease {
    /// The fencing token.
    pub ballot: Ballot<PeerId>,
    /// The time at which it ends unless it is renewed. A leader that hands over gives it up earlier.
    pub until: Instant,
}

/// The leases that may still be running. Each note replaces the one before, and a release has no length.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Outstanding {
    /// The length of the longest, with the time that its holder may take to stop.
    pub(crate) length: Duration,
    /// Their only holder, who need not wait for itself. `None` if there may be several.
    pub(crate) holder: Option<PeerId>,
}

impl Outstanding {
    /// A release which also says that every guard was dropped. No member has this id, so 0.1.1 reads a plain release.
    pub(crate) const CLEAN_RELEASE: Self = Self { length: Duration::ZERO, holder: Some(PeerId::new(Uuid::nil())) };
}

/// What the decided entries say about leases.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) enum Record {
    /// There is no note, which leaves the [`FOUNDERS_LEASE`].
    #[default]
    Never,
    Noted(Outstanding),
    /// The entries up to this index are unknown, and no note follows them. Only with fixed voters do snapshots
    /// have room for leases.
    UnknownThrough(u64),
}

impl Record {
    pub(crate) fn decide(&mut self, index: Index, piece: &Piece<PeerId>) {
        if index.number() == 1 {
            *self = Self::Never;
        }
        if let Piece::Other(entry) = piece
            && let Entry::Note { tag: NOTE, body } = &**entry
        {
            *self = overlay::decode(body).map_or(Self::UnknownThrough(index.number()), Self::Noted);
        }
    }
}

/// A numbered heartbeat of the leader.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Renewal {
    pub(crate) ballot: Ballot<PeerId>,
    pub(crate) round: u64,
    /// The length of the decided log and its last note, for voters that have only a snapshot of it.
    pub(crate) noted: Option<(u64, Outstanding)>,
}
