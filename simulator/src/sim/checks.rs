//! The checks of a run, and the report on one that fails them.

use std::fmt;

use super::trace::Entry;
use super::world::World;
use super::{HEARTBEAT, Place};
use crate::invariants::{equivalence, salvaged};

/// The number of entries of the trace that a failure prints.
const STORY: usize = 120;

impl World {
    /// The cheap part of what must hold of the whole world, now and then.
    pub(super) fn check_some(&mut self) {
        if self.next_check <= self.clock.now {
            self.next_check = self.clock.now + HEARTBEAT * 2;
            self.check_all();
        }
    }

    pub(super) fn check_all(&mut self) {
        let now = self.clock.now;
        let spread = self.invariants.spread.check(now);
        self.must_all(spread);
        let answers = self.invariants.check_answers(now);
        self.must_all(answers);
        if self.links_are_quiet() {
            let reach = self.reach();
            self.must_all(equivalence::check(&reach));
        }
    }

    /// Checks a skip that a leader has just proposed against the disks in its reach.
    pub(super) fn check_skip(&self, leader: Place, skip: &salvaged::Skip) {
        let Some(group) = self.mind(leader) else { return };
        let reached = self
            .peers
            .iter()
            .flatten()
            .filter(|peer| peer.info.id == group.me().id || group.partners().contains(&peer.info.id));
        let displaced = reached.flat_map(|peer| &peer.disk).flat_map(|disk| disk.displaced.values());
        self.must(leader, salvaged::check_skip(skip, displaced));
    }

    /// Checks that no member with a quorum still holds chat that its history lacks.
    pub(super) fn all_salvaged(&self) -> Result<(), String> {
        self.peers.iter().flatten().filter(|peer| peer.group.has_quorum()).try_for_each(|peer| {
            let displaced = peer.disk.iter().flat_map(|disk| disk.displaced.values());
            salvaged::check_at_rest(peer.group.history().log(), displaced)
        })
    }

    pub(super) fn must(&self, place: Place, holds: Result<(), String>) {
        if let Err(what) = holds
            && !self.is_troubled()
        {
            self.fail(&format!("{place}: {what}"));
        }
    }

    pub(super) fn must_all(&self, holds: Result<(), String>) {
        if let Err(what) = holds
            && !self.is_troubled()
        {
            self.fail(&what);
        }
    }

    /// Ends the run: something that must hold does not.
    ///
    /// # Panics
    ///
    /// Always, with the seed and the end of the story.
    pub fn fail(&self, what: &str) -> ! {
        let story = self.trace.tail(STORY);
        let what = self.trace.readable(what);
        let logs = self.stands().iter().map(|stand| format!("{}: {:?}\n", stand.id, stand.log)).collect::<String>();
        let logs = self.trace.readable(&logs);
        let what = format!("{story}\n{logs}seed {} after {:.4} s: {what}\n", self.seed, self.elapsed().as_secs_f64());
        if self.is_quiet {
            std::panic::resume_unwind(Box::new(what));
        }
        panic!("{what}");
    }

    pub(super) fn note(&mut self, entry: Entry) {
        self.trace.note(self.clock.elapsed(), entry);
    }

    /// Writes down that something was done to the world.
    pub(super) fn act(&mut self, what: fmt::Arguments<'_>) {
        self.note(Entry::Act(what.to_string()));
    }

    pub(super) fn count(&mut self, kind: &'static str, messages: usize) {
        *self.counters.messages.entry(kind).or_default() += messages as u64;
    }
}
