//! An operator's commands that take several steps, and succeed only once their effect is established.

mod handover;
mod upgrade;
mod voters;

use std::time::Instant;

use group::{Group, Now};

pub(crate) use self::handover::Handover;
pub(crate) use self::upgrade::Upgrade;
pub(crate) use self::voters::{VoterChange, has_passed};
use crate::backfill::Backfill;
use crate::catch_up::ReadBarrier;
use crate::output::{Answer, Outbox, Output};
use crate::work::Work;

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
                Operation::CatchUp(wait) => wait.poll_whole(backfill, group, now.instant).map(Answer::CaughtUp),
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
