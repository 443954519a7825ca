//! Having other members copy one file, until it has enough copies or nobody is left to ask.
//!
//! Suppose that only this member holds a new upload, which should have three copies. It asks two peers to fetch the
//! file, and if one of them fails, it asks the next candidate. With fixed voters, one copy goes to a voter, because all
//! other hosts may be switched off.

use std::collections::{BTreeMap, VecDeque};

use overlay::PeerId;

use super::questions::{File, Questions};
use super::survey::{Candidate, Spread};
use crate::file::{Copies, Copying};

/// The most questions about one copy that may go unanswered, each because a link changed.
const MAX_LOST: usize = 3;

#[derive(Clone, Debug)]
pub(super) struct Placement {
    file: File,
    spread: Spread,
    unasked: VecDeque<Candidate>,
    /// The peers that are copying, each with the number of questions that it has left unanswered.
    under_way: BTreeMap<PeerId, usize>,
    /// The bytes that the fastest of them has copied.
    furthest: u64,
}

impl Placement {
    pub(super) fn begin(file: File, spread: Spread, questions: &mut Questions<'_>) -> Self {
        let unasked = spread.lacking.clone().into();
        let mut placement = Self { file, spread, unasked, under_way: BTreeMap::new(), furthest: 0 };
        placement.ask_candidates(questions);
        placement
    }

    /// Takes a peer's answer. If that reports progress, returns the bytes copied so far.
    pub(super) fn handle_answer(
        &mut self,
        peer: PeerId,
        answer: Option<Copying>,
        questions: &mut Questions<'_>,
    ) -> Option<u64> {
        let lost = self.under_way.remove(&peer)?;
        match answer {
            Some(Copying::UnderWay(bytes)) => {
                // The peer delays each such answer, so asking again at once is no busy loop.
                self.ask(peer, lost, questions);
                self.furthest = self.furthest.max(bytes);
                return Some(self.furthest);
            }
            Some(Copying::Stored) => self.spread.handle_stored(peer),
            None if lost + 1 < MAX_LOST => self.ask(peer, lost + 1, questions),
            None | Some(Copying::Failed) => self.ask_candidates(questions),
        }
        None
    }

    /// Returns the number of members that hold the file, once no copy is under way.
    pub(super) fn outcome(&self) -> Option<usize> {
        self.under_way.is_empty().then_some(self.spread.copies.total())
    }

    /// Returns true if the file has fewer copies than the members in reach could hold.
    pub(super) fn is_short(&self) -> bool {
        self.spread.is_short()
    }

    fn ask_candidates(&mut self, questions: &mut Questions<'_>) {
        // The voter comes first, so that its copy is one of the three.
        if self.spread.needs_voter
            && !self.copying().any(|candidate| candidate.is_voter)
            && let Some(index) = self.unasked.iter().position(|candidate| candidate.is_voter)
            && let Some(voter) = self.unasked.remove(index)
        {
            self.ask(voter.peer, 0, questions);
        }
        while let Some(&Candidate { peer, has_disk, .. }) = self.unasked.front()
            && self.planned().needs(has_disk)
        {
            self.unasked.pop_front();
            self.ask(peer, 0, questions);
        }
    }

    /// Returns the copies that there will be if all those under way succeed.
    fn planned(&self) -> Copies {
        let mut copies = self.spread.copies;
        for candidate in self.copying() {
            copies.add(candidate.has_disk);
        }
        copies
    }

    fn copying(&self) -> impl Iterator<Item = &Candidate> {
        self.spread.lacking.iter().filter(|candidate| self.under_way.contains_key(&candidate.peer))
    }

    fn ask(&mut self, peer: PeerId, lost: usize, questions: &mut Questions<'_>) {
        self.under_way.insert(peer, lost);
        questions.ask_to_keep(peer, self.file);
    }
}
