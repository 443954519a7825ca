//! No guest takes space for good: a member's own private messages always have room, and a removed guest's files and
//! waiting messages go at every member that is linked with the one that removed them.

use std::collections::BTreeMap;

use chat::{Chat, FileId, KeepError, KeptState, Person};

use super::Verdict;

/// The files and removals of a run.
#[derive(Debug, Default)]
pub struct Space {
    /// Each file, with the guest who sent it and the process that took it.
    files: BTreeMap<FileId, (Person, u32)>,
    /// Each removed guest, with the process that removed them.
    removed: BTreeMap<Person, u32>,
}

impl Space {
    /// Notes that a guest sends a file.
    pub fn note_sent(&mut self, run: u32, guest: Person, file: FileId) {
        self.files.insert(file, (guest, run));
    }

    /// Notes that a process removes a guest.
    pub fn note_removed(&mut self, run: u32, guest: Person) {
        self.removed.insert(guest, run);
    }

    /// Returns true if anybody has removed a guest.
    pub fn is_removed(&self, guest: Person) -> bool {
        self.removed.contains_key(&guest)
    }

    /// Checks the refusal of a member's own private message. No run has enough of those to fill the member's share.
    ///
    /// # Errors
    ///
    /// There was no room for it.
    pub fn check_refusal(refusal: &KeepError) -> Verdict {
        if *refusal == KeepError::Full { Err("freed space: guests have filled the mailbox".into()) } else { Ok(()) }
    }

    /// Checks a process at rest, which is linked with the processes `runs`.
    ///
    /// # Errors
    ///
    /// It keeps something of a removed guest's, or has given up a file of another guest's.
    pub fn check_at_rest(&self, runs: &[u32], chat: &Chat) -> Verdict {
        let is_removed = |guest| self.removed.get(guest).is_some_and(|by| runs.contains(by));
        for (file, (guest, taken_by)) in &self.files {
            let must_go = is_removed(guest) && runs.contains(taken_by);
            if chat.is_withdrawn(*file) != must_go && (must_go || !self.is_removed(*guest)) {
                return Err(format!("freed space: the file {file} of {guest} is withdrawn: {}", !must_go));
            }
        }
        let waits = |guest: &&Person| chat.kept(**guest).iter().any(|kept| kept.state == KeptState::Waiting);
        match self.removed.keys().filter(|guest| is_removed(guest)).find(waits) {
            Some(guest) => Err(format!("freed space: messages of the removed guest {guest} still wait")),
            None => Ok(()),
        }
    }
}
