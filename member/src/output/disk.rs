//! What a member wants read from its database, or written to it.
//!
//! The member never waits for its disk. An action that has a result names the method that takes it: after a
//! [`DiskAction::Write`], for example, the driver calls `Member::handle_written`. A driver without a disk drops all
//! actions, except that it reports an initial configuration or an origin as stored at once.

use std::ops::Range;

use chat::output::ChatDiskAction;
use group::Record;
use group::service::{InitialConfig, Origin, UpgradeRecord, WitnessRecord};
use history::{Batch, DisplacedRead, Read, Session, Write};
use overlay::PeerId;

/// An action on the database in the data directory. Each read is served after all writes so far.
#[derive(Clone, Debug)]
pub enum DiskAction {
    /// An action for the chat.
    Chat(ChatDiskAction),
    /// Write and sync a batch of the log, for [`Member::handle_written`](crate::Member::handle_written).
    Write(Write<PeerId>),
    /// Keep these messages until they are confirmed. Nobody waits for that write.
    Keep(Batch),
    /// Drop messages from [`Keep`](Self::Keep), given by their author's session and their numbers.
    Forget(Session, Range<u64>),
    /// Write these records of the chat or the services.
    Store(Vec<Record>),
    /// Write the initial configuration of a group with fixed voters, for [`group::Group::handle_stored`].
    StoreInitialConfig(InitialConfig),
    /// Write the origin of a history, for [`group::Group::handle_stored`].
    StoreOrigin(Origin),
    /// Replace the record of writes that a disk may have lost: see [`group::service::DriverAction::StoreWitness`].
    StoreWitness {
        /// The new record.
        record: WitnessRecord,
        /// True if the write needs a sync of its own. Any other must not count as a synced commit.
        is_urgent: bool,
    },
    /// Replace the list of the known observers. That needs no sync.
    StoreObservers(Vec<PeerId>),
    /// Replace the record of the level, before any later write. Only that of level 4 needs a sync of its own.
    StoreUpgrade(UpgradeRecord),
    /// Read the entries that a peer lacks, for [`group::Group::handle_read`].
    Read(Read<PeerId>),
    /// Read displaced messages, for [`group::Group::handle_displaced`].
    ReadDisplaced(DisplacedRead),
    /// Measure the stored log, for [`Member::handle_usage`](crate::Member::handle_usage).
    MeasureLog,
    /// Sync, only to [measure](crate::Member::handle_disk) how long that takes.
    Probe,
    /// Stop, and never use this damaged disk again. The others have a quorum without it.
    Quarantine,
}
