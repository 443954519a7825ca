//! Extra copies, which use only spare room and give it back when any other file needs it.

use std::fs;

use chat::FileId;
use chat::file::{MAX_FILE_BYTES, charge};
use member::MAX_EXTRA_AGE;

use super::incoming::Incoming;
use super::{BlobStore, FileError, Held, State, fits_on_disk, open_private};

/// The part of the quota beyond which a member takes no extra copy. The rest lets most files in without a deletion.
const EXTRA_SHARE: f64 = 0.75;

impl BlobStore {
    /// Returns true if an extra copy fits, once those that are no longer recent have gone. It never displaces a recent one,
    /// which would then be fetched again.
    pub(crate) fn has_spare_room(&self, size: u64) -> bool {
        let state = self.state();
        let old: u64 = state.extra_copies().filter(|(_, held)| is_old(held)).map(|(_, it)| charge(it.size())).sum();
        let leaves_room = |path: &std::path::PathBuf| fits_on_disk(&path.with_file_name("."), size + MAX_FILE_BYTES);
        state.used - old + charge(size) <= self.extra_limit() && self.directory.as_ref().is_some_and(leaves_room)
    }

    /// Like [`begin`](Self::begin), for an extra copy.
    pub(crate) fn begin_extra(&self, id: FileId, size: u64) -> Result<Incoming<'_>, FileError> {
        if self.has_expired(id) || self.has(id) || !self.has_spare_room(size) {
            return Err(FileError::Unavailable(id));
        }
        self.evict(self.extra_limit().saturating_sub(charge(size)), is_old);
        let incoming = self.begin(size, Some(id))?;
        if let Some(mark) = self.path(id, ".extra") {
            open_private(&mark).map_err(|error| FileError::Path(mark, error))?;
        }
        self.state().extra.insert(id, charge(size));
        Ok(incoming)
    }

    /// Makes a copy an ordinary one.
    pub(crate) fn pin(&self, id: FileId) {
        let was_extra = self.state().extra.remove(&id).is_some();
        if let Some(mark) = self.path(id, ".extra").filter(|_| was_extra) {
            let _ = fs::remove_file(mark);
        }
    }

    /// Returns the bytes of the quota that extra copies take.
    pub(crate) fn extra_bytes(&self) -> u64 {
        self.state().extra_bytes()
    }

    /// Gives up extra copies until the quota holds again.
    pub(super) fn make_room(&self) {
        self.evict(self.quota, |_| true);
        let state = &mut *self.state();
        if state.used > self.quota {
            for (_, is_wanted) in state.incoming.iter_mut().filter(|(id, _)| state.extra.contains_key(id)) {
                *is_wanted = false;
            }
        }
    }

    /// Deletes extra copies, the longest held first, until at most `limit` bytes are used.
    fn evict(&self, limit: u64, may_go: impl Fn(&Held) -> bool) {
        let mut state = self.state();
        if state.used <= limit {
            return;
        }
        let candidates = state.extra_copies().filter(|(_, held)| may_go(held));
        let mut candidates: Vec<_> = candidates.map(|(id, held)| (held.since, id, charge(held.size()))).collect();
        candidates.sort_unstable();
        for (_, id, bytes) in candidates {
            if state.used <= limit {
                break;
            }
            state.used -= bytes;
            state.held.remove(&id);
            state.extra.remove(&id);
            state.doomed.insert(id);
        }
        drop(state);
        self.delete_doomed();
    }

    fn extra_limit(&self) -> u64 {
        (self.quota as f64 * EXTRA_SHARE) as u64
    }
}

impl State {
    pub(super) fn extra_bytes(&self) -> u64 {
        let takes_room = |id: &FileId| self.held.contains_key(id) || self.incoming.contains_key(id);
        self.extra.iter().filter(|(id, _)| takes_room(id)).map(|(_, bytes)| bytes).sum()
    }

    fn extra_copies(&self) -> impl Iterator<Item = (FileId, &Held)> {
        self.extra.keys().filter_map(|id| Some((*id, self.held.get(id)?)))
    }
}

fn is_old(held: &Held) -> bool {
    held.since.elapsed().is_ok_and(|age| age >= MAX_EXTRA_AGE)
}
