//! Jobs that run at most once, however many hosts try to run them.
//!
//! Suppose that cron starts `folkmoot run --once backup-2026-12-29` on hosts a, b and c at the same time. Each appends
//! a *claim* of that *key* to the log. All members see the claims in the same order, so all agree that the first one
//! wins. Its member runs the command, and then appends the end of the *run*. These entries are the [`Step`]s.
//!
//! The keys that a group remembers are its *record*. That must fit into a snapshot, so some keys are forgotten, and a
//! forgotten key can run again. Every member must forget a key at the same entry. The rules therefore use only times
//! that are written in the log, and can change only with the group's [`Level`], the version of its rules:
//!
//! - At level 1, keys age by the clocks of the claimants (`level1`).
//! - From level 2 on, they age by the clocks of the voters, so that one wrong clock does no harm (`level2`).
//! - At level 3, a frequent job cannot push out the keys of a rare one (`reserve`).
//! - At level 4, a key stays for as long as there is room (`level4`).
//!
//! `record` picks among these. The record holds only the hash of a key. `name` has its text, and `labels` keeps that
//! for display. `outcomes` keeps durations and outputs, and when each recurring job last succeeded.

mod labels;
mod level1;
mod level2;
mod level4;
mod name;
mod outcomes;
mod record;
mod reserve;

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use bytes::Bytes;
use history::{MessageId, sha256};
use serde::{Deserialize, Serialize};
use thiserror::Error;

pub(crate) use self::labels::{Label, Labels};
pub(crate) use self::level1::Runs;
pub(crate) use self::level2::Keys;
use self::name::Family;
pub use self::name::{FamilyName, RunName};
pub use self::outcomes::{FamilyRecord, MAX_OUTPUT_BYTES};
pub(crate) use self::outcomes::{Outcome, Outcomes};
pub use self::record::Horizon;
pub(crate) use self::record::OnceKeys;
use super::level::Level;
use crate::name::Name;
use crate::timestamp::Timestamp;

/// The first bytes of a [`Step`] in the log: variant 5 of [`Body`](crate::body::Body). Only groups that were founded
/// with `--voters` have steps.
const IN_HISTORY: [u8; 4] = [0, 0, 0, 5];

/// The longest key, in bytes.
const MAX_KEY_BYTES: usize = 256;

/// The most keys on record below level 4.
const MAX_KEYS: usize = 1_000;

/// The age at which a key is forgotten below level 4, even if there is room for it.
const MAX_AGE: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// The age below which a key is not forgotten to make room for another. A slower host's claim of it may still come, and
/// would win a second time.
const MIN_AGE: Duration = Duration::from_secs(60 * 60);

/// The longest wait of a claim. A caller that waited longer could find a key forgotten, and run it again.
pub const MAX_CLAIM_WAIT: Duration = MIN_AGE;

/// The key of a job that runs once: the hash of its [name](RunName).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct RunKey([u8; 16]);

/// A text that cannot be a [`RunKey`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[error("a key has 1 to {MAX_KEY_BYTES} bytes")]
#[non_exhaustive]
pub struct RunKeyError;

impl FromStr for RunKey {
    type Err = RunKeyError;

    fn from_str(text: &str) -> Result<Self, RunKeyError> {
        if text.is_empty() || text.len() > MAX_KEY_BYTES {
            return Err(RunKeyError);
        }
        let hash = sha256(&[text.as_bytes()]);
        Ok(Self(*hash.first_chunk().expect("a hash has 32 bytes")))
    }
}

/// Shows the hash, which is the beginning of the text's SHA-256.
impl fmt::Display for RunKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

/// A key on record, with its run.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RecordedRun {
    /// The key.
    pub key: RunKey,
    /// Its text, if that is known. Versions before 0.1.3 record none.
    pub name: Option<RunName>,
    /// The run.
    pub run: Run,
    /// True if the log has its end. A run that is lost without one may still be running while its member is away.
    pub has_ended: bool,
    /// How long it took, if it has finished and the group still knows that.
    pub duration: Option<Duration>,
    /// The end of its stderr, if it has failed, its caller has recorded that, and the group still has it. It is not
    /// escaped.
    pub output: Option<String>,
}

