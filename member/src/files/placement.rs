//! Having other members copy one file, until it has enough copies or nobody is left to ask.

use std::collections::{BTreeMap, VecDeque};

use chat::file::Copying;
use overlay::PeerId;

use super::questions::{File, Questions};
use super::survey::Survey;

/// The most questions about one copy that may go unanswered, each because a link changed.
const MAX_LOST: usize = 3;

#[derive(Clone, Debug)]
pub(super) struct Placement {
    file: File,
    copies: usize,
    wanted: usize,
    candidates: VecDeque<PeerId>,
    /// The peers that are copying, each with the number of questions that it has left unanswered.
    under_way: BTreeMap<PeerId, usize>,
    /// The bytes that the fastest of them has copied.
    furthest: u64,
}

impl Placement {
    pub(super) fn begin(file: File, survey: &Survey, questions: &mut Questions<'_>) -> Self {
        let copies = survey.copies(file.id);
        let wanted = survey.wanted_copies();
        let candidates = survey.candidates(file.id).into();
        let mut placement = Self { file, copies, wanted, candidates, under_way: BTreeMap::new(), furthest: 0 };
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
            Some(Copying::Stored) => self.copies += 1,
            None if lost + 1 < MAX_LOST => self.ask(peer, lost + 1, questions),
            None | Some(Copying::Failed) => self.ask_candidates(questions),
        }
        None
    }

    /// Returns the number of members that hold the file, once no copy is under way.
    pub(super) fn outcome(&self) -> Option<usize> {
        self.under_way.is_empty().then_some(self.copies)
    }

    /// Returns true if the file has fewer copies than the members in reach could hold.
    pub(super) fn is_short(&self) -> bool {
        self.copies < self.wanted
    }

    fn ask_candidates(&mut self, questions: &mut Questions<'_>) {
        while self.copies + self.under_way.len() < self.wanted
            && let Some(peer) = self.candidates.pop_front()
        {
            self.ask(peer, 0, questions);
        }
    }

    fn ask(&mut self, peer: PeerId, lost: usize, questions: &mut Questions<'_>) {
        self.under_way.insert(peer, lost);
        questions.ask_to_keep(peer, self.file);
    }
}
