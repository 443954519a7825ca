//! A process's store of shared files. Requests and answers cross the simulated network; the content does not.

use std::time::Duration;

use bytes::{Buf as _, Bytes};
use chat::FileId;
use chat::file::{Copying, Holdings, Request};
use chat::files::ExtraCopy;
use chat::output::FileDescription;
use group::tags::TAG_ANSWER;
use history::MessageId;
use overlay::PeerId;

use super::Driver;
use crate::sim::event::Input;
use crate::sim::mutations::Mutation;

/// How long the answer about a copy waits for its end, as in the program.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// The speed of a copy.
const BYTES_A_MILLISECOND: u64 = 1000;

impl Driver<'_> {
    pub(crate) fn store_file(&mut self, file: FileId, size: u64) {
        let me = self.process.info.id;
        self.process.application.files.insert(file, size);
        if let Some(disk) = self.disks.get_mut(me) {
            disk.contents_mut().files.insert(file, size);
        }
        self.log(format_args!("{} has stored {file}", self.host()));
        self.invariants().copies.note_stored(file, me);
    }

    pub(super) fn list_files(&mut self) {
        let files = self.process.application.files.iter().filter(|_| !self.mutations.has(&Mutation::UnlistedFiles));
        let files = files.map(|(file, size)| (*file, *size)).collect();
        self.call_member(|member, _| member.handle_files(files));
    }

    pub(super) fn check_file(&mut self, file: FileId) {
        let is_held = self.has_file(file);
        self.call_member(|member, now| member.file_copies().handle_file_check(is_held, now));
    }

    pub(crate) fn delete_file(&mut self, file: FileId) {
        self.process.application.files.remove(&file);
        if let Some(disk) = self.disks.get_mut(self.process.info.id) {
            disk.contents_mut().files.remove(&file);
        }
    }

    pub(super) fn describe_file(&mut self, message: MessageId) {
        let file = self.process.member().chat().annotation(message).and_then(|annotation| annotation.file);
        let found = self.group().find(message).zip(file);
        let description = found.map(|(line, file)| FileDescription { size: file.size, sent_at: line.message.sent_at });
        self.call_member(|member, _| member.file_copies().handle_description(description));
    }

    pub(super) fn begin_extra_copy(&mut self, file: FileId, size: u64) {
        self.input_after(Duration::from_millis(size / BYTES_A_MILLISECOND), Input::CopiedExtra(file, size));
    }

    pub(super) fn finish_extra_copy(&mut self, file: FileId, size: u64) {
        if self.others.workload(self.host()).has_room_for_files {
            self.finish_copy(file, size);
        }
        let outcome = if self.has_file(file) { ExtraCopy::Stored } else { ExtraCopy::Failed };
        self.step_member(|member, _| member.file_copies().handle_extra_copy(outcome));
    }

    /// Looks up who sent a file.
    pub(super) fn find_author(&mut self, request: u64, message: MessageId) {
        let found =
            self.group().find_recent(message, usize::MAX).filter(|_| !self.mutations.has(&Mutation::UnknownAuthors));
        self.call_member(|member, now| member.handle_author(request, found.map(|(line, _)| line.message.from_id), now));
    }

    /// Answers a peer's request, unless the disk hangs.
    pub(super) fn serve_files(&mut self, from: PeerId, mut content: Bytes) {
        let Ok(request) = content.try_get_u64() else { return };
        let disk = self.disks.get(self.process.info.id);
        if disk.is_some_and(|disk| disk.is_hung(self.scheduler.now())) {
            return;
        }
        match overlay::decode(&content) {
            Ok(Request::Holdings(mut files)) => {
                files.retain(|file| self.has_file(*file));
                let holdings = overlay::encode(&Holdings { has_disk: disk.is_some(), files });
                self.answer(from, request, &holdings.expect("it is no longer than the request"));
            }
            Ok(Request::Expired(_)) => {
                // No file expires in a simulation.
                let none = overlay::encode(&Vec::<FileId>::new());
                self.answer(from, request, &none.expect("it is no longer than the request"));
            }
            Ok(Request::Keep(file, size)) => {
                let has_room = self.others.workload(self.host()).has_room_for_files;
                if has_room && !self.has_file(file) && self.process.application.copying.insert(file) {
                    self.input_after(Duration::from_millis(size / BYTES_A_MILLISECOND), Input::Copied(file, size));
                }
                self.input_after(PROGRESS_INTERVAL, Input::ReportCopy { to: from, request, file });
            }
            _ => {}
        }
    }

    /// Ends a copy, which succeeds if a holder is still in reach.
    pub(super) fn finish_copy(&mut self, file: FileId, size: u64) {
        self.process.application.copying.remove(&file);
        let has_source = self.others.iter().any(|other| {
            other.application.files.contains_key(&file) && self.process.overlay.is_reachable(other.info.id)
        });
        if has_source {
            self.store_file(file, size);
        }
    }

    pub(super) fn report_copy(&mut self, to: PeerId, request: u64, file: FileId) {
        let state = if self.has_file(file) || self.mutations.has(&Mutation::EagerCopies) {
            Copying::Stored
        } else if self.process.application.copying.contains(&file) {
            Copying::UnderWay(0)
        } else {
            Copying::Failed
        };
        self.answer(to, request, &overlay::encode(&state).expect("it has a few bytes"));
    }

    fn answer(&mut self, to: PeerId, request: u64, answer: &[u8]) {
        self.send_envelope(&[to], TAG_ANSWER, &[&request.to_be_bytes(), answer].concat());
    }

    fn has_file(&self, file: FileId) -> bool {
        self.process.application.files.contains_key(&file)
    }
}
