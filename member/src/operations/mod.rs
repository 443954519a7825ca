//! An operator's commands that take several steps, and succeed only once their effect is established.
//!
//! Asking the leader to step down, for example, is not enough: the command is answered when a successor leads.
//!
//! - `handover` waits for that successor.
//! - `upgrade` waits until the group has switched to a newer version of its rules.
//! - `voters` changes the number of voters.
//!
//! The wait until this member has caught up with the others is in this file.

mod handover;
mod upgrade;
mod voters;

use std::time::Instant;

use chat::backfill::Backfill;
use group::{Group, Now};
use services::read_barrier::ReadBarrier;
use services::work::Work;

pub(crate) use self::handover::Handover;
pub(crate) use self::upgrade::Upgrade;
pub(crate) use self::voters::{VoterChange, has_passed};
use crate::output::{Answer, Outbox, Output};

/// The operations under way, each with the number of its request. Each ends by a deadline.
#[derive(Clone, Debug, Default)]
pub(crate) struct Operations(Vec<(u64, Operation)>);

#[derive(Clone, Debug)]
pub(crate) enum Operation {
    CatchUp(ReadBarrier),
    Handover(Handover),
    Upgrade(Upgrade),
    Voters(VoterChange),
}

impl Operations {
    pub(crate) fn add(&mut self, request: u64, operation: Operation) {
        self.0.push((request, operation));
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.0.is_empty()
    }

    /// Advances the operations, and reports the verdicts. Returns true if there was any work.
    pub(crate) fn poll(
        &mut self,
        work: &Work,
        backfill: &Backfill,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> bool {
        let mut has_worked = false;
        self.0.retain_mut(|(request, operation)| {
            let verdict = match operation {
                Operation::CatchUp(wait) => poll_catch_up(wait, backfill, group, now.instant).map(Answer::CaughtUp),
                Operation::Handover(handover) => handover.poll(work, group, now.instant).map(Answer::HandedOver),
                Operation::Upgrade(upgrade) => upgrade.verdict(group, now.instant).map(Answer::Upgraded),
                Operation::Voters(change) => {
                    has_worked |= change.advance(group, now);
                    change.verdict().map(Answer::VotersChanged)
                }
            };
            let Some(verdict) = verdict else { return true };
            outbox.push_back(Output::Answer(*request, verdict));
            has_worked = true;
            false
        });
        has_worked
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        let deadlines = self.0.iter().filter_map(|(_, operation)| match operation {
            Operation::CatchUp(wait) => Some(wait.deadline),
            Operation::Handover(handover) => handover.poll_timeout(),
            Operation::Upgrade(upgrade) => Some(upgrade.deadline()),
            Operation::Voters(change) => change.poll_timeout(),
        });
        deadlines.min()
    }
}

/// Returns the verdict of a barrier, but the member must also have the older messages that the others offer.
fn poll_catch_up(barrier: &mut ReadBarrier, backfill: &Backfill, group: &Group, now: Instant) -> Option<Option<u64>> {
    let verdict = barrier.poll(group, now)?;
    if backfill.holes(group).backfill().is_empty() {
        return Some(verdict);
    }
    if barrier.deadline <= now { Some(None) } else { None }
}
