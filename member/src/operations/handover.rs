//! The wait for a successor, after the leader was asked to step down.

use std::time::{Duration, Instant};

use group::service::StepDownError;
use group::{Group, Leader, Name};
use overlay::PeerId;

use crate::work::Work;

/// The longest wait for a successor, once the lease is released.
const SUCCESSION_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Debug)]
pub(crate) struct Handover {
    former: Option<PeerId>,
    /// The key of the heir's name, if one was named.
    heir: Option<String>,
    /// `None` while the leader waits for its work to stop, which has a limit of its own.
    deadline: Option<Instant>,
}

impl Handover {
    pub(crate) fn new(heir: Option<&str>, group: &Group) -> Self {
        Self { former: group.leader().map(|leader| leader.id), heir: heir.map(Name::key_of), deadline: None }
    }

    pub(super) fn poll(&mut self, work: &Work, group: &Group, now: Instant) -> Option<Result<Leader, StepDownError>> {
        if work.is_leader_releasing(group) {
            self.deadline = None;
            return None;
        }
        let deadline = *self.deadline.get_or_insert(now + SUCCESSION_TIMEOUT);
        match group.recorded_leader() {
            // The heir may have led all along.
            Some(leader) if Some(leader.id) != self.former || Some(leader.name.key()) == self.heir => Some(Ok(leader)),
            Some(leader) if leader.me => Some(Err(StepDownError::Declined)),
            _ => (deadline <= now).then_some(Err(StepDownError::Declined)),
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.deadline
    }
}
