//! What services need beyond a chat: a fixed number of voters, jobs that run once, and replicated state.
//!
//! A chat prefers to go on. Any member may found a group, and the voters shrink to one as members leave. A service
//! prefers to stop: if hosts a, b and c share a nightly job, and a restarts with an empty disk while it is cut off, it
//! must not found a second group and run the job too. So a group with *fixed voters* is founded once, by members that
//! have all stored the same [`InitialConfig`], the list of their ids. It never mixes with another group, and stops
//! without a majority of its voters.
//!
//! This file has the settings of such a member ([`Service`]), and what it asks of its driver ([`DriverAction`]). The
//! submodules are these:
//!
//! - Getting into a group: `initial_config`, `origin`, `bootstrap`, `choice`, `obstacle`, `foreigners` and
//!   `locked_out`.
//! - Changing it: `level` for the version of its rules, and `resize` for the number of voters. `auto_upgrade` raises the
//!   level of a group whose voters are not fixed.
//! - Noticing a disk that was replaced by an old copy: `witness` and `lineage`.
//! - Using it: `once` for jobs that run once, `machine` and `position` for replicated state, `tags` and `readiness`.

pub(crate) mod auto_upgrade;
pub(crate) mod bootstrap;
mod choice;
pub(crate) mod foreigners;
mod initial_config;
pub(crate) mod level;
mod lineage;
pub(crate) mod locked_out;
pub(crate) mod machine;
mod obstacle;
pub(crate) mod once;
pub(crate) mod origin;
mod position;
mod readiness;
pub(crate) mod resize;
mod tags;
pub(crate) mod witness;

use std::collections::BTreeSet;
use std::time::Duration;

pub use election::Willingness;
use overlay::{Address, PeerId};
use serde::{Deserialize, Serialize};
use thiserror::Error;

pub use self::auto_upgrade::UpgradeRecord;
pub use self::foreigners::{ForeignGroup, Foreigner};
pub use self::initial_config::Relation;
pub use self::initial_config::{InitialConfig, VoterCount, VoterCountError};
pub use self::level::{Level, LevelObstacles, UpgradeError};
pub use self::lineage::Lineage;
pub use self::machine::Machine;
pub(crate) use self::obstacle::Diagnosis;
pub use self::obstacle::Obstacle;
pub use self::once::{
    ClaimTime, Horizon, MAX_CLAIM_WAIT, OldRun, RecordedRun, Run, RunKey, RunKeyError, RunName, RunState,
};
pub use self::once::{FamilyName, FamilyRecord, MAX_OUTPUT_BYTES};
pub use self::origin::Origin;
pub use self::position::{Excerpt, Next, Position, Progress};
pub use self::readiness::Unready;
pub use self::resize::VotersError;
pub use self::tags::{Tag, TagError, Tags};
pub use self::witness::WitnessRecord;
use crate::error::Ended;
use crate::name::Name;
use crate::text;

/// The longest time that a leader may take to stop its work after its lease has ended. A successor that knows nothing
/// about its predecessor has to wait this long, beyond the longest lease.
pub const MAX_STOPPING: Duration = Duration::from_secs(60);

/// The settings beside [`Settings`](crate::Settings): see [`Group::with_service`](crate::Group::with_service).
#[derive(Clone, Debug, Default)]
pub struct Service {
    /// A number of voters that the group must have, or have had. Without it, a member that has no log yet joins a group
    /// with or without fixed voters.
    pub voters: Option<VoterCount>,
    /// The initial configuration that the disk has kept.
    pub initial_config: Option<InitialConfig>,
    /// How long work may go on after the lease has ended, at most [`MAX_STOPPING`]. A successor waits for it.
    pub stopping: Duration,
    /// What this member tells the others about itself.
    pub tags: Tags,
    /// The highest level, or version of the group's rules, that any write to the disk has [needed](Level::needed_for).
    pub level: Level,
    /// True if the member's state machine is the [keyspace](Machine::Keyspace), the built-in key-value store.
    pub has_keyspace: bool,
    /// True for a member that comes and goes, such as a laptop, and could stop the group if it were a voter. Among
    /// fixed voters it reports itself as diskless, so that no leader makes it one. In other groups it votes like any
    /// member.
    pub is_observer: bool,
    /// True if a member without a history never founds a group, and waits for an existing one however long that takes.
    pub joins_only: bool,
    /// The addresses of the group's other members during this member's last run, before its restart.
    pub member_addresses: Vec<Address>,
    /// All the addresses at which the driver dials a certain member after the start, whether or not that was present.
    pub remembered: Vec<(PeerId, Address)>,
    /// True for an observer that is a host of an application, and not somebody's laptop.
    pub is_application_host: bool,
    /// True if a person has asked for a new group. That has no way back to an earlier release to lose, so this member
    /// founds it at the latest level.
    pub creates_group: bool,
}

