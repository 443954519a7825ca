//! Looks for the last copies of shared files, for `doctor`, `discard` and `remove`.
//!
//! Suppose that host a had the only copy of a runbook, and was moved without its folder `files`. The message that
//! shared the runbook is still there, so nobody notices until they try to fetch it. `doctor` finds out by asking all
//! members which of the files that it lacks they hold, and then which of the rest have expired there.
//! [`Whereabouts`] says what their answers prove.

use std::time::{Duration, Instant};

use chat::FileId;
use chat::file::Attachment;
use chat::output::{ChatAnswer, Whereabouts};
use group::Ended;
use member::Answer;
use overlay::PeerId;

use super::Node;
use crate::answer::wrong_answer;
use crate::time::clock;
use crate::transfer::files::FileError;

/// The time for reading the messages of the files that nobody holds, of which there may be thousands.
const READ_TIME: Duration = Duration::from_secs(1);

/// The shared files that the group gives up with a member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LastCopies {
    /// It holds this many files that no other member in reach holds.
    Held(usize),
    /// It cannot be asked, and this many files that have not expired are at no member in reach.
    Possible(usize),
}

/// What has come of writing off a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WriteOff {
    /// The file counts as expired at this member.
    Done,
    /// The file is not shared, has expired here already, or is or may be at another member.
    NotLost,
    /// This member would forget it when it stops, and another one has a data directory.
    NeedsDisk,
}

/// The questions about files that this member lacks.
#[derive(Clone, Copy, Debug)]
pub struct LostFiles<'a> {
    node: &'a Node,
}

impl Node {
    /// Returns the questions about shared files that may be lost.
    #[doc(hidden)]
    pub fn lost_files(&self) -> LostFiles<'_> {
        LostFiles { node: self }
    }
}

impl LostFiles<'_> {
    /// Returns the files that are known to be lost.
    pub(super) async fn list(self) -> Result<Vec<Attachment>, Ended> {
        // Without the facts, a retracted file would pass for a lost one.
        if self.node.archive().await_facts().await.is_err() {
            return Ok(Vec::new());
        }
        let whereabouts = self.search(self.lacking().await?).await?;
        Ok(self.unexpired(whereabouts.lost()).await)
    }

    /// Returns what is at stake if a member is removed. `member` is `None` for an absent one whose id is unknown.
    pub async fn last_copies(self, member: Option<PeerId>) -> Result<LastCopies, Ended> {
        // A member that has just joined learns in a moment which files there are. A removal goes on even if it does
        // not.
        let _ = self.node.archive().await_facts().await;
        let whereabouts = self.search(self.lacking().await?).await?;
        match member.and_then(|member| whereabouts.count_only_at(member)) {
            Some(count) => Ok(LastCopies::Held(count)),
            None => Ok(LastCopies::Possible(self.unexpired(whereabouts.unaccounted()).await.len())),
        }
    }

    /// Lets a shared file that no member holds count as expired, so that it is no longer reported as lost.
    ///
    /// # Errors
    ///
    /// The disk cannot record it, or this member has left.
    pub async fn write_off(self, file: FileId) -> Result<WriteOff, FileError> {
        let files = &self.node.shared.files;
        if files.has_expired(file) || !self.lacking().await?.contains(&file) {
            return Ok(WriteOff::NotLost);
        }
        if !self.search(vec![file]).await?.is_nowhere(file) {
            return Ok(WriteOff::NotLost);
        }
        let with_disks = self.node.call(|cx| cx.member.group().peer_view().others_with_disks()).await?;
        if !files.has_disk() && !with_disks.is_empty() {
            return Ok(WriteOff::NeedsDisk);
        }
        files.write_off(file).await?;
        Ok(WriteOff::Done)
    }

    /// Returns true if a shared file is older than this member's own `--file-expiry`.
    pub async fn is_too_old(self, file: FileId) -> Result<bool, Ended> {
        let Some(expiry) = self.node.about.file_expiry else { return Ok(false) };
        let mut youngest = None;
        for message in self.node.call(move |cx| cx.member.chat().bringers(file)).await? {
            // A message that has not arrived yet may have shared the file just now.
            let Ok(Some(found)) = self.node.archive().find_any(message).await else { return Ok(false) };
            youngest = youngest.max(Some(found.post.line.message.sent_at));
        }
        Ok(youngest.is_some_and(|sent_at| expiry <= clock::now().wall.saturating_since(sent_at)))
    }

    /// Returns true if nobody in reach holds a file, and it has expired at another member or is too old for this one.
    pub async fn has_expired(self, file: FileId) -> Result<bool, Ended> {
        if self.node.shared.files.has(file) {
            return Ok(false);
        }
        let whereabouts = self.search(vec![file]).await?;
        if whereabouts.is_held(file) {
            return Ok(false);
        }
        Ok(whereabouts.unaccounted().is_empty() || self.is_too_old(file).await?)
    }

    /// Returns the shared files of which this member has no copy, even those that have expired here.
    async fn lacking(self) -> Result<Vec<FileId>, Ended> {
        let mut files = self.node.call(|cx| cx.member.chat().shared_files()).await?;
        files.retain(|file| !self.node.shared.files.has(*file));
        Ok(files)
    }

    async fn search(self, files: Vec<FileId>) -> Result<Box<Whereabouts>, Ended> {
        let asked = self.node.ask_member(move |member, request, now| member.file_copies().search(request, files, now));
        let Answer::Chat(ChatAnswer::FilesSearched(found)) = asked.await? else { return Err(wrong_answer()) };
        Ok(found)
    }

    /// Describes those of some files that have not expired as far as this member can tell.
    async fn unexpired(self, mut files: Vec<FileId>) -> Vec<Attachment> {
        files.retain(|file| !self.node.shared.files.has_expired(*file));
        let mut described = Vec::new();
        let deadline = Instant::now() + READ_TIME;
        for file in files {
            described.extend(self.current_attachment(file).await);
            if deadline <= Instant::now() {
                break;
            }
        }
        described
    }

    /// Describes a file, unless it is too old for this member's own `--keep` or `--file-expiry`.
    ///
    /// Only a file's holders record that it has expired. Once they have all been replaced, the new hosts would
    /// otherwise report each old file as lost.
    async fn current_attachment(self, file: FileId) -> Option<Attachment> {
        for message in self.node.call(move |cx| cx.member.chat().bringers(file)).await.ok()? {
            let Ok(Some(found)) = self.node.archive().find_any(message).await else { continue };
            let age = clock::now().wall.saturating_since(found.post.line.message.sent_at);
            if self.node.about.file_expiry.is_none_or(|expiry| age < expiry) {
                return found.post.annotation.file;
            }
        }
        None
    }
}
