//! The questions about a member's health that it cannot answer without the others.

use std::time::Duration;

use group::Now;
use overlay::PeerId;

use super::Member;
use crate::catch_up::CatchUp;
use crate::operations::Operation;
use crate::output::Output;
use crate::reports::{HostReport, PagerOptions};

/// The longest wait for the proof that a member is current.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

#[doc(hidden)]
impl Member {
    /// Waits until this member has all that is confirmed anywhere. [`Output::CaughtUp`] follows.
    pub fn catch_up(&mut self, request: u64, now: Now) {
        // With the voters in reach, a quorum is only an election away.
        if !self.group.has_quorum() && !self.group.missing_voters().is_empty() && self.group.leader().is_some() {
            return self.outbox.push_back(Output::CaughtUp(request, None));
        }
        self.operations.add(request, Operation::CatchUp(CatchUp::begin(CATCH_UP_TIMEOUT, &mut self.group, now)));
    }

    /// Checks that a rollout may go on, which needs this member's copies of files too. [`Output::Readiness`] follows.
    pub fn check_readiness(&mut self, request: u64, now: Now) {
        self.files.check_readiness(request, &self.group, &mut self.outbox, now.instant);
    }

    /// Counts the files that need a copy here. [`Output::FilesCounted`] follows.
    pub fn count_missing_files(&mut self, request: u64, now: Now) {
        self.files.count_missing(request, &mut self.outbox, now.instant);
    }

    /// Counts the files of which only this peer has a copy in reach, as those at risk. [`Output::FilesCounted`] follows.
    pub fn count_files_only_at(&mut self, request: u64, holder: PeerId, now: Now) {
        self.files.count_only_at(request, holder, now.instant);
    }

    /// Asks the other hosts for their findings. [`Output::HostsAnswered`] follows.
    pub fn ask_hosts(&mut self, request: u64, now: Now) {
        self.inquiries.ask_hosts(request, &self.group, &mut self.outbox, now.instant);
    }

    /// Asks the other hosts for the time. [`Output::ClocksCompared`] follows.
    pub fn compare_clocks(&mut self, request: u64, now: Now) {
        self.inquiries.ask_clocks(request, &self.group, &mut self.outbox, now.instant);
    }

    /// Returns how this member pages accounts, if it does.
    pub fn pager_options(&self) -> Option<&PagerOptions> {
        self.people.pager_options.as_ref()
    }

    /// Takes the answer to [`Output::ExamineHost`].
    pub fn handle_host_report(&mut self, report: HostReport) {
        self.inquiries.handle_report(report, &mut self.outbox);
    }

    /// Finds out why the highest rank does not lead, unless it does. [`Output::LeadExplained`] follows.
    pub fn explain_lead(&mut self, request: u64, now: Now) {
        self.inquiries.ask_lead(request, &self.work, &self.group, &mut self.outbox, now.instant);
    }
}
