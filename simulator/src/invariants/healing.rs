//! Full roll call: no leader takes over by itself while a running member of its history is out of reach. That member
//! may have confirmed messages that the leader lacks.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::Verdict;

/// The longest time from a roll call to its takeover. The leader cannot know who was started or paused since.
const ROLL_CALL_TIME: Duration = Duration::from_secs(1);

/// A running member whose history has the same founder as the leader's.
#[derive(Clone, Copy, Debug)]
pub struct Kin {
    /// The number of its process.
    pub run: u32,
    /// True if the leader has a route to it.
    pub is_reachable: bool,
    /// The time since which it has been paused.
    pub paused_at: Option<Instant>,
}

/// The takeovers that leaders begin by themselves.
#[derive(Debug, Default)]
pub struct Healing {
    started_at: BTreeMap<u32, Instant>,
    /// Their number so far.
    pub takeovers: usize,
}

impl Healing {
    /// Notes the start of a process.
    pub fn note_started(&mut self, run: u32, now: Instant) {
        self.started_at.insert(run, now);
    }

    /// Checks a takeover that a leader begins by itself.
    ///
    /// # Errors
    ///
    /// One of its `kin` is out of reach.
    pub fn check_takeover(&mut self, kin: &[Kin], now: Instant) -> Verdict {
        self.takeovers += 1;
        let is_before_roll_call = |time: Instant| time + ROLL_CALL_TIME < now;
        for Kin { run, is_reachable, paused_at } in kin {
            let is_cut_off = !is_reachable && is_before_roll_call(self.started_at[run]);
            if is_cut_off || paused_at.is_some_and(is_before_roll_call) {
                return Err(format!("full roll call: it takes over by itself while process {run} is out of reach"));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_takeover_without_a_member_that_is_cut_off_or_paused_is_seen() {
        let (mut healing, start) = (Healing::default(), Instant::now());
        healing.note_started(1, start);
        let later = start + ROLL_CALL_TIME * 2;
        let present = Kin { run: 1, is_reachable: true, paused_at: None };
        assert_eq!(healing.check_takeover(&[present], later), Ok(()));
        assert!(healing.check_takeover(&[Kin { is_reachable: false, ..present }], later).is_err());
        assert!(healing.check_takeover(&[Kin { paused_at: Some(start), ..present }], later).is_err());
    }
}
