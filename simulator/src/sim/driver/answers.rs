//! Plays the callers of a member: it acts on the answers to their requests, checks them, and keeps them for tests.

use chat::Chat;
use member::{Answer, Output, RequestNumber};

use super::Driver;

impl Driver<'_> {
    pub(super) fn handle_answer_to(&mut self, request: RequestNumber, answer: Answer) {
        match &answer {
            Answer::Claimed(verdict) if self.observer.invariants_mut().cron.is_caller(request) => {
                return self.handle_cron_verdict(request, verdict);
            }
            Answer::Claimed(verdict) => self.handle_verdict(request, verdict),
            Answer::Keyspace(response) => {
                let is_awaited = self.handle_response(request, response);
                if !is_awaited {
                    return;
                }
            }
            Answer::Alert(outcome) => self.check_alert_answer(request, *outcome),
            Answer::Edited(Ok((correction, _))) => self.check_edit(*correction),
            Answer::VotersChanged(_) => {
                // This very step may have confirmed the change, which the observer has not seen yet.
                let verdict = self.observer.check_voters(self.process, self.others, self.disks);
                self.check(verdict);
            }
            Answer::Settled(settlement) => {
                let restart = |records| Chat::new(self.process.info.id, records, self.scheduler.now());
                let is_stored = |guest| self.disks.all().any(|disk| restart(disk.records()).guests().is_removed(guest));
                let verdict = self.observer.invariants_mut().verdicts.note_settled(request, settlement, is_stored);
                self.check(verdict);
            }
            Answer::MessageSettled(_)
            | Answer::CaughtUp(_)
            | Answer::HostsAnswered(_)
            | Answer::LeadExplained(_)
            | Answer::FilesCounted(_)
            | Answer::FilesSearched(_)
            | Answer::Readiness(_) => self.invariants().verdicts.note(request, answer.clone()),
            // Only the observer has a use for these.
            Answer::Members(_)
            | Answer::Renamed(_)
            | Answer::Removed(_)
            | Answer::Allowed(_)
            | Answer::Calculated(_)
            | Answer::Requested(_)
            | Answer::Proposed(_)
            | Answer::Voted(_)
            | Answer::RunEnded
            | Answer::Runs(_)
            | Answer::RerunJob
            | Answer::Edited(Err(_))
            | Answer::GuestRemoved { .. }
            | Answer::Placed { .. }
            | Answer::Upgraded(_)
            | Answer::HandedOver(_)
            | Answer::GivenUp(_)
            | Answer::TakenOver(_)
            | Answer::ClocksCompared(_) => {}
        }
        self.report(Output::Answer(request, answer));
    }
}
