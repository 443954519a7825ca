//! Answers a member's questions about its host, and keeps the verdicts that it gives.

use chat::Chat;
use member::Output;
use member::reports::{HostReport, Lack};

use super::Driver;

impl Driver<'_> {
    pub(super) fn serve_reports(&mut self, output: &Output) {
        match *output {
            Output::FindLacking(request, ref shared) => {
                let lacking = shared.iter().filter(|file| !self.process.application.files.contains_key(file));
                let lacking: Vec<_> = lacking.map(|&file| Lack { file, was_refused: false }).collect();
                self.call_member(|member, _| member.file_copies().handle_lacking(request, &lacking, false));
            }
            Output::ExamineHost => {
                self.call_member(|member, _| member.reports().handle_host_report(HostReport::default()))
            }
            Output::Settled(request, ref settlement) => {
                let restart = |records| Chat::new(self.process.info.id, records, self.scheduler.now());
                let is_stored = |guest| self.disks.all().any(|disk| restart(disk.records()).guests().is_removed(guest));
                let verdict = self.observer.invariants_mut().verdicts.note_settled(request, settlement, is_stored);
                self.check(verdict);
            }
            Output::CaughtUp(request, _)
            | Output::MessageSettled(request, _)
            | Output::FilesCounted(request, _)
            | Output::FilesSearched(request, _)
            | Output::Readiness(request, _)
            | Output::HostsAnswered(request, _)
            | Output::LeadExplained(request, _) => self.invariants().verdicts.note(request, output.clone()),
            _ => {}
        }
    }
}
