//! What a member's history lacks at present, and the disk's part in filling its gaps.

use std::time::Instant;

use chat::ArchivePage;
use group::{Group, Hole, Name, Now};
use history::Gaps;
use overlay::PeerId;

use super::Member;
use crate::backfill::Backfill;
#[cfg(doc)]
use crate::output::DiskAction;

/// The confirmed messages that a member lacks, and expects to get.
#[derive(Clone, Copy, Debug)]
pub struct Holes<'a> {
    backfill: &'a Backfill,
    group: &'a Group,
}

impl Member {
    /// Returns what this member is yet to fetch.
    pub fn holes(&self) -> Holes<'_> {
        Holes { backfill: &self.backfill, group: &self.group }
    }

    /// Takes the answer to [`DiskAction::ReadArchive`], which is `None` if the disk lacks those indexes or has failed.
    pub fn handle_archive_read(&mut self, peer: PeerId, page: Option<ArchivePage>) {
        self.backfill.handle_read(peer, page);
    }

    /// Notes that the page of the last [`DiskAction::StoreArchive`] is written.
    pub fn handle_archive_stored(&mut self, now: Now) {
        self.backfill.handle_stored();
        // Under a limit in bytes, the next page waits for the new size.
        if let Some(retention) = &mut self.retention {
            retention.hasten(now.instant);
        }
    }
}

impl Holes<'_> {
    /// Returns the gaps before the log that other members can fill, and the hole in a log that is catching up.
    pub fn all(self, now: Instant) -> Vec<Hole> {
        let gaps = self.backfill();
        let before_log = gaps.ranges().iter().map(|gap| Hole { start: gap.start, end: Some(gap.end) });
        before_log.chain(self.group.hole(now)).collect()
    }

    /// Returns true while a read has reason to wait, because a member in reach can fill one of them.
    pub fn are_filling(self) -> bool {
        self.group.is_filling_hole() || !self.backfill().is_empty()
    }

    /// Returns the indexes before the log that are yet to be fetched.
    pub fn backfill(self) -> Gaps {
        self.backfill.expected(self.group)
    }

    /// Returns the members that have offered some of those, in alphabetical order.
    pub fn holders(self) -> Vec<Name> {
        let holders = self.backfill.holders(self.group).into_iter();
        let mut names: Vec<Name> = holders.map(|peer| self.group.name_of(peer)).collect();
        names.sort();
        names
    }
}
