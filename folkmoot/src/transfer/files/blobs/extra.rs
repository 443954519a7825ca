//! Manages *extra* copies of files, which use only spare room, and give it back when any other file needs it.
//!
//! A file normally has three copies. But in a group of five laptops, the two that are open may have none between them.
//! So each laptop also copies recent small files while it has room to spare.
//!
//! Suppose that Ana's quota is nearly used up by such copies, and she sends a file. The extra copies of the oldest
//! files are deleted until it fits. Age goes by the time of a file's message, and not of its copy. A returning laptop
//! fetches the latest file first, so it would otherwise drop the newest.

use std::fs;
use std::time::{Duration, SystemTime};

use chat::FileId;
use chat::file::{MAX_FILE_BYTES, charge};
use chat::output::FileDescription;

use super::incoming::Incoming;
use super::{BlobStore, FileError, State, open_private};

/// The part of the quota beyond which a member takes no extra copy. The rest lets most files in without a deletion.
const EXTRA_SHARE: f64 = 0.75;

/// The record of an extra copy.
#[derive(Clone, Copy, Debug)]
pub(super) struct Mark {
    /// The part of the quota that the copy takes while it is held or on its way in.
    pub(super) bytes: u64,
    /// The time of the file's message. On disk it is the modification time of `ID.extra`.
    sent_at: SystemTime,
}

impl Mark {
    fn new(file: FileDescription) -> Self {
        let sent_at = SystemTime::UNIX_EPOCH.checked_add(Duration::from_millis(file.sent_at.as_millis()));
        Self { bytes: charge(file.size), sent_at: sent_at.unwrap_or(SystemTime::UNIX_EPOCH) }
    }

    /// Reads the mark from a file `ID.extra`. The caller fills in the bytes.
    pub(super) fn read(entry: &fs::DirEntry) -> Self {
        let sent_at = entry.metadata().and_then(|metadata| metadata.modified());
        Self { bytes: 0, sent_at: sent_at.unwrap_or(SystemTime::UNIX_EPOCH) }
    }
}

impl BlobStore {
    /// Returns true if an extra copy fits, once those of older files have gone. They cannot displace it in turn, so no
    /// file is fetched again and again.
    pub(crate) fn has_spare_room(&self, file: FileDescription) -> bool {
        let new = Mark::new(file);
        let state = self.state();
        let old: u64 =
            state.extra_copies().filter(|(_, mark)| mark.sent_at < new.sent_at).map(|(_, mark)| mark.bytes).sum();
        self.has_disk()
            && state.used - old + new.bytes <= self.extra_limit()
            && self.check_reserve(state.unwritten + file.size + MAX_FILE_BYTES).is_ok()
    }

    /// Like [`begin`](Self::begin), for an extra copy.
    pub(crate) fn begin_extra(&self, id: FileId, file: FileDescription) -> Result<Incoming<'_>, FileError> {
        if self.has_expired(id) || self.has(id) || !self.has_spare_room(file) {
            return Err(FileError::Unavailable(id));
        }
        let new = Mark::new(file);
        self.evict(self.extra_limit().saturating_sub(new.bytes), |mark| mark.sent_at < new.sent_at);
        let incoming = self.begin(file.size, Some(id))?;
        if let Some(mark) = self.path(id, ".extra") {
            let marked = open_private(&mark).and_then(|file| file.set_modified(new.sent_at));
            marked.map_err(|error| FileError::Path(mark, error))?;
        }
        self.state().extra.insert(id, new);
        Ok(incoming)
    }

    /// Makes a copy an ordinary one, which is not given up for room. The group counts on it from then on.
    pub(crate) fn pin(&self, id: FileId) {
        let was_extra = self.state().extra.remove(&id).is_some();
        if was_extra && let Some(mark) = self.path(id, ".extra") {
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
        // If deleting was not enough, the extra copies that are still on their way in are given up too.
        if state.used > self.quota {
            for (_, is_wanted) in state.incoming.iter_mut().filter(|(id, _)| state.extra.contains_key(id)) {
                *is_wanted = false;
            }
        }
    }

    /// Deletes the extra copies that `may_go`, those of the oldest files first, until at most `limit` bytes are used.
    fn evict(&self, limit: u64, may_go: impl Fn(Mark) -> bool) {
        let mut state = self.state();
        if state.used <= limit {
            return;
        }
        let mut candidates: Vec<_> = state.extra_copies().filter(|(_, mark)| may_go(*mark)).collect();
        candidates.sort_by_key(|(_, mark)| mark.sent_at);
        for (id, mark) in candidates {
            if state.used <= limit {
                break;
            }
            state.used -= mark.bytes;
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
        self.extra.iter().filter(|(id, _)| takes_room(id)).map(|(_, mark)| mark.bytes).sum()
    }

    /// Returns the extra copies that are complete.
    fn extra_copies(&self) -> impl Iterator<Item = (FileId, Mark)> {
        self.extra
            .iter()
            .filter_map(|(id, mark)| Some((*id, Mark { bytes: charge(self.held.get(id)?.size()), ..*mark })))
    }
}
