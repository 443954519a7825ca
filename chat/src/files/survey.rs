//! Which of the other members hold which files. A peer that does not answer counts neither as a holder nor as a
//! candidate.
//!
//! A file should have three copies, and one in memory never stands in for one on disk. If the voters are fixed, one
//! of them should hold a copy, because all other hosts may be switched off.

use overlay::PeerId;

use super::questions::Questions;
use crate::file::{COPIES, Copies, Holdings, rank};
use crate::fixed_voters::FixedVoters;
use crate::id::FileId;

/// The most files in one survey.
pub(super) const FILES_AT_ONCE: usize = 256;

#[derive(Clone, Debug, Default)]
pub(super) struct Survey {
    asked: usize,
    unanswered: usize,
    answers: Vec<(PeerId, Holdings)>,
}

/// Where one file is, and where it could go.
#[derive(Clone, Debug)]
pub(super) struct Spread {
    pub(super) copies: Copies,
    /// The peers that lack the file, in the order in which they should get a copy.
    pub(super) lacking: Vec<Candidate>,
    /// True if the voters are fixed, and none is known to hold the file.
    pub(super) needs_voter: bool,
    /// True if a peer did not answer. It may lack the file, and have a disk.
    is_partial: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Candidate {
    pub(super) peer: PeerId,
    pub(super) has_disk: bool,
    pub(super) is_voter: bool,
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

    /// Returns the spread of a file that this member holds, on disk or in memory.
    pub(super) fn spread(&self, file: FileId, has_disk: bool, fixed_voters: &FixedVoters) -> Spread {
        let mut spread = self.spread_among_peers(file, fixed_voters);
        spread.needs_voter &= !fixed_voters.include_me();
        spread.copies.add(has_disk);
        spread
    }

    pub(super) fn spread_among_peers(&self, file: FileId, fixed_voters: &FixedVoters) -> Spread {
        let mut copies = Copies::default();
        let mut lacking = Vec::new();
        for (peer, holdings) in &self.answers {
            if holdings.files.contains(&file) {
                copies.add(holdings.has_disk);
            } else {
                lacking.push(Candidate {
                    peer: *peer,
                    has_disk: holdings.has_disk,
                    is_voter: fixed_voters.include(*peer),
                });
            }
        }
        lacking.sort_by_cached_key(|candidate| rank(file, candidate.peer, candidate.has_disk));
        let needs_voter = fixed_voters.exist() && !self.holders(file).any(|holder| fixed_voters.include(holder));
        Spread { copies, lacking, needs_voter, is_partial: self.answers.len() < self.asked }
    }

    pub(super) fn has_holder(&self, file: FileId) -> bool {
        self.holders(file).next().is_some()
    }

    pub(super) fn holders(&self, file: FileId) -> impl Iterator<Item = PeerId> {
        self.answers.iter().filter(move |(_, holdings)| holdings.files.contains(&file)).map(|(peer, _)| *peer)
    }

    /// Returns true if another holder would ask this member for a copy, were it not for the one on its disk.
    pub(super) fn relies_on_own_copy(&self, file: FileId) -> bool {
        self.has_holder(file) && self.has_few_copies(file)
    }

    /// Returns true if the disks of the peers have fewer copies of a file than it should have.
    pub(super) fn has_few_copies(&self, file: FileId) -> bool {
        let on_disk = self.answers.iter().filter(|(_, holdings)| holdings.has_disk && holdings.files.contains(&file));
        on_disk.count() < COPIES
    }

    /// Returns true if this member is the first in line among the holders of a file.
    pub(super) fn is_first_holder(&self, file: FileId, me: PeerId, has_disk: bool) -> bool {
        let own = rank(file, me, has_disk);
        let mut holders = self.answers.iter().filter(|(_, holdings)| holdings.files.contains(&file));
        holders.all(|(peer, holdings)| own < rank(file, *peer, holdings.has_disk))
    }
}

impl Spread {
    pub(super) fn handle_stored(&mut self, peer: PeerId) {
        for holder in self.lacking.extract_if(.., |candidate| candidate.peer == peer) {
            self.copies.add(holder.has_disk);
            self.needs_voter &= !holder.is_voter;
        }
    }

    /// Returns true if a member in reach may lack a copy that it should have.
    pub(super) fn is_short(&self) -> bool {
        self.lacking
            .iter()
            .any(|candidate| self.copies.needs(candidate.has_disk) || self.needs_voter && candidate.is_voter)
            || self.is_partial && (self.copies.needs(true) || self.needs_voter)
    }
}
