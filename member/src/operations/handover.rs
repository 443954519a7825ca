//! The wait for a successor, after the leader was asked to step down.
//!
//! An operator who moves the lead to `b` before a reboot needs to know that it has arrived there. The old leader first
//! stops its work and releases its lease, and the timeout runs only from then. The command succeeds when the named heir
//! leads, or any other member if none was named.

use std::time::{Duration, Instant};

use group::service::StepDownError;
use group::{Group, Leader, Name};
use overlay::PeerId;
use services::work::Work;

/// The longest wait for a successor, once the lease is released.
const SUCCESSION_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Debug)]
pub(crate) struct Handover {
    former: Option<PeerId>,
    /// The heir's name or id, if one was given.
    heir: Option<String>,
    /// `None` while the leader waits for its work to stop, which has a limit of its own.
    deadline: Option<Instant>,
}

impl Handover {
    pub(crate) fn new(heir: Option<&str>, group: &Group) -> Self {
        Self { former: group.leader().map(|leader| leader.id), heir: heir.map(str::to_owned), deadline: None }
    }

    pub(super) fn poll(&mut self, work: &Work, group: &Group, now: Instant) -> Option<Result<Leader, StepDownError>> {
        if let Some(name) = work.unstoppable_leader(group)
            && group.leader().map(|leader| leader.id) == self.former
        {
            return Some(Err(StepDownError::Unstoppable(name)));
        }
        if work.is_leader_releasing(group) {
            self.deadline = None;
            return None;
        }
        let deadline = *self.deadline.get_or_insert(now + SUCCESSION_TIMEOUT);
        let is_late = deadline <= now;
        let Some(leader) = group.recorded_leader() else { return is_late.then_some(Err(StepDownError::Declined)) };
        let has_moved = Some(leader.id) != self.former;
        match &self.heir {
            // This includes an heir that has led all along.
            Some(heir) if Name::key_of(heir) == leader.name.key() || Name::id_in(heir) == Some(leader.id) => {
                Some(Ok(leader))
            }
            // The lead may only be passing through that member.
            Some(_) if has_moved => is_late.then_some(Err(StepDownError::Superseded(leader.name))),
            None if has_moved => Some(Ok(leader)),
            _ => (leader.me || is_late).then_some(Err(StepDownError::Declined)),
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.deadline
    }
}
