//! The reasons why a member does not start.
//!
//! Each message says what to do, because whoever reads it has no running member to ask. A failed join, for example, has
//! many causes. If the peer has answered but has another secret, the advice is to ask for an invitation, and not to
//! check the address.
//!
//! The same error reaches people who run the program and people who embed the library. So settings are named by
//! constants such as `VOTERS`, which read `--voters` for the first, and give the Rust name for the second.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use group::service::{MAX_STOPPING, Obstacle, TagError, VoterCountError};
use group::{Name, NameRefusal};
use overlay::wording::{
    ALLOW_FILE, BIND, CHECK_INTERVAL, DATA_DIR, FILE_EXPIRY, GATEWAY, GATEWAY_BIND, GROUP, JOIN_ONLY, JOIN_TIMEOUT,
    KEEP, LEADER, LOCKS, OBSERVER, PORT, SECRET_FILE, SET_VOTERS, STOP_AFTER, VOTERS, Wording,
};
use overlay::{Address, DialError, PeerId, Refusal};
use store::{OpenError, Shortage};
use thiserror::Error;
use transport::ListenError;

use crate::admission::roll_file::RollFileError;
use crate::settings::config::ConfigError;

/// The reasons why a member did not start. No part of it keeps running.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum StartError {
    /// A setting that makes no sense.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// An address on which the member cannot listen.
    #[error("{}", with_remedy(.0, PORT.as_str(), BIND.as_str()))]
    Listen(ListenError),
    /// An address on which the gateway cannot listen.
    #[error("the gateway {}", with_remedy(.0, GATEWAY.as_str(), GATEWAY_BIND.as_str()))]
    Gateway(ListenError),
    /// A name that the leader refused.
    #[error("the name `{}` is refused: {reason}: choose another", name.as_str())]
    NameRefused {
        /// The requested name.
        name: Name,
        /// The reason for the refusal.
        reason: NameRefusal,
    },
    /// A group that the member could not join: nobody there was reachable, or nobody admitted it.
    #[error(
        "could not join within {limit:?}: {}: {}",
        outcomes(attempts, "reached, but nobody there admitted this member"),
        joining_remedy(attempts)
    )]
    NotJoined {
        /// The limit, `join_timeout`.
        limit: Duration,
        /// Each address that the member tried, with the last error. An address without an error was reachable.
        attempts: Vec<(Address, Option<DialError>)>,
    },
    /// A group that has removed this member.
    #[error(
        "somebody removed this member from the group: a member there can let it back in with `folkmoot allow ID` \
         (@allow in the chat)"
    )]
    Removed,
    /// Members with a list of allowed ids, which lacks this member.
    #[error("the members of this group have a list of allowed ids, which lacks {0}: ask them to add it")]
    NotAllowed(PeerId),
    /// A data directory that is not usable.
    #[error(transparent)]
    DataDir(#[from] OpenError),
    /// A data directory whose list of admitted members is not usable.
    #[error(transparent)]
    Roll(#[from] RollFileError),
    /// Another process that runs with the identity of this one, or has done so since its data directory was copied.
    #[error(
        "another process runs with the identity of this member, or this data directory is an old copy: if two copies \
         exist, delete one and start a new member in its place; otherwise start this one again"
    )]
    IdInUse,
    /// A runtime that ended during the start.
    #[error("the program's runtime ended while this member started")]
    Interrupted,
    /// A number that cannot be that of the voters.
    #[error(transparent)]
    Voters(#[from] VoterCountError),
    /// Fixed voters without a data directory.
    #[error("{VOTERS} needs {DATA_DIR}, because a voter must keep its promises over a restart")]
    NoDataDir,
    /// A feature that needs fixed voters, without them.
    #[error(
        "{0} needs a group with fixed voters: start every member with {any}, such as {three}, and {DATA_DIR}",
        any = VOTERS.with("N"),
        three = VOTERS.with(3)
    )]
    NeedsVoters(&'static str),
    /// A data directory whose group has never had the configured number of voters.
    #[error("{path} belongs to a group with {}, which is fixed until {SET_VOTERS} changes it: give that number, or none", VOTERS.with(.1), path = .0.display())]
    OtherVoters(PathBuf, usize),
    /// A data directory whose group has no fixed voters.
    #[error(
        "{} holds the history of a group without {VOTERS}, which cannot get them later: choose an empty {DATA_DIR}, or \
         leave out {VOTERS}", .0.display()
    )]
    Unfixed(PathBuf),
    /// Members that this one can neither found a group with nor join.
    #[error(transparent)]
    Obstacle(Obstacle),
    /// A stopping time that is too long.
    #[error("{STOP_AFTER} is at most {} s, because every failover may wait that long", MAX_STOPPING.as_secs())]
    Stopping,
    /// A limit of the history that is too low to keep anything.
    #[error("{KEEP} is at least 1MiB or 1s")]
    Keep,
    /// Tags that a member cannot have.
    #[error(transparent)]
    Tag(#[from] TagError),
    /// A state machine that cannot be restored.
    #[error("cannot restore the state from {path}: {1}", path = .0.display())]
    State(PathBuf, #[source] io::Error),
    /// A time between checks that is too short or too long.
    #[error("{CHECK_INTERVAL} is from 10ms to 1h")]
    CheckInterval,
    /// An age for files that is too short.
    #[error("{FILE_EXPIRY} is at least 1s; leave it out to keep files for good")]
    FileExpiry,
    /// Locks beside a program's own state machine.
    #[error(
        "this group runs a program's own state machine, and can have only one: leave out {}",
        Wording::new("--locks and --consul", "Builder::locks")
    )]
    HasProgram,
    /// A program's own state machine in a group with locks.
    #[error("this group runs with {LOCKS}, and can have only one state machine: give the program a group of its own")]
    HasLocks,
    /// A member that may only join, and has neither an address to join through nor a stored group.
    #[error(
        "{JOIN_ONLY} needs a group to join, and this member knows none: put the address of a member into {LEADER}, or \
         leave out {JOIN_ONLY} to found a group"
    )]
    NothingToJoin,
    /// An observer that has neither an address to join through nor a stored group.
    #[error(
        "{OBSERVER} never founds a group, and this member knows none: put the addresses of the voters into {LEADER}"
    )]
    NothingToObserve,
}

