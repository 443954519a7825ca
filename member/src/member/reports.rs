//! The questions about a member's health that it cannot answer without the others.
//!
//! An operator runs `doctor` on one host, but the full disk or the wrong clock may be on another. Each question here
//! asks the peers, and returns at once. The result follows among the member's outputs, under the caller's `request`
//! number.

use std::time::Duration;

use group::{Group, Now};
use services::read_barrier::ReadBarrier;
use services::work::Work;

use super::Member;
use crate::inquiries::Inquiries;
use crate::operations::{Operation, Operations};
#[cfg(doc)]
use crate::output::AppAction;
use crate::output::{Answer, Outbox, Output};
use crate::reports::HostReport;

/// The longest wait for the proof that a member is current.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// The questions of one member to the others, for `status` and `doctor`.
#[derive(Debug)]
pub struct Reports<'a> {
    inquiries: &'a mut Inquiries,
    operations: &'a mut Operations,
    work: &'a Work,
    group: &'a mut Group,
    outbox: &'a mut Outbox,
}

impl Member {
    /// Returns the questions that this member can ask the others about their health.
    pub fn reports(&mut self) -> Reports<'_> {
        Reports {
            inquiries: &mut self.inquiries,
            operations: &mut self.operations,
            work: &self.work,
            group: &mut self.group,
            outbox: &mut self.outbox,
        }
    }
}

impl Reports<'_> {
    /// Waits until this member has all that is confirmed anywhere, old messages included. [`Answer::CaughtUp`] follows.
    pub fn catch_up(&mut self, request: u64, now: Now) {
        // With the voters in reach, a quorum is only an election away.
        if !self.group.has_quorum() && !self.group.missing_voters().is_empty() && self.group.leader().is_some() {
            return self.outbox.push_back(Output::Answer(request, Answer::CaughtUp(None)));
        }
        self.operations.add(request, Operation::CatchUp(ReadBarrier::begin(CATCH_UP_TIMEOUT, self.group, now)));
    }

    /// Asks the other hosts for their findings. [`Answer::HostsAnswered`] follows.
    pub fn ask_hosts(&mut self, request: u64, now: Now) {
        self.inquiries.ask_hosts(request, self.group, self.outbox, now.instant);
    }

    /// Asks the other hosts for the time. [`Answer::ClocksCompared`] follows.
    pub fn compare_clocks(&mut self, request: u64, now: Now) {
        self.inquiries.ask_clocks(request, self.group, self.outbox, now.instant);
    }

    /// Takes the answer to [`AppAction::ExamineHost`].
    pub fn handle_host_report(&mut self, report: HostReport) {
        self.inquiries.handle_report(report, self.outbox);
    }

    /// Finds out why the highest rank does not lead, unless it does. [`Answer::LeadExplained`] follows.
    pub fn explain_lead(&mut self, request: u64, now: Now) {
        self.inquiries.ask_lead(request, self.work, self.group, self.outbox, now.instant);
    }
}
