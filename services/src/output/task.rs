//! The work that a member gives its state machine, and what comes back.
//!
//! A program's replicated state and the disk both belong to the driver, since the member does no I/O. The member only
//! decides the next step. When entries are confirmed, for example, it hands out `Task::Apply`, and waits for
//! `Outcome::Applied` before it goes on.

use group::service::{Excerpt, Position, Progress};
use history::Entries;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::keyspace::Keyspace;

/// A saved state. The default stands for the state before the first entry. It is also the answer to a request for an
/// offer, so its fields are part of the protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Snapshot {
    /// The entries that it has applied.
    pub position: Position,
    /// The size of its file in bytes.
    pub size: u64,
}

/// The keyspace at a position. The member applies its entries itself, and the driver only saves and loads it.
#[derive(Clone, Debug, Default)]
pub struct Image {
    /// The entries that it has applied.
    pub progress: Progress,
    /// Their result.
    pub keyspace: Keyspace,
}

/// Work for the driver. Each but the last two has one [`Outcome`], and the member waits for that.
#[derive(Clone, Debug)]
pub enum Task {
    /// Read the stored entries after this index, without waiting for writes: [`Outcome::Read`].
    Read(u64),
    /// Read the log's latest snapshot before this index: [`Outcome::Start`].
    FindStart(u64),
    /// Apply these entries: [`Outcome::Applied`].
    Apply(Excerpt),
    /// Mark the stored log as confirmed as far as the group has, and make that durable: [`Outcome::Synced`].
    Sync,
    /// Save the state in place of the last snapshot: [`Outcome::Saved`].
    Save,
    /// Download a peer's snapshot in place of the last one, and load it: [`Outcome::Loaded`].
    Install(PeerId, Snapshot),
    /// Set the snapshots aside, and load the state before the first entry: [`Outcome::Loaded`] with the default.
    Reset,
    /// Refuse local reads from now on (true), or serve them again. They may be stale, but a lost state is no answer.
    RefuseReads(bool),
    /// Take this as the state for the next [`Save`](Self::Save).
    Stage(Box<Image>),
}

/// The result of a [`Task`].
#[derive(Clone, Debug)]
pub enum Outcome {
    /// The entries, which are none if the disk has deleted the first.
    Read(Entries<PeerId>),
    /// The progress at that snapshot, if there is one.
    Start(Option<Progress>),
    /// The position that the state has reached.
    Applied(Position),
    /// The confirmed length of the log on disk.
    Synced(u64),
    /// The new snapshot.
    Saved(Snapshot),
    /// The snapshot that is both the saved and the live state.
    Loaded(Snapshot),
    /// The reason why a read, a save or a download has failed and changed nothing.
    Failed(String),
    /// The reason why the state machine has stopped for good. This may come at any time.
    Stopped(String),
}
