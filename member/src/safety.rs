//! The wait until an alert or a correction would survive the death of this member.
//!
//! With a quorum, that is its confirmation. Alerts matter most when hosts are down, so without a quorum it is enough that
//! the message is on this member's disk or, if that is slow, at a second member. The second member is also needed
//! if this one has no disk and may have confirmed the message by itself.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::{AlertError, AlertRequest, TAG_ALERT};
use group::Group;
use group::extension::Extension;
use history::MessageId;

use crate::output::{Outbox, Output};
use crate::rpc::Rpc;

/// How long a peer may take to say whether it has a message.
const QUESTION_TIMEOUT: Duration = Duration::from_millis(500);

/// How long the own disk may take before a peer's memory will do. One power cut can hit both members.
const DISK_PATIENCE: Duration = Duration::from_millis(250);

/// The pause before the peers are asked again. The question may have overtaken the message.
const QUESTION_INTERVAL: Duration = Duration::from_millis(20);

/// The messages that are not safe yet, each with a caller `C` that waits for it.
#[derive(Clone, Debug)]
pub(crate) struct Safety<C> {
    has_disk: bool,
    /// The waits by their tickets, which also identify their syncs and questions.
    waits: BTreeMap<u64, Wait<C>>,
    last_ticket: u64,
    questions: Rpc<u64>,
}

#[derive(Clone, Debug)]
struct Wait<C> {
    message: MessageId,
    caller: C,
    deadline: Instant,
    phase: Phase,
}

#[derive(Clone, Copy, Debug)]
enum Phase {
    /// There is a quorum, which should confirm the message.
    Confirming,
    /// The peers have been asked whether they have it. From here on the disk, if there is one, is syncing.
    Asking {
        unanswered: usize,
    },
    /// None of them had it, or the disk goes first.
    Pausing {
        until: Instant,
    },
    /// No peer is reachable, which leaves the disk.
    Syncing,
    Done(Result<(), AlertError>),
}

impl<C: Copy> Safety<C> {
    /// All instances share the disk and a tag, so each needs a `start` for its numbers that is far from the others'.
    pub(crate) fn new(has_disk: bool, seed: u64, start: u64) -> Self {
        Self { has_disk, waits: BTreeMap::new(), last_ticket: start, questions: Rpc::new(TAG_ALERT, seed ^ start) }
    }

    pub(crate) fn watch(&mut self, message: MessageId, caller: C, deadline: Instant) {
        self.last_ticket += 1;
        self.waits.insert(self.last_ticket, Wait { message, caller, deadline, phase: Phase::Confirming });
    }

    pub(crate) fn handle_extension(&mut self, extension: &Extension) -> bool {
        self.questions.handle_extension(extension)
    }

    pub(crate) fn handle_synced(&mut self, ticket: u64) {
        if let Some(wait) = self.waits.get_mut(&ticket) {
            wait.phase = Phase::Done(Ok(()));
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.waits.is_empty() && self.questions.is_idle()
    }

    /// Advances every wait, and returns the callers of those that have ended.
    pub(crate) fn poll(
        &mut self,
        group: &Group,
        outbox: &mut Outbox,
        now: Instant,
    ) -> Vec<(C, Result<(), AlertError>)> {
        self.take_answers(now);
        let mut ended = Vec::new();
        self.waits.retain(|&ticket, wait| {
            let mut ask_peers = |outbox: &mut Outbox| {
                let question = AlertRequest::Holds(wait.message);
                match self.questions.ask_all(&question, ticket, now + QUESTION_TIMEOUT, outbox) {
                    0 if self.has_disk => Phase::Syncing,
                    0 => Phase::Done(Err(AlertError::Unsafe)),
                    unanswered => Phase::Asking { unanswered },
                }
            };
            let is_confirmed = group.has_confirmed(wait.message);
            wait.phase = match wait.phase {
                done @ Phase::Done(_) => done,
                _ if is_confirmed && (self.has_disk || !needs_witness(group)) => Phase::Done(Ok(())),
                _ if wait.deadline <= now => Phase::Done(Err(AlertError::Unsafe)),
                Phase::Confirming if is_confirmed || !group.has_quorum() => {
                    if self.has_disk {
                        outbox.push_back(Output::SyncMessages(ticket));
                        Phase::Pausing { until: now + DISK_PATIENCE }
                    } else {
                        ask_peers(outbox)
                    }
                }
                Phase::Pausing { until } if until <= now => ask_peers(outbox),
                unchanged => unchanged,
            };
            let Phase::Done(outcome) = wait.phase else { return true };
            ended.push((wait.caller, outcome));
            false
        });
        ended
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        let due = |wait: &Wait<C>| match wait.phase {
            Phase::Pausing { until } => until.min(wait.deadline),
            _ => wait.deadline,
        };
        self.waits.values().map(due).chain(self.questions.poll_timeout()).min()
    }

    pub(crate) fn len(&self) -> usize {
        self.waits.len()
    }

    fn take_answers(&mut self, now: Instant) {
        while let Some(question) = self.questions.poll(now) {
            let Some(wait) = self.waits.get_mut(&question.purpose) else { continue };
            let Phase::Asking { unanswered } = wait.phase else { continue };
            wait.phase = match question.answer::<Result<(), AlertError>>() {
                Some(Ok(())) => Phase::Done(Ok(())),
                _ if unanswered > 1 => Phase::Asking { unanswered: unanswered - 1 },
                _ => Phase::Pausing { until: now + QUESTION_INTERVAL },
            };
        }
    }
}

/// Returns true if a confirmed message may be at this member alone, and another member could vouch for it.
///
/// From three voters on, every quorum has two. A member that is the whole group has nobody to wait for.
fn needs_witness(group: &Group) -> bool {
    group.voters() < 3 && (!group.has_quorum() || !group.partners().is_empty())
}
