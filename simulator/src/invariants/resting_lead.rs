//! Resting lead: when histories with fixed voters meet, the lead does not go back and forth between them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::Verdict;

/// How often one process may take the lead within the [`WINDOW`]. Each member that arrives or crashes can move it.
const MAX_TURNS: usize = 5;

const WINDOW: Duration = Duration::from_secs(15);

/// The turns that each process has had as leader while another history was in its reach.
#[derive(Debug, Default)]
pub struct RestingLead(BTreeMap<u32, Turns>);

#[derive(Debug, Default)]
struct Turns {
    is_leading: bool,
    began: Vec<Instant>,
}

impl RestingLead {
    /// Notes whether a process leads after a step in which it meets another history.
    ///
    /// # Errors
    ///
    /// It has taken the lead too often.
    pub fn note(&mut self, run: u32, leads: bool, now: Instant) -> Verdict {
        let turns = self.0.entry(run).or_default();
        if leads && !turns.is_leading {
            turns.began.retain(|at| now < *at + WINDOW);
            turns.began.push(now);
        }
        turns.is_leading = leads;
        if turns.began.len() > MAX_TURNS {
            let time = now - turns.began[0];
            return Err(format!("resting lead: it has taken the lead {} times in {time:?}", turns.began.len()));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::start;
    use super::*;

    #[test]
    fn a_lead_that_keeps_coming_back_is_noticed() {
        let mut lead = RestingLead::default();
        (0..20).try_for_each(|_| lead.note(1, true, start())).unwrap();
        assert!((0..20).try_for_each(|step| lead.note(2, step % 2 == 0, start())).is_err());
    }
}
