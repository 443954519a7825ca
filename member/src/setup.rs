//! The settings and the stored data with which a member starts.
//!
//! A member does no I/O. After a restart, the driver therefore reads the data directory first, and hands over what it
//! has found, such as the stored log and the latest snapshot, together with what this host is set up to do.

use chat::StoredAuthor;
use chat::backfill::Limit;
use group::Recovered;
use group::service::{Machine, Service};
use history::Gaps;
use services::state::{Image, Snapshot};
use services::work::WorkSetup;

use crate::presence::PresenceFile;

/// What a member starts from, beside the group's [`Settings`](group::Settings).
#[derive(Clone, Debug, Default)]
pub struct Setup {
    /// The settings for fixed voters.
    pub service: Service,
    /// The rest of what the disk kept, if there is a disk.
    pub recovered: Option<Recovered>,
    /// The chat's settings, and the stored records.
    pub chat: chat::Setup,
    /// The latest stored message of each author.
    pub authors: Vec<StoredAuthor>,
    /// The index after which the disk has all entries.
    pub log_base: u64,
    /// The indexes up to there whose messages it lacks.
    pub gaps: Gaps,
    /// The snapshot that the state machine has loaded, or the default if it had none. `None` without a state machine.
    pub snapshot: Option<Snapshot>,
    /// The content of that snapshot, if the state machine is the keyspace.
    pub keyspace: Option<Image>,
    /// How much of the log to keep. `None` keeps it all.
    pub keep: Option<Limit>,
    /// The member's job and checks.
    pub work: WorkSetup,
    /// True if the driver checks its files and saved state for rot when the member asks.
    pub audits: bool,
    /// True if no person sits at the member.
    pub is_headless: bool,
    /// True if the member posts failed runs and stalled work to the chat.
    pub announces: bool,
    /// The presence file that the driver has written and locked, if it keeps one.
    pub presence: Option<PresenceFile>,
}

impl Setup {
    pub(crate) fn machine(&self) -> Option<Machine> {
        self.snapshot.map(|_| if self.keyspace.is_some() { Machine::Keyspace } else { Machine::Program })
    }
}
