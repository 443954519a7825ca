//! Plays the callers of a member: it acts on the answers to their requests, checks them, and keeps them for tests.

use chat::Chat;
use chat::output::ChatAnswer;
use group::layer::RequestNumber;
use member::{Answer, Output};
use services::output::ServiceAnswer;

use super::Driver;

impl Driver<'_> {
    pub(super) fn handle_answer_to(&mut self, request: RequestNumber, answer: Answer) {
        match &answer {
            Answer::Service(ServiceAnswer::Claimed(verdict)) => {
                if self.observer.invariants_mut().cron.is_caller(request) {
                    return self.handle_cron_verdict(request, verdict);
                }
                self.handle_verdict(request, verdict);
            }
            Answer::Service(ServiceAnswer::Keyspace(response)) => {
                let is_awaited = self.handle_response(request, response);
                if !is_awaited {
                    return;
                }
            }
            Answer::Chat(answer) => self.handle_chat_answer(request, answer),
            Answer::VotersChanged(_) => {
                // This very step may have confirmed the change, which the observer has not seen yet.
                let verdict = self.observer.check_voters(self.process, self.others, self.disks);
                self.check(verdict);
            }
            Answer::CaughtUp(_) | Answer::HostsAnswered(_) | Answer::LeadExplained(_) => {
                self.invariants().verdicts.note(request, answer.clone());
            }
            // Only the observer has a use for these.
            Answer::Service(ServiceAnswer::RunEnded | ServiceAnswer::Runs(_) | ServiceAnswer::RerunJob)
            | Answer::Members(_)
            | Answer::Renamed(_)
            | Answer::Removed(_)
            | Answer::Allowed(_)
            | Answer::Calculated(_)
            | Answer::Requested(_)
            | Answer::Proposed(_)
            | Answer::Voted(_)
            | Answer::Upgraded(_)
            | Answer::HandedOver(_)
            | Answer::GivenUp(_)
            | Answer::TakenOver(_)
            | Answer::ClocksCompared(_) => {}
        }
        self.report(Output::Answer(request, answer));
    }

    fn handle_chat_answer(&mut self, request: RequestNumber, answer: &ChatAnswer) {
        match answer {
            ChatAnswer::Alert(outcome) => self.check_alert_answer(request, *outcome),
            ChatAnswer::Edited(Ok((correction, _))) => self.check_edit(*correction),
            ChatAnswer::Settled(settlement) => {
                let restart = |records| Chat::new(self.process.info.id, records, self.scheduler.now());
                let is_stored = |guest| self.disks.all().any(|disk| restart(disk.records()).guests().is_removed(guest));
                let verdict = self.observer.invariants_mut().verdicts.note_settled(request, settlement, is_stored);
                self.check(verdict);
            }
            ChatAnswer::MessageSettled(_)
            | ChatAnswer::FilesCounted(_)
            | ChatAnswer::FilesSearched(_)
            | ChatAnswer::Readiness(_) => {
                self.invariants().verdicts.note(request, Answer::Chat(answer.clone()));
            }
            ChatAnswer::Edited(Err(_)) | ChatAnswer::GuestRemoved { .. } | ChatAnswer::Placed { .. } => {}
        }
    }
}