impl StartError {
    /// Returns the error of a member whose attempts to join failed. A refusal of this very member says most.
    pub(crate) fn not_joined(limit: Duration, attempts: Vec<(Address, Option<DialError>)>, me: PeerId) -> Self {
        if attempts.iter().any(|(_, error)| matches!(error, Some(DialError::Barred { .. }))) {
            Self::Removed
        } else if attempts.iter().any(|(_, error)| *error == Some(DialError::Refused(Refusal::NotAllowed))) {
            Self::NotAllowed(me)
        } else {
            Self::NotJoined { limit, attempts }
        }
    }
}

/// Returns the reason why a port is not usable, and the remedy. `port` and `address` are the options for the two, which
/// help only if they are the cause.
fn with_remedy(error: &ListenError, port: &str, address: &str) -> String {
    let shortage = match error {
        ListenError::Bind { source, .. } => Shortage::behind(source),
        ListenError::Config(_) => None,
    };
    shortage
        .map_or_else(|| format!("{error}: {}", error.remedy(port, address)), |shortage| format!("{error}: {shortage}"))
}

/// Returns the remedy for a failed join. Where a member has answered, the address is not to blame.
fn joining_remedy(attempts: &[(Address, Option<DialError>)]) -> String {
    if !attempts.is_empty() && attempts.iter().all(|(_, error)| *error == Some(DialError::Refused(Refusal::Oneself))) {
        let how =
            Wording::new("run the same command without --leader (or FOLKMOOT_LEADER)", "leave Config::leaders empty");
        return format!("to found the group, {how}; to join one, name another member there");
    }
    let remedy = |(_, error): &(Address, Option<DialError>)| match error {
        Some(DialError::NotLetIn) => {
            let how =
                Wording::new("ask a member for an invitation (`folkmoot invite`) and use `folkmoot join`, or ", "");
            Some(format!("{how}give the group's {SECRET_FILE} and {GROUP}"))
        }
        Some(DialError::Refused(Refusal::NotOnRoll)) => Some("ask a member for a new invitation".into()),
        Some(DialError::Version(_)) => Some("upgrade the older of the two programs".into()),
        Some(DialError::Excluded) => Some(format!("add its id to {ALLOW_FILE}, or join through another member")),
        Some(DialError::Busy) => Some(format!("try again, or raise {JOIN_TIMEOUT}")),
        _ => None,
    };
    if let Some(remedy) = attempts.iter().find_map(remedy) {
        remedy
    } else if attempts.iter().any(|(_, error)| error.is_none()) {
        "run `folkmoot doctor` there, to see whether the group lacks a leader or a working disk".into()
    } else {
        format!("check {LEADER}, and that a member of the same group listens there")
    }
}

/// Joins the outcomes for all addresses to one line for a person. `unadmitted` describes one without an error.
pub fn outcomes(attempts: &[(Address, Option<DialError>)], unadmitted: &str) -> String {
    let each = attempts.iter().map(|(address, error)| match error {
        Some(error) => format!("{address}: {error}"),
        None => format!("{address}: {unadmitted}"),
    });
    each.collect::<Vec<_>>().join("; ")
}
