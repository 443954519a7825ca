//! The outcome of a claim, which is a host's request to be the only one that runs a command.
//!
//! Suppose that cron starts `folkmoot run --once` on three hosts, each with the key `backup-2026-12-30`. Each appends a
//! claim to the log, and the first wins. One caller gets `Won` and runs the backup, and the others get `Taken`. This
//! file also has what the winner reports afterwards, and the list of the runs on record.

use std::time::Duration;

use group::service::{OldRun, RecordedRun, Run, RunKey, RunName};
use group::{BacklogFull, Ended, Name, Timestamp};
use history::MessageId;
use overlay::wording::{DATA_DIR, VOTERS};
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The log's verdict on a claim.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The caller is the only runner, by the claim with this id.
    Won(MessageId),
    /// Another caller was first, at this or another member.
    Taken(Run),
    /// Another caller was first, so many runs ago that the group no longer knows who.
    TakenLongAgo(OldRun),
}

/// The reasons why nobody was named. The caller must not do the work.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum ClaimError {
    /// The group has no fixed voters, so two parts of it could each name a runner.
    #[error("running once needs a group with fixed voters: start every member with {} and {DATA_DIR}", VOTERS.with("N"))]
    NeedsVoters,
    /// The claim was not confirmed in time.
    #[error("no quorum confirmed the claim in time, so nothing was run")]
    NoQuorum,
    /// The claim of this member was first, but it has neither begun its run nor withdrawn.
    #[error("{0} claimed the key first, but has not said whether it runs it, so nothing was run here")]
    Undecided(Name),
    /// The key's family or the whole group has too many keys that are too recent to be forgotten.
    #[error("the group has had too many keys like this one within the last hour, so nothing was run")]
    Full,
    /// Too much waits for confirmation.
    #[error(transparent)]
    BacklogFull(#[from] BacklogFull),
    /// The member has left.
    #[error(transparent)]
    Ended(#[from] Ended),
    /// This member must not work for this reason, and nobody else has claimed the key in time.
    #[error("nothing was run: this member is barred because {0}, and no other has claimed the key so far")]
    Barred(String),
}

/// What a caller says about its run besides the exit code.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RunDetails {
    /// How long it took. Without that, the time since its claim counts.
    pub duration: Option<Duration>,
    /// What it wrote to stderr. The group keeps the last 2 KiB, and only if the run has failed.
    pub output: String,
}

/// The once-keys that a member has on record.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RunList {
    /// Their runs, the oldest first.
    pub runs: Vec<RecordedRun>,
    /// False if no quorum answered in time, so that the list may be out of date.
    pub is_current: bool,
    /// The runs that no host has started, the oldest first. Their keys are free.
    pub missed: Vec<MissedRun>,
}

/// A run that somebody asked for, and that could not start.
// The order of the fields is part of the protocol.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MissedRun {
    /// The key.
    pub key: RunKey,
    /// Its text, unless it was claimed without one.
    pub name: Option<RunName>,
    /// The member that was asked. If several report the same key, the earliest counts.
    pub host: Name,
    /// When it was asked, by its own clock.
    pub since: Timestamp,
    /// Why the run did not start there, as a clause such as "its caller gave up". It is not escaped.
    pub reason: String,
}

impl MissedRun {
    /// Returns the key's text, or else `#` and its hash. It is not escaped.
    pub fn title(&self) -> String {
        self.name.as_ref().map_or_else(|| format!("#{}", self.key), |name| name.as_str().into())
    }

    /// Returns what the keys of one cron line have in common.
    pub fn family(&self) -> Option<String> {
        self.name.as_ref().map(RunName::stem)
    }
}
