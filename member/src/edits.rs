//! The wait within an edit. The earlier text is retracted only once its correction is [safe](crate::safety), so an
//! interrupted edit leaves one or both texts, and never neither.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use chat::{Chat, EditError};
use group::Group;
use group::extension::Extension;
use history::MessageId;

use crate::output::{Outbox, Output};
use crate::safety::Safety;

/// How long the author waits. A member that has forwarded the command waits twice as long.
const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Debug)]
pub(crate) struct Edits {
    safety: Safety<Edit>,
    /// The corrections that were not safe in time, and get another chance once they are confirmed. The backlog of
    /// unconfirmed messages bounds their number.
    overdue: BTreeSet<MessageId>,
}

#[derive(Clone, Copy, Debug)]
struct Edit {
    correction: MessageId,
    /// `None` once the author has had an answer.
    request: Option<u64>,
}

impl Edits {
    pub(crate) fn new(has_disk: bool, seed: u64) -> Self {
        Self { safety: Safety::new(has_disk, seed, 1 << 62), overdue: BTreeSet::new() }
    }

    pub(crate) fn watch(&mut self, request: Option<u64>, correction: MessageId, now: Instant) {
        self.safety.watch(correction, Edit { correction, request }, now + TIMEOUT);
    }

    /// Returns true if the input concerns nobody else.
    pub(crate) fn handle_extension(&mut self, extension: &Extension) -> bool {
        self.safety.handle_extension(extension)
    }

    pub(crate) fn handle_synced(&mut self, ticket: u64) {
        self.safety.handle_synced(ticket);
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.overdue.is_empty() && self.safety.is_idle()
    }

    /// Returns true if there was work.
    pub(crate) fn poll(&mut self, chat: &mut Chat, group: &Group, outbox: &mut Outbox, now: Instant) -> bool {
        while let Some(&correction) = self.overdue.iter().find(|id| group.has_quorum() && group.has_confirmed(**id)) {
            self.overdue.remove(&correction);
            self.watch(None, correction, now);
        }
        let ended = self.safety.poll(group, outbox, now);
        for &(Edit { correction, request }, safety) in &ended {
            let outcome = match safety {
                Ok(()) => Ok((correction, chat.finish_edit(correction, now))),
                Err(_) => Err(EditError::Unfinished),
            };
            if let Some(request) = request {
                self.overdue.extend(outcome.is_err().then_some(correction));
                outbox.push_back(Output::Edited(request, outcome));
            }
        }
        !ended.is_empty() || !outbox.is_empty()
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.safety.poll_timeout()
    }
}
