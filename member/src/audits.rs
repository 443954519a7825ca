//! The pace at which a member has its saved state and its copies of files checked for rot. The store audits itself.
//!
//! Nothing here is urgent, so it sets no timer, and acts when the member is awake anyway.

use std::time::{Duration, Instant};

use chat::FileId;
use chat::output::FileAction;
use services::state::Snapshot;

use crate::output::{AppAction, Output};

/// The average pace. It covers the default quota of files in under six hours, unless they are small.
const BYTES_PER_SECOND: u64 = 128 * 1024;

/// The least pause before each file, which bounds the cost of small ones.
const FILE_PAUSE: Duration = Duration::from_secs(1);

/// The pause between two passes over the files.
const PASS_PAUSE: Duration = Duration::from_secs(3600);

/// The least pause before each check of the state.
const STATE_PAUSE: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub(crate) struct Audits {
    seed: u64,
    state_due: Instant,
    file_due: Instant,
    pass: Pass,
}

#[derive(Clone, Debug)]
enum Pass {
    Resting,
    Listing,
    /// The files that are left, with their sizes.
    Checking(Vec<(FileId, u64)>),
}

impl Audits {
    pub(crate) fn new(seed: u64, now: Instant) -> Self {
        Self { seed, state_due: now + STATE_PAUSE, file_due: now + FILE_PAUSE, pass: Pass::Resting }
    }

    pub(crate) fn handle_list(&mut self, files: &[(FileId, u64)]) {
        if matches!(self.pass, Pass::Listing) {
            let mut left = files.to_vec();
            // A member that restarts often would never reach the last files if it always began with the same one.
            left.rotate_left(self.seed.checked_rem(files.len() as u64).unwrap_or(0) as usize);
            self.pass = Pass::Checking(left);
        }
    }

    pub(crate) fn poll(&mut self, saved: Option<Snapshot>, now: Instant) -> Option<Output> {
        if let Some(saved) = saved
            && self.state_due <= now
        {
            self.state_due = now + STATE_PAUSE + reading_time(saved.size);
            return Some(Output::App(AppAction::AuditState));
        }
        match &mut self.pass {
            Pass::Resting if self.file_due <= now => {
                self.pass = Pass::Listing;
                Some(Output::File(FileAction::List))
            }
            Pass::Checking(left) if self.file_due <= now => {
                let Some((file, size)) = left.pop() else {
                    self.pass = Pass::Resting;
                    self.file_due = now + PASS_PAUSE;
                    return None;
                };
                self.file_due = now + FILE_PAUSE + reading_time(size);
                Some(Output::File(FileAction::Audit(file)))
            }
            Pass::Resting | Pass::Listing | Pass::Checking(_) => None,
        }
    }
}

fn reading_time(bytes: u64) -> Duration {
    Duration::from_secs(bytes / BYTES_PER_SECOND)
}
