//! True verdict: `voters N` succeeds only if the group had N voters during the request, and a refusal changes nothing.

use std::collections::BTreeMap;

use group::service::VotersError;

use super::Verdict;

/// The requests for a number of voters.
#[derive(Debug, Default)]
pub struct Voters {
    /// The number of voters after the last entry that any member has confirmed.
    current: Option<usize>,
    requests: BTreeMap<u64, Request>,
}

#[derive(Debug)]
struct Request {
    count: usize,
    was_reached: bool,
    verdict: Option<Result<(), VotersError>>,
}

impl Voters {
    /// Notes that an operator asks for a number of voters.
    pub fn note_request(&mut self, request: u64, count: usize) {
        self.requests.insert(request, Request { count, was_reached: self.current == Some(count), verdict: None });
    }

    /// Notes the number of voters after the last entry that any member has confirmed.
    ///
    /// # Errors
    ///
    /// It has changed, although every request for that number has had a final verdict.
    pub fn note_confirmed(&mut self, count: usize) -> Verdict {
        if self.current.replace(count).is_none_or(|before| before == count) {
            return Ok(());
        }
        let mut is_expected = false;
        for request in self.requests.values_mut().filter(|request| request.count == count) {
            request.was_reached = true;
            is_expected |= matches!(request.verdict, None | Some(Err(VotersError::Unfinished)));
        }
        if is_expected {
            Ok(())
        } else {
            Err(format!("true verdict: no open request explains the change to {count} voters"))
        }
    }

    /// Checks the verdict on a request.
    ///
    /// # Errors
    ///
    /// It is the second, or reports a number of voters that the group has not had since the request.
    pub fn note_verdict(&mut self, request: u64, verdict: &Result<(), VotersError>) -> Verdict {
        let open = self.requests.get_mut(&request).filter(|open| open.verdict.is_none());
        let open = open.ok_or_else(|| format!("true verdict: nobody waits for {request}"))?;
        open.verdict = Some(verdict.clone());
        if verdict.is_ok() && !open.was_reached {
            return Err(format!("true verdict: `voters {}` succeeds while there are {:?}", open.count, self.current));
        }
        Ok(())
    }

    /// Returns the verdict on a request, once it has one.
    pub fn verdict(&self, request: u64) -> Option<&Result<(), VotersError>> {
        self.requests.get(&request)?.verdict.as_ref()
    }
}
