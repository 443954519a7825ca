//! Which of the other members hold which files. A peer that does not answer counts neither as a holder nor as a candidate.

use chat::FileId;
use chat::file::{COPIES, Holdings, rank};
use overlay::PeerId;

use super::questions::Questions;

#[derive(Clone, Debug, Default)]
pub(super) struct Survey {
    asked: usize,
    unanswered: usize,
    answers: Vec<(PeerId, Holdings)>,
}

impl Survey {
    pub(super) fn begin(files: Vec<FileId>, questions: &mut Questions<'_>) -> Self {
        let asked = questions.ask_holdings(files);
        Self { asked, unanswered: asked, answers: Vec::new() }
    }

    pub(super) fn handle_answer(&mut self, peer: PeerId, answer: Option<Holdings>) {
        self.unanswered -= 1;
        if let Some(holdings) = answer {
            self.answers.push((peer, holdings));
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.unanswered == 0
    }

    /// Returns the number of copies that a file should have among the members that were in reach.
    pub(super) fn wanted_copies(&self) -> usize {
        COPIES.min(1 + self.asked)
    }

    /// Returns the number of copies of a file, counting this member's own.
    pub(super) fn copies(&self, file: FileId) -> usize {
        1 + self.holders(file).count()
    }

    /// Returns true if this member is the first in line among the holders of a file.
    pub(super) fn is_first_holder(&self, file: FileId, me: PeerId, has_disk: bool) -> bool {
        let own = rank(file, me, has_disk);
        self.holders(file).all(|(peer, holdings)| own < rank(file, *peer, holdings.has_disk))
    }

    /// Returns the peers that lack a file, in the order in which they should get a copy.
    pub(super) fn candidates(&self, file: FileId) -> Vec<PeerId> {
        let mut lacking: Vec<_> = self.answers.iter().filter(|(_, holdings)| !holdings.files.contains(&file)).collect();
        lacking.sort_by_key(|(peer, holdings)| rank(file, *peer, holdings.has_disk));
        lacking.into_iter().map(|(peer, _)| *peer).collect()
    }

    fn holders(&self, file: FileId) -> impl Iterator<Item = &(PeerId, Holdings)> {
        self.answers.iter().filter(move |(_, holdings)| holdings.files.contains(&file))
    }
}
