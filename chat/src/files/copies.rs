//! What the driver and its callers tell and ask the part that keeps copies of files.
//!
//! Each shared file should be on three members. `Files` decides who copies what, but only the driver sees the bytes.
//! After an upload, for example, the driver calls `replicate`, and is told when the others have their copies.
//! `FileCopies` borrows what such calls need, so that callers do not have to pass the chat, the group and the outbox
//! each time.

use group::{Group, Now};

use super::{ExtraCopy, Files};
use crate::chat::Chat;
use crate::id::FileId;
#[cfg(doc)]
use crate::output::{ChatAction, ChatAnswer, FileAction};
use crate::output::{FileDescription, Lack, Outbox};

/// The copies of shared files at one member.
#[derive(Debug)]
pub struct FileCopies<'a> {
    files: &'a mut Files,
    chat: &'a Chat,
    group: &'a Group,
    outbox: &'a mut Outbox,
}

impl Files {
    /// Returns the inputs and questions about the copies of files.
    pub fn copies<'a>(&'a mut self, chat: &'a Chat, group: &'a Group, outbox: &'a mut Outbox) -> FileCopies<'a> {
        FileCopies { files: self, chat, group, outbox }
    }
}

impl FileCopies<'_> {
    /// Takes the answer to [`FileAction::Check`].
    pub fn handle_file_check(&mut self, is_held: bool, now: Now) {
        self.files.handle_check(is_held, self.outbox, now.instant);
    }

    /// Has other members copy a file that the driver has stored for an upload. [`ChatAction::Replicated`] follows with
    /// the upload's number, unless that ends first.
    pub fn replicate(&mut self, upload: u64, file: FileId, size: u64, now: Now) {
        self.files.replicate(upload, file, size, self.outbox, now.instant);
    }

    /// Takes the answer to [`FileAction::Describe`], which is `None` if this member cannot read that message.
    pub fn handle_description(&mut self, description: Option<FileDescription>) {
        self.files.handle_description(description);
    }

    /// Takes the outcome of a [`FileAction::Copy`].
    pub fn handle_extra_copy(&mut self, outcome: ExtraCopy) {
        self.files.handle_extra_copy(outcome, self.chat, self.outbox);
    }

    /// Takes the answer to [`FileAction::FindLacking`], and whether the driver's quota is too small for the largest
    /// files.
    pub fn handle_lacking(&mut self, request: u64, lacking: &[Lack], has_small_quota: bool) {
        self.files.handle_lacking(request, lacking, has_small_quota);
    }

    /// Has another member make up for a copy that the driver has discarded.
    pub fn handle_discarded(&mut self, file: FileId, size: u64, now: Now) {
        self.files.handle_discarded(file, size, self.outbox, now.instant);
    }

    /// Checks that a rollout may go on, which needs this member's copies of files too. [`ChatAnswer::Readiness`]
    /// follows.
    pub fn check_readiness(&mut self, request: u64, now: Now) {
        self.files.check_readiness(request, self.group, self.outbox, now.instant);
    }

    /// Asks the other members what has become of files that this one lacks. [`ChatAnswer::FilesSearched`] follows.
    pub fn search(&mut self, request: u64, files: Vec<FileId>, now: Now) {
        self.files.search(request, files, self.group, self.outbox, now.instant);
    }

    /// Counts the files that need a copy here. [`ChatAnswer::FilesCounted`] follows.
    pub fn count_missing(&mut self, request: u64, now: Now) {
        self.files.count_missing(request, self.outbox, now.instant);
    }
}
