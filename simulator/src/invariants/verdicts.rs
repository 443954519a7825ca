//! A revocation that is reported as stored survives a restart: at that moment, some disk would start with it.

use std::collections::BTreeMap;

use chat::Person;
use chat::output::{ChatAnswer, Settlement, Storage};
use member::Answer;

use super::Verdict;

/// What members have told their callers, by the numbers of the requests.
#[derive(Debug, Default)]
pub struct Verdicts {
    revocations: BTreeMap<u64, Person>,
    answers: BTreeMap<u64, Answer>,
}

impl Verdicts {
    /// Notes that a caller waits for the revocation of a guest.
    pub fn note_revoking(&mut self, request: u64, guest: Person) {
        self.revocations.insert(request, guest);
    }

    /// Notes the verdict on that.
    ///
    /// # Errors
    ///
    /// It claims a disk, but `is_stored` finds none.
    pub fn note_settled(
        &mut self,
        request: u64,
        settlement: &Settlement,
        is_stored: impl Fn(Person) -> bool,
    ) -> Verdict {
        self.note(request, Answer::Chat(ChatAnswer::Settled(settlement.clone())));
        let guest = self.revocations[&request];
        if settlement.storage == Storage::Disk && !is_stored(guest) {
            return Err(format!("lasting revocation: that of {guest} is reported as stored, but no disk has it"));
        }
        Ok(())
    }

    /// Notes any other answer.
    pub fn note(&mut self, request: u64, answer: Answer) {
        self.answers.insert(request, answer);
    }

    /// Returns the answer to a request, once there is one.
    pub fn answer(&self, request: u64) -> Option<&Answer> {
        self.answers.get(&request)
    }
}
