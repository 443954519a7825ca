//! A person's word: a leader gives up voters on request only just after somebody's command, which gets one verdict.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use member::takeovers::GiveUpError;

use super::Verdict;

/// The time for which the command waits, with a margin for clocks that run slow.
const COMMAND_TIME: Duration = Duration::from_secs(20);

/// The requests to give up lost members.
#[derive(Debug, Default)]
pub struct Lost {
    last_request: Option<Instant>,
    verdicts: BTreeMap<u64, Result<(), GiveUpError>>,
}

impl Lost {
    /// Notes that a person gives a member up.
    pub fn note_request(&mut self, now: Instant) {
        self.last_request = Some(now);
    }

    /// Notes the verdict on a request.
    ///
    /// # Errors
    ///
    /// It is the second.
    pub fn note_verdict(&mut self, request: u64, verdict: &Result<(), GiveUpError>) -> Verdict {
        match self.verdicts.insert(request, verdict.clone()) {
            Some(_) => Err(format!("a person's word: request {request} has two verdicts")),
            None => Ok(()),
        }
    }

    /// Checks a takeover that a leader begins on request.
    ///
    /// # Errors
    ///
    /// Nobody waits for it.
    pub fn check_takeover(&self, now: Instant) -> Verdict {
        let is_wanted = self.last_request.is_some_and(|asked| now <= asked + COMMAND_TIME);
        if is_wanted { Ok(()) } else { Err("a person's word: a takeover begins after its command has ended".into()) }
    }

    /// Returns the verdict on a request, once it has one.
    pub fn verdict(&self, request: u64) -> Option<&Result<(), GiveUpError>> {
        self.verdicts.get(&request)
    }
}