impl RecordedRun {
    /// Returns the key's text, or else `#` and its hash. It is not escaped.
    pub fn title(&self) -> String {
        self.name.as_ref().map_or_else(|| format!("#{}", self.key), |name| name.as_str().into())
    }

    /// Returns the id of the entry that has the key's text, if any does. A member sends that right after its claim.
    #[doc(hidden)]
    pub fn label_id(&self) -> MessageId {
        MessageId { number: self.run.claim.number.saturating_add(1), ..self.run.claim }
    }

    /// Takes the key's text from the body of the entry with the [`label_id`](Self::label_id). That entry may be
    /// something else, so the text counts only if its hash is the key.
    #[doc(hidden)]
    pub fn read_label(&mut self, body: &[u8]) {
        self.name = Label::read(body).map(|label| label.name).filter(|name| name.key() == self.key);
    }
}

/// The one run of a key.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Run {
    /// The claim that won.
    pub claim: MessageId,
    /// The member that made it.
    pub runner: Name,
    /// The time of the claim, by that member's clock.
    pub since: Timestamp,
    /// What has become of it.
    pub state: RunState,
}

/// What is left of a [`Run`] once its key has shrunk to make room for later ones.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct OldRun {
    /// The time of its claim, by the voters' clocks and in whole seconds.
    pub since: Timestamp,
    /// How it has ended. Without an exit code it counts as lost.
    pub state: RunState,
}

/// What has become of a [`Run`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum RunState {
    /// It has not ended.
    Running,
    /// It has ended with this exit code.
    Finished(u8),
    /// Its runner vanished without reporting an end.
    Lost,
}

/// What the voters' clocks said just before a claim, as an early and a late time. Unless several clocks are wrong, the
/// true time lies between the two.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ClaimTime {
    early: Timestamp,
    late: Timestamp,
    /// The length of the confirmed log when the clocks were asked. A claim may reach the log much later, and its time
    /// says nothing about the keys that were claimed after this index.
    asked_at: u64,
}

impl ClaimTime {
    /// Takes the median of the voters' answers, or the middle two. Returns `None` if there are none.
    pub fn new(mut answers: Vec<Timestamp>, asked_at: u64) -> Option<Self> {
        answers.sort_unstable();
        // Of three answers, the median is right even if one is wrong. Of two, either may be wrong, so both are kept.
        let last = answers.len().checked_sub(1)?;
        Some(Self { early: answers[last / 2], late: answers[answers.len() / 2], asked_at })
    }
}

/// An entry of the log about a key. The order of the variants and their fields is part of the protocol.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    /// A claim at level 1. `at` is the time by the claimant's clock.
    Claim { key: RunKey, runner: Name, at: Timestamp },
    /// The end of a claim's run. Without a state the run never began, and the key is free again.
    End { key: RunKey, claim: MessageId, state: Option<RunState> },
    /// A claim from level 2 on, which also has the voters' `time`.
    TimedClaim { key: RunKey, runner: Name, at: Timestamp, time: ClaimTime },
    /// The caller of a claim knows that it has won. The claim alone does not show that, because one that has timed out
    /// can be confirmed ahead of its withdrawal.
    Begin { key: RunKey, claim: MessageId },
    /// A timed claim from level 3 on. Its `family` identifies the recurring job, so that a more frequent one does not
    /// push its key out.
    FamilyClaim { key: RunKey, runner: Name, at: Timestamp, time: ClaimTime, family: Family },
}

impl Step {
    /// Returns the first level that has this step.
    pub(crate) fn level(&self) -> Level {
        match self {
            Self::Claim { .. } | Self::End { .. } => Level::ONE,
            Self::TimedClaim { .. } | Self::Begin { .. } => Level::TWO,
            Self::FamilyClaim { .. } => Level::THREE,
        }
    }

    pub(crate) fn is_step(body: &[u8]) -> bool {
        body.starts_with(&IN_HISTORY)
    }

    pub(crate) fn read(body: &[u8]) -> Option<Self> {
        overlay::decode(body.strip_prefix(&IN_HISTORY)?).ok()
    }

    pub(crate) fn to_body(&self) -> Bytes {
        overlay::encode(&(IN_HISTORY, self)).expect("a key and a name fit a message").into()
    }
}
