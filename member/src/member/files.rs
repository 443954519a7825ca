//! What the driver tells a member about the files that it holds.

use chat::FileId;
use group::Now;

use super::Member;
use crate::files::{ExtraCopy, FileDescription};
#[cfg(doc)]
use crate::output::Output;
use crate::reports::Lack;

impl Member {
    /// Takes the answer to [`Output::ListFiles`]: the id and size of each file.
    pub fn handle_files(&mut self, files: Vec<(FileId, u64)>) {
        if let Some(audits) = &mut self.audits {
            audits.handle_list(&files);
        }
        self.files.handle_list(files, self.chat.get());
    }

    /// Takes the answer to [`Output::CheckFile`].
    pub fn handle_file_check(&mut self, is_held: bool, now: Now) {
        self.files.handle_check(is_held, &mut self.outbox, now.instant);
    }

    /// Takes the answer to [`Output::DescribeFile`], which is `None` if this member cannot read that message.
    #[doc(hidden)]
    pub fn handle_file_description(&mut self, description: Option<FileDescription>) {
        self.files.handle_description(description);
    }

    /// Takes the outcome of an [`Output::CopyFile`].
    #[doc(hidden)]
    pub fn handle_extra_copy(&mut self, outcome: ExtraCopy) {
        self.files.handle_extra_copy(outcome, self.chat.get(), &mut self.outbox);
    }

    /// Takes the answer to [`Output::FindLacking`], and whether the driver's quota is too small for the largest files.
    #[doc(hidden)]
    pub fn handle_lacking(&mut self, request: u64, lacking: &[Lack], has_small_quota: bool) {
        self.files.handle_lacking(request, lacking, has_small_quota);
    }

    /// Has another member make up for a copy that the driver has discarded.
    #[doc(hidden)]
    pub fn handle_discarded(&mut self, file: FileId, size: u64, now: Now) {
        self.files.handle_discarded(file, size, &mut self.outbox, now.instant);
    }
}
