//! The checks of a run, and the report on one that fails them.

use std::fmt;

use super::trace::Entry;
use super::world::World;
use super::{HEARTBEAT, Mutation, Place};
use crate::invariants::{equivalence, reunion, salvaged};
use overlay::PeerId;

/// The number of entries of the trace that a failure prints.
const STORY: usize = 120;

impl World {
    /// The cheap part of what must hold of the whole world, now and then.
    pub(super) fn check_some(&mut self) {
        if self.next_check <= self.clock.now {
            self.next_check = self.clock.now + HEARTBEAT * 2;
            self.running().into_iter().for_each(|place| self.monitor(place));
            let reunited = self.reunion.check(self.apart(), self.clock.now);
            self.must_all(reunited);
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

    /// Returns the pairs of members that are not in one group, although the first could dial the second.
    pub(super) fn apart(&self) -> Vec<(PeerId, PeerId)> {
        let member = |place| self.peer(place).filter(|peer| !peer.paused && peer.group.is_member());
        let is_removed = |id| self.peers.iter().flatten().any(|peer| peer.peering.refusal(id).is_some());
        let mut pairs = Vec::new();
        for (from, peer) in self.running().into_iter().filter_map(|place| Some((place, member(place)?))) {
            let partners = peer.group.partners();
            for (id, address) in peer.known.iter().filter(|(id, _)| **id != peer.info.id && !partners.contains(id)) {
                let to = Place::of(address);
                if member(to).is_some_and(|other| other.info.id == *id)
                    && (peer.known.len() <= reunion::LATEST || peer.group.history().log().voters().contains(id))
                    && self.is_valid(address)
                    && self.can_dial(from, to)
                    && ![*id, peer.info.id].into_iter().any(is_removed)
                {
                    pairs.push((peer.info.id, *id));
                }
            }
        }
        pairs
    }

    /// Returns true if a process would answer yes on `/leader`.
    pub fn holds_lease(&self, place: Place) -> bool {
        let is_naive = self.is_mutated(&Mutation::NoLease);
        self.mind(place).is_some_and(|group| group.lease(self.now()).is_some() || is_naive && group.fence().is_some())
    }

    /// Checks that no other member of the same history holds the lease if this one does, not even a stopped one.
    pub(super) fn check_lease(&self, place: Place) {
        let history = |place| self.mind(place)?.history().log().regime();
        let is_rival = |other: &Place| *other != place && self.holds_lease(*other) && history(*other) == history(place);
        if self.holds_lease(place)
            && let Some(other) = self.running().into_iter().find(is_rival)
        {
            self.fail(&format!("{place} and {other} both hold the lease"));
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