/// Whether the system permits a member to stop its work. It does not if the job has switched to another user.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum Stoppability {
    /// Nothing suggests otherwise. Work that outlasts its stopping time has been killed, and is not waited for.
    #[default]
    Stoppable,
    /// The work is being stopped, and some of it may not be signalled. It may yet end by itself, so a handover waits.
    Uncertain,
    /// That part has outlasted the stopping time. A successor would run the work twice, so a leader keeps the lease.
    Unstoppable,
}

/// Whether a member is among its own addresses to join through: see [`Group::set_listing`](crate::Group::set_listing).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Listing {
    /// It was given no addresses, like the founder of a group with one voter.
    #[default]
    NoList,
    /// One of the addresses leads to it, so it is one of the group's servers.
    Listed,
    /// None of them is known to lead to it, as on the host of an application.
    Unlisted,
}

/// An action for the driver: see [`Group::poll_driver_action`](crate::Group::poll_driver_action).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DriverAction {
    /// Put this on the disk, if there is one, and then call [`Group::handle_stored`](crate::Group::handle_stored).
    Store(InitialConfig),
    /// The same for an origin, which is to come back in [`Recovered::origin`](crate::Recovered::origin).
    StoreOrigin(Origin),
    /// From now on exactly these peers get no links to this member, because they have another history.
    Refuse(BTreeSet<PeerId>),
    /// Close the link to this peer. Either side may dial again at once.
    Disconnect(PeerId),
    /// Put this on the disk, to come back in [`Recovered::witness`](crate::Recovered::witness).
    StoreWitness {
        /// What this member knows about writes that its own disk or a voter's may have lost. It replaces the one
        /// before.
        record: WitnessRecord,
        /// True if the write needs a sync of its own. Any other must not count as a synced commit. Voters report their
        /// counts of synced commits to each other, and storing one report would otherwise cause the next, without end.
        is_urgent: bool,
    },
    /// Put this list of the known observers on the disk, to come back in
    /// [`Recovered::observers`](crate::Recovered::observers). It replaces the one before, and needs no sync.
    StoreObservers(Vec<PeerId>),
    /// Put this on the disk before any later write, to come back in [`Recovered::upgrade`](crate::Recovered::upgrade).
    /// It replaces the one before. Only the record of level 4 needs a sync of its own.
    StoreUpgrade(UpgradeRecord),
    /// Stop, and never use this [damaged](crate::Group::handle_damage) disk again. The others have a quorum without it.
    Quarantine,
    /// From now on peers that do not understand this level get no new links, because they would misread the log.
    Require(Level),
}

/// The reasons why a request to hand over the lead has failed.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum StepDownError {
    /// This member does not lead. The field is the leader.
    #[error("this member does not lead{}", .0.as_ref().map(|name| format!(": ask {name}")).unwrap_or_default())]
    NotLeader(Option<Name>),
    /// No reachable member has the name of the successor.
    #[error("no member in reach is called `{}`: `members` lists them", text::quote(.0))]
    Unknown(String),
    /// The successor is the leader itself.
    #[error("{0} leads already: name the member that should take over, or nobody")]
    Oneself(Name),
    /// There is nobody to take over.
    #[error("no other member is in reach, so this one goes on leading")]
    Alone,
    /// The successor may not lead at the moment, for this reason.
    #[error("{0} cannot take over, because {1}")]
    Barred(Name, String),
    /// This leader has failed to stop its job, which a successor would therefore run twice.
    #[error("{0} is not permitted to stop its job, so it keeps the lead: end the job on that host, and try again")]
    Unstoppable(Name),
    /// The successor did not take over in time.
    #[error("nobody took over, so the lead stays where it is: `doctor` may say why")]
    Declined,
    /// This member took over in place of the one that was named.
    #[error("{0} took over instead: the member that you named may have failed, or another handover came between")]
    Superseded(Name),
    /// The member has left.
    #[error(transparent)]
    Ended(#[from] Ended),
}
