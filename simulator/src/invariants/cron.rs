//! The nightly job runs, or somebody is told.

use std::collections::{BTreeMap, BTreeSet};

use group::Group;
use group::service::{Run, RunKey, RunName, RunState};
use services::once::MissedRun;

use super::Verdict;

/// What the callers of `run --once` have asked for, and what they have started.
#[derive(Debug, Default)]
pub struct Cron {
    callers: BTreeMap<u64, RunName>,
    begun: BTreeSet<RunKey>,
    /// The keys that were asked for before a member was killed. That member may have stored nothing about them.
    excused: BTreeSet<RunKey>,
}

impl Cron {
    /// Notes that a caller has reached its member.
    pub fn note_called(&mut self, request: u64, name: RunName) {
        self.callers.insert(request, name);
    }

    /// Notes that a member has ended without leaving.
    pub fn note_kill(&mut self) {
        self.excused.extend(self.callers.values().map(RunName::key));
    }

    /// Notes that a caller starts its command.
    ///
    /// # Errors
    ///
    /// Another has started it before.
    pub fn note_begun(&mut self, request: u64) -> Verdict {
        let name = &self.callers[&request];
        if self.begun.insert(name.key()) { Ok(()) } else { Err(format!("single runner: {name:?} runs twice")) }
    }

    /// True success: a caller exits with 0 only if the run has begun, or a kill has lost it.
    ///
    /// # Errors
    ///
    /// Neither is the case.
    pub fn note_taken(&self, request: u64, run: &Run) -> Verdict {
        let name = &self.callers[&request];
        if self.may_hold(name.key(), run) { Ok(()) } else { Err(format!("true success: {name:?} has not begun")) }
    }

    /// The same for a key that has shrunk.
    ///
    /// # Errors
    ///
    /// Its run has not begun.
    pub fn note_taken_long_ago(&self, request: u64) -> Verdict {
        let name = &self.callers[&request];
        if self.begun.contains(&name.key()) { Ok(()) } else { Err(format!("true success: {name:?} has not begun")) }
    }

    /// Returns true if a request came from such a caller.
    pub fn is_caller(&self, request: u64) -> bool {
        self.callers.contains_key(&request)
    }

    /// Returns the number of commands that have started.
    pub fn begun(&self) -> usize {
        self.begun.len()
    }

    /// Checks one member's view of every key, once all callers have their answers.
    ///
    /// # Errors
    ///
    /// A key is used up without a run or the reverse, or the list of missed runs is wrong.
    pub fn check_at_rest(&self, group: &Group, missed: &[MissedRun]) -> Verdict {
        for name in self.callers.values() {
            let key = name.key();
            let is_missed = missed.iter().any(|run| run.key == key);
            match group.run(key) {
                Some(run) if !self.may_hold(key, &run) => return Err(format!("spent key: {name:?} never began")),
                Some(_) if is_missed => return Err(format!("recorded miss: {name:?} is listed although it has run")),
                None if group.old_run(key).is_some() && self.begun.contains(&key) && !is_missed => {}
                None if self.begun.contains(&key) => return Err(format!("spent key: {name:?} has run, and is free")),
                None if !is_missed && !self.excused.contains(&key) => {
                    return Err(format!("recorded miss: {} has no trace of {name:?}", group.name()));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn may_hold(&self, key: RunKey, run: &Run) -> bool {
        self.begun.contains(&key) || run.state == RunState::Lost && self.excused.contains(&key)
    }
}
