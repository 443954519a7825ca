//! One command that gives up voters, from the request to its verdict.
//!
//! Suppose that Ana gives up Ben's lost laptop. The attempt has Ben removed if she has asked for that, and then asks
//! the leader again and again to go on without him. No answer of the leader means success. The attempt succeeds only
//! once a read barrier has passed, which proves that a majority confirms messages again.

use std::time::{Duration, Instant};

use group::{Group, Now, RemoveError};
use history::TakeoverRefusal;
use overlay::PeerId;

use super::message::{Request, TICKET_LIFETIME, TakeoverReply};
use super::target::LostMember;
use crate::lost::GiveUpError;
use crate::operations::has_passed;

/// The longest wait for the verdict. It leaves time for an election, and ends before the page stops waiting.
const VERDICT_TIMEOUT: Duration = Duration::from_secs(15);

/// The pause between two requests to the leader.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Clone, Debug)]
pub(super) struct Attempt {
    lost: Vec<PeerId>,
    deadline: Instant,
    /// The first barrier that was requested. Once it is passed, a majority has followed the leader.
    barrier: Option<u64>,
    /// Why the leader has refused the last attempt, which is the verdict if the time runs out.
    refusal: Option<TakeoverRefusal>,
    phase: Phase,
}

#[derive(Clone, Debug)]
enum Phase {
    /// The group is asking the leader for the removal, with a shorter deadline of its own.
    Removing,
    /// The next request is due at this time.
    Due {
        at: Instant,
        ticket: Option<u64>,
    },
    /// A request waits for its answer.
    Asking,
    Failed(GiveUpError),
}

/// What an attempt does next.
pub(super) enum Step {
    Ask(PeerId, Request),
    Pause,
    Finish(Result<(), GiveUpError>),
}

impl Attempt {
    pub(super) fn new(lost: Vec<PeerId>, now: Instant) -> Self {
        let phase = Phase::Due { at: now, ticket: None };
        Self { lost, deadline: now + VERDICT_TIMEOUT, barrier: None, refusal: None, phase }
    }

    pub(super) fn with_removal(request: u64, lost: LostMember, group: &mut Group, now: Now) -> Self {
        let mut attempt = Self::new(vec![lost.id], now.instant);
        if !group.register().is_barred(lost.id) {
            group.remove_absent(request, lost.id, lost.name, now);
            attempt.phase = Phase::Removing;
        }
        attempt
    }

    pub(super) fn handle_removal(&mut self, outcome: &Result<PeerId, RemoveError>, now: Instant) {
        self.phase = match outcome {
            Ok(_) => Phase::Due { at: now, ticket: None },
            Err(error) => Phase::Failed(GiveUpError::NotRemoved(error.clone())),
        };
    }

    /// Takes the leader's answer, or `None` if that is lost.
    pub(super) fn handle_answer(&mut self, answer: Option<TakeoverReply>, group: &Group, now: Instant) {
        match answer {
            Some(TakeoverReply::Refused(refusal)) => self.refusal = Some(refusal),
            Some(TakeoverReply::Wait) => self.refusal = None,
            _ => {}
        }
        self.phase = match answer {
            Some(TakeoverReply::Ticket(ticket)) => Phase::Due { at: now, ticket: Some(ticket) },
            Some(TakeoverReply::Awaited(voters)) => {
                let voters = voters.into_iter().map(|(id, name)| group.voter_view().describe(id, name));
                Phase::Failed(GiveUpError::Awaited(voters.collect()))
            }
            Some(TakeoverReply::Wait | TakeoverReply::Refused(_)) | None => {
                Phase::Due { at: now + RETRY_INTERVAL, ticket: None }
            }
        };
    }

    pub(super) fn advance(&mut self, group: &mut Group, now: Now) -> Option<Step> {
        match self.phase {
            Phase::Removing => None,
            Phase::Failed(ref error) => Some(Step::Finish(Err(error.clone()))),
            _ if self.is_confirming(group) => Some(Step::Finish(Ok(()))),
            _ if self.deadline <= now.instant => {
                let error = match self.refusal {
                    Some(refusal) => GiveUpError::LeaderUnable(refusal),
                    None => GiveUpError::Unfinished(group.voter_view().awaited().voters),
                };
                Some(Step::Finish(Err(error)))
            }
            Phase::Due { at, ticket } if at <= now.instant => Some(self.ask(ticket, group, now)),
            Phase::Due { .. } | Phase::Asking => None,
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        match self.phase {
            Phase::Removing | Phase::Failed(_) => None,
            Phase::Due { at, .. } => Some(at.min(self.deadline)),
            Phase::Asking => Some(self.deadline),
        }
    }

    fn ask(&mut self, ticket: Option<u64>, group: &mut Group, now: Now) -> Step {
        // The group stops asking for a barrier unless it is reminded.
        self.barrier.get_or_insert(group.request_barrier(now));
        let is_in_time = now.instant + TICKET_LIFETIME <= self.deadline;
        match group.leader() {
            Some(leader) if is_in_time => {
                self.phase = Phase::Asking;
                Step::Ask(leader.id, Request { lost: self.lost.clone(), ticket })
            }
            _ => {
                self.phase = Phase::Due { at: now.instant + RETRY_INTERVAL, ticket: None };
                Step::Pause
            }
        }
    }

    /// Returns true once messages are confirmed, and this member's log has them.
    fn is_confirming(&self, group: &Group) -> bool {
        let is_proved = self.barrier.is_some_and(|barrier| has_passed(barrier, group));
        group.has_quorum() && group.voters() > 0 && is_proved
    }
}
