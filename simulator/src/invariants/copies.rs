//! Regained copies: at rest, a file that any member holds is at three members and on three disks, or at all that have
//! room. With fixed voters, one of them holds it if any has room. Its sender is never told of a copy that was not made.

use std::collections::{BTreeMap, BTreeSet};

use chat::FileId;
use overlay::PeerId;

use super::Verdict;

/// The number of copies that the manual promises.
const PROMISED: usize = 3;

/// The files of a run.
#[derive(Debug, Default)]
pub struct Copies {
    uploads: BTreeMap<u64, FileId>,
    /// The members that have ever stored each file.
    stored: BTreeMap<FileId, BTreeSet<PeerId>>,
    reported: BTreeMap<FileId, usize>,
}

/// The file store of a running member.
#[derive(Clone, Copy, Debug)]
pub struct Store<'a> {
    /// Its files and their sizes.
    pub files: &'a BTreeMap<FileId, u64>,
    /// True if it would take another.
    pub has_room: bool,
    /// True if its files survive a restart.
    pub has_disk: bool,
    /// True if the voters are fixed, and it is one of them.
    pub is_voter: bool,
}

impl Copies {
    /// Notes that somebody sends a file.
    pub fn note_upload(&mut self, upload: u64, file: FileId) {
        self.uploads.insert(upload, file);
    }

    /// Notes that a member has stored a file.
    pub fn note_stored(&mut self, file: FileId, member: PeerId) {
        self.stored.entry(file).or_default().insert(member);
    }

    /// Checks the number of copies that a sender is told.
    ///
    /// # Errors
    ///
    /// Fewer were made, or the sender was told before.
    pub fn note_reported(&mut self, upload: u64, copies: usize) -> Verdict {
        let file = self.uploads.remove(&upload).ok_or_else(|| format!("regained copies: nobody waits for {upload}"))?;
        self.reported.insert(file, copies);
        let made = self.stored.get(&file).map_or(0, BTreeSet::len);
        if made < copies {
            return Err(format!("regained copies: the sender of {file} is told of {copies}, but there are {made}"));
        }
        Ok(())
    }

    /// Returns the number of copies that a file's sender was told.
    pub fn reported(&self, file: FileId) -> Option<usize> {
        self.reported.get(&file).copied()
    }

    /// Checks the stores of a group at rest.
    ///
    /// # Errors
    ///
    /// A file has too few copies, although there is a holder to copy from and room for another.
    pub fn check_at_rest(&self, stores: &[Store<'_>]) -> Verdict {
        for file in self.stored.keys() {
            let (holders, others): (Vec<&Store<'_>>, Vec<_>) =
                stores.iter().partition(|store| store.files.contains_key(file));
            let copies = holders.len();
            let on_disk = holders.iter().filter(|store| store.has_disk).count();
            let is_needed = |store: &Store<'_>| copies < PROMISED || store.has_disk && on_disk < PROMISED;
            if copies > 0 && others.iter().any(|store| store.has_room && is_needed(store)) {
                return Err(format!("regained copies: {file} has only {copies}, and {on_disk} on disk"));
            }
            let lacks_voter = copies > 0 && !holders.iter().any(|store| store.is_voter);
            if lacks_voter && others.iter().any(|store| store.has_room && store.is_voter) {
                return Err(format!("regained copies: no voter holds {file}"));
            }
        }
        Ok(())
    }
}
