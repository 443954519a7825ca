//! The *level* of a group: the version of the rules by which its members read the log.
//!
//! Every member computes the group's state from the log, so all must use the same rules. Suppose that a new release
//! changes when the key of a job that runs once is forgotten. If host a used the new rule and b the old one, they would
//! disagree about a key, and the job could run twice. So a running group takes up new rules only once an operator
//! raises its level, much like etcd's cluster version, and older programs are shut out from then on.
//!
//! Groups that were not founded with `--voters` go straight from level 1 to level 4, and without a note: see
//! `auto_upgrade`.
//!
//! With fixed voters, the level is raised by a note, a log entry that the leader appends, so all members switch at the
//! same index. A member is *bound* to the level from the moment that it asks for that note or stores it, and refuses
//! older peers from then on. It cannot wait until the note is decided, because that may happen without its knowledge.
//! Every leader that meets a bound member appends the note if its log lacks it, so an upgrade that has begun always
//! completes.
//!
//! `docs/decisions/024-levels.md` has the alternatives, and `group/upgrade.rs` takes the steps.

use std::fmt;
use std::time::Duration;

use history::{Entry, Op, Piece};
use overlay::PeerId;
use overlay::wording::VOTERS;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::error::Ended;
use crate::name::Name;

/// The tag of the note that raises a group to level 2. Its body is empty.
pub(crate) const NOTE: u16 = 4;

/// The beginning of a snapshot's state at level 2. At level 1 these bytes count the proposals that members have put to
/// a vote, and never reach this value.
pub(crate) const SNAPSHOT_MARK: [u8; 8] = [0xff; 8];

/// The tag of the note that raises a group to level 3. It needs a tag of its own, because version 0.1.2 would read the
/// other note as level 2 whatever its body.
pub(crate) const LEVEL_3_NOTE: u16 = 7;

/// The beginning of a snapshot's state at level 3.
pub(crate) const LEVEL_3_MARK: [u8; 8] = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 3];

/// The tag of the note that raises a group to level 4.
pub(crate) const LEVEL_4_NOTE: u16 = 8;

/// The beginning of a snapshot's state at level 4.
pub(crate) const LEVEL_4_MARK: [u8; 8] = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 4];

/// A group's level. It never goes down.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Level(u16);

impl Level {
    /// The rules of version 0.1.1, whose members can take part.
    pub const ONE: Self = Self(1);

    /// Once-keys, the keys of jobs that run once, age by the voters' clocks. The leader's lease, its permission to
    /// work, follows the timeout up to a minute, and the number of voters can change.
    pub const TWO: Self = Self(2);

    /// Locks can be revoked, and the sessions that hold locks, like once-keys, have reserves of extra room, so that one
    /// busy user cannot crowd out the rest.
    pub const THREE: Self = Self(3);

    /// A once-key is not forgotten while there is room for it. Version 0.1.6 cannot take part.
    pub const FOUR: Self = Self(4);

    /// The highest level that this version understands.
    pub const LATEST: Self = Self::FOUR;

    /// Returns the level with this number, if this version understands it.
    pub fn new(number: u16) -> Option<Self> {
        if (Self::ONE.0..=Self::LATEST.0).contains(&number) { Some(Self(number)) } else { None }
    }

    /// Returns the level that a program must understand to read a disk after this change.
    pub fn needed_for(op: &Op<PeerId>) -> Self {
        let of_piece = |piece: &Piece<PeerId>| match piece {
            Piece::Other(entry) => Self::raised_by(entry),
            // A newcomer gets the tombstones of old messages before the note.
            Piece::Records(lines) if lines.bodies().any(history::is_tombstone) => Some(Self::FOUR),
            // These are ordinary messages, and never notes.
            Piece::Records(_) => None,
        };
        match op {
            Op::Append { entries, .. } => entries.pieces().filter_map(of_piece).max().unwrap_or_default(),
            // A snapshot may stand in for the entries that had the note, so it carries a mark of its own.
            Op::Snapshot(snapshot) | Op::Restart { snapshot, .. } => match snapshot.state.first_chunk() {
                Some(&LEVEL_4_MARK) => Self::FOUR,
                Some(&LEVEL_3_MARK) => Self::THREE,
                Some(&SNAPSHOT_MARK) => Self::TWO,
                _ => Self::ONE,
            },
            _ => Self::ONE,
        }
    }

