//! The commands that change the voters.

use super::Client;
use crate::sim::mutations::Mutation;

impl Client<'_, '_> {
    /// Returns the number of the request, unless it is refused at once.
    pub(crate) fn remove_lost(&mut self, given: &str) -> Option<u64> {
        self.active_run()?;
        let lost = self.driver.process.member().find_lost(given).ok()?;
        let request = self.next_request();
        let asked_at = self.driver.scheduler.now();
        self.driver.log(format_args!("{} gives up {given} as lost", self.driver.host()));
        self.driver.invariants().lost.note_request(asked_at);
        self.driver.step_member(|member, now| member.lost_voters().remove_lost(request, lost, now));
        Some(request)
    }

    /// Gives the shell's `takeover` with the names of the missing voters. Returns the number of the request.
    pub(crate) fn request_takeover(&mut self) -> Option<u64> {
        self.active_run()?;
        let lost: Vec<_> = self.driver.group().missing_voters().iter().map(ToString::to_string).collect();
        let request = self.next_request();
        let asked_at = self.driver.scheduler.now();
        self.driver.log(format_args!("{} asks for a takeover from {lost:?}", self.driver.host()));
        self.driver.invariants().lost.note_request(asked_at);
        self.driver.step_member(|member, now| member.lost_voters().request_takeover(request, lost, now));
        Some(request)
    }

    /// Returns the number of the request.
    pub(crate) fn ask_for_voters(&mut self, count: usize) -> Option<u64> {
        self.active_run()?;
        let voters = count.try_into().expect("1, 3, 5 or 7");
        let request = self.next_request();
        self.driver.log(format_args!("{} asks for {count} voters", self.driver.host()));
        self.driver.invariants().services.note_requested(count);
        self.driver.invariants().voters.note_request(request, count);
        self.driver.step_member(|member, now| member.set_voters(request, voters, now));
        if self.driver.mutations.has(&Mutation::EagerVerdict) {
            let verdict = self.driver.invariants().voters.note_verdict(request, &Ok(()));
            self.driver.check(verdict);
        }
        Some(request)
    }
}
