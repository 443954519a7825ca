//! The settings and the stored data with which a member starts.

use chat::{FileLimits, Record, StoredAuthor};
use group::Recovered;
use group::service::{Machine, Service};
use history::Gaps;

use crate::call::PagingSetup;
use crate::chat_layer::Reading;
use crate::presence::PresenceFile;
use crate::retention::Limit;
use crate::task::{Image, Snapshot};
use crate::work::WorkSetup;

/// What a member starts from, beside the group's [`Settings`](group::Settings).
#[derive(Clone, Debug, Default)]
pub struct Setup {
    /// The settings for fixed voters.
    pub service: Service,
    /// The rest of what the disk kept, if there is a disk.
    pub recovered: Option<Recovered>,
    /// The chat's stored records, in the order in which they were stored.
    pub records: Vec<Record>,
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
    /// The limits on guests' files.
    pub files: FileLimits,
    /// True if the driver holds files, and the member should replace their lost copies.
    pub repairs_files: bool,
    /// True if the member should also copy every recent small file, unless its group has fixed voters.
    pub takes_extra_copies: bool,
    /// True if the driver is meant to hold no files, so that it lacks none.
    pub refuses_files: bool,
    /// True if the driver checks its files and saved state for rot when the member asks.
    pub audits: bool,
    /// How private messages reach the member's reader.
    pub reading: Reading,
    /// True if no person sits at the member.
    pub is_headless: bool,
    /// True if the member posts failed runs and stalled work to the chat.
    pub announces: bool,
    /// True if guests get their private messages from their [records](crate::personal), and not as the group's outputs.
    pub serves_devices: bool,
    /// True if the driver can [page](crate::AppAction::Page) accounts.
    pub is_pager: bool,
    /// Whom else it pages, and how often.
    pub paging: PagingSetup,
    /// The presence file that the driver has written and locked, if it keeps one.
    pub presence: Option<PresenceFile>,
}

impl Setup {
    pub(crate) fn pages(&self) -> bool {
        self.is_pager || self.paging.owner.is_some()
    }

    pub(crate) fn machine(&self) -> Option<Machine> {
        self.snapshot.map(|_| if self.keyspace.is_some() { Machine::Keyspace } else { Machine::Program })
    }
}
