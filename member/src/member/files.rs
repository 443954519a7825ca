//! What the driver tells a member about the files that it holds.

use chat::{Chat, FileId};
use group::{Group, Now};

use super::Member;
use crate::files::{ExtraCopy, FileDescription, Files};
use crate::output::Outbox;
#[cfg(doc)]
use crate::output::{Answer, FileAction};
use crate::reports::Lack;

impl Member {
    /// Takes the answer to [`FileAction::List`]: the id and size of each file.
    pub fn handle_files(&mut self, files: Vec<(FileId, u64)>) {
        if let Some(audits) = &mut self.audits {
            audits.handle_list(&files);
        }
        self.files.handle_list(files, self.chat.get());
    }

    /// Takes the answer to [`FileAction::Check`].
    pub fn handle_file_check(&mut self, is_held: bool, now: Now) {
        self.files.handle_check(is_held, &mut self.outbox, now.instant);
    }
}

/// The copies of shared files at one member.
#[derive(Debug)]
pub struct FileCopies<'a> {
    files: &'a mut Files,
    chat: &'a Chat,
    group: &'a Group,
    outbox: &'a mut Outbox,
}

impl Member {
    /// Returns the further inputs and questions about the copies of files.
    pub fn file_copies(&mut self) -> FileCopies<'_> {
        FileCopies { files: &mut self.files, chat: self.chat.get(), group: &self.group, outbox: &mut self.outbox }
    }
}

impl FileCopies<'_> {
    /// Takes the answer to [`FileAction::Describe`], which is `None` if this member cannot read that message.
    pub fn handle_description(&mut self, description: Option<FileDescription>) {
        self.files.handle_description(description);
    }

    /// Takes the outcome of a [`FileAction::Copy`].
    pub fn handle_extra_copy(&mut self, outcome: ExtraCopy) {
        self.files.handle_extra_copy(outcome, self.chat, self.outbox);
    }

    /// Takes the answer to [`FileAction::FindLacking`], and whether the driver's quota is too small for the largest files.
    pub fn handle_lacking(&mut self, request: u64, lacking: &[Lack], has_small_quota: bool) {
        self.files.handle_lacking(request, lacking, has_small_quota);
    }

    /// Has another member make up for a copy that the driver has discarded.
    pub fn handle_discarded(&mut self, file: FileId, size: u64, now: Now) {
        self.files.handle_discarded(file, size, self.outbox, now.instant);
    }

    /// Checks that a rollout may go on, which needs this member's copies of files too. [`Answer::Readiness`] follows.
    pub fn check_readiness(&mut self, request: u64, now: Now) {
        self.files.check_readiness(request, self.group, self.outbox, now.instant);
    }

    /// Asks the other members what has become of files that this one lacks. [`Answer::FilesSearched`] follows.
    pub fn search(&mut self, request: u64, files: Vec<FileId>, now: Now) {
        self.files.search(request, files, self.group, self.outbox, now.instant);
    }

    /// Counts the files that need a copy here. [`Answer::FilesCounted`] follows.
    pub fn count_missing(&mut self, request: u64, now: Now) {
        self.files.count_missing(request, self.outbox, now.instant);
    }
}