    /// Returns the level to which an entry raises the group, if it is such a note.
    pub(crate) fn raised_by(entry: &Entry<PeerId>) -> Option<Self> {
        match entry {
            Entry::Note { tag: NOTE, .. } => Some(Self::TWO),
            Entry::Note { tag: LEVEL_3_NOTE, .. } => Some(Self::THREE),
            Entry::Note { tag: LEVEL_4_NOTE, .. } => Some(Self::FOUR),
            _ => None,
        }
    }

    /// Returns the tag of the note that raises a group to this level. Level 1 has no note, so the caller must not ask
    /// for it.
    pub(crate) fn note(self) -> u16 {
        match self {
            Self::ONE | Self::TWO => NOTE,
            Self::THREE => LEVEL_3_NOTE,
            _ => LEVEL_4_NOTE,
        }
    }

    /// Returns the version of the protocol that a member of a group at this level names and demands.
    pub fn protocol_version(self) -> u16 {
        match self {
            Self::ONE => overlay::PROTOCOL_VERSION,
            Self::TWO => overlay::LEVEL_2_VERSION,
            Self::THREE => overlay::LEVEL_3_VERSION,
            _ => overlay::LEVEL_4_VERSION,
        }
    }

    /// Returns the number.
    pub fn get(self) -> u16 {
        self.0
    }
}

impl Default for Level {
    fn default() -> Self {
        Self::ONE
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// What a member tells its peers about levels before they admit it. Version 0.1.1 tells nothing, which means level 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Levels {
    /// The highest level that the sender's program knows.
    pub(crate) understood: Level,
    /// The level that the sender demands of its peers.
    pub(crate) bound: Level,
}

/// What keeps a group below level 4.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct LevelObstacles {
    /// The members in reach that run version 0.1.6.
    pub older: Vec<Name>,
    /// The members that may run it, because they have not been heard from. Each is given by its name, and by its id if
    /// the name would not do to remove it.
    pub unheard: Vec<String>,
    /// How long the group still waits for members of that version that may be running out of reach.
    pub wait: Duration,
    /// True if the voters are fixed, so that the group rises only when an operator asks for it.
    pub needs_operator: bool,
    /// True if the group rises by itself once nothing else is in the way, because somebody has needed the level.
    pub is_wanted: bool,
}

/// The reasons why a group's level was not raised. Only after `Unconfirmed` has anything changed.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum UpgradeError {
    /// The group has no fixed voters, and so raises its level by itself.
    #[error("only a group with {VOTERS} needs this: any other raises its level by itself, once it has a use for that")]
    NeedsVoters,
    /// These voters are absent, and may run an older version.
    #[error("every voter must be present, because an older one could never return: bring back or replace {}", list(.0))]
    Absent(Vec<Name>),
    /// This member does not know the voters yet, or has no leader.
    #[error("this member has not caught up with its group yet: try again")]
    Behind,
    /// The upgrade has begun, and completes once there is a quorum.
    #[error("the upgrade has begun, but no quorum has confirmed it yet: `status` shows the level once it has")]
    Unconfirmed,
    /// The member has left.
    #[error(transparent)]
    Ended(#[from] Ended),
    /// These members do not understand the level that was asked for.
    #[error("some members are too old for level {0}: upgrade or stop {names}", names = list(.1))]
    Unsupported(Level, Vec<Name>),
}

fn list(names: &[Name]) -> String {
    names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}
