//! A change of the number of voters, from the request to its verdict.
//!
//! | verdict | what the operator may conclude |
//! | --- | --- |
//! | `Ok` | The group had that many voters at some moment between the request and the verdict. |
//! | `Unfinished` | Nothing yet: the change may still complete. |
//! | `Busy` | Another change is in the way, or has followed this one. |
//! | any other error | This request has changed nothing, and never will. |

use std::time::{Duration, Instant};

use group::service::{VoterCount, VotersError};
use group::{Group, Now};
use history::MessageId;
use services::once::confirm_timeout;

/// How long members that have just started get to report, before a change is refused because of them.
const REPORT_TIMEOUT: Duration = Duration::from_secs(3);

/// The longest wait for a change that has begun.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub(crate) struct VoterChange {
    count: VoterCount,
    phase: Phase,
}

#[derive(Clone, Debug)]
enum Phase {
    /// This member waits until its log has all that was confirmed before the request. From a stale log, it could report
    /// a number of voters that the group no longer has.
    CatchingUp {
        barrier: u64,
        deadline: Instant,
    },
    /// It tries to append the request.
    Requesting {
        deadline: Instant,
    },
    /// It waits for the new voters. There is no `entry` if their number was the goal already.
    Changing {
        entry: Option<MessageId>,
        deadline: Instant,
    },
    Done(Result<(), VotersError>),
}

impl VoterChange {
    pub(crate) fn begin(count: VoterCount, group: &mut Group, now: Now) -> Result<Self, VotersError> {
        group.initial_config().ok_or(VotersError::NeedsVoters)?;
        let barrier = group.request_barrier(now);
        let deadline = now.instant + confirm_timeout(group);
        Ok(Self { count, phase: Phase::CatchingUp { barrier, deadline } })
    }

    /// Enters the next phase if it can, and returns true if it has.
    pub(super) fn advance(&mut self, group: &mut Group, now: Now) -> bool {
        let is_late = self.poll_timeout().is_some_and(|deadline| deadline <= now.instant);
        self.phase = match self.phase {
            Phase::CatchingUp { barrier, .. } if has_passed(barrier, group) => {
                Phase::Requesting { deadline: now.instant + REPORT_TIMEOUT }
            }
            Phase::CatchingUp { .. } if is_late => Phase::Done(Err(VotersError::NoQuorum)),
            Phase::Requesting { .. } => match group.set_voters(self.count, now) {
                Ok(entry) => Phase::Changing { entry, deadline: now.instant + CHANGE_TIMEOUT },
                Err(error) if may_pass(&error) && !is_late => return false,
                Err(error) => Phase::Done(Err(error)),
            },
            Phase::Changing { entry, .. } => {
                // Until the entry is confirmed, the goal is still that of an earlier request.
                let is_confirmed = entry.is_none_or(|entry| group.has_confirmed(entry));
                let confirmed_goal = if is_confirmed { group.voter_goal() } else { None };
                match confirmed_goal {
                    Some((goal, _)) if goal != self.count => Phase::Done(Err(VotersError::Busy(goal))),
                    Some((_, is_reached)) if is_reached => Phase::Done(Ok(())),
                    _ if is_late => Phase::Done(Err(VotersError::Unfinished)),
                    _ => return false,
                }
            }
            Phase::CatchingUp { .. } | Phase::Done(_) => return false,
        };
        true
    }

    pub(super) fn verdict(&self) -> Option<Result<(), VotersError>> {
        if let Phase::Done(verdict) = &self.phase { Some(verdict.clone()) } else { None }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        match self.phase {
            Phase::CatchingUp { deadline, .. } | Phase::Requesting { deadline } | Phase::Changing { deadline, .. } => {
                Some(deadline)
            }
            Phase::Done(_) => None,
        }
    }
}

/// Returns true once this member's log has all that was confirmed before it requested the barrier.
pub(crate) fn has_passed(barrier: u64, group: &Group) -> bool {
    group.barrier().is_some_and(|(number, index)| barrier <= number && index <= group.confirmed())
}

/// Returns true for a refusal that may only mean that a member has just started, and has not reported yet.
fn may_pass(error: &VotersError) -> bool {
    use VotersError::{FounderAbsent, NoQuorum, TooFewSpares, WouldFoundAgain};
    matches!(error, NoQuorum | TooFewSpares { .. } | WouldFoundAgain(_) | FounderAbsent(_))
}
