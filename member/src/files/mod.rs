//! Keeping three copies of each file: when it is sent, and again after members have come or gone.
//!
//! Both begin with a [survey] of who holds what, followed by a [placement] of the missing copies. The member only
//! decides who should copy what. Drivers hold the files, answer the questions about them and move their bytes.
//!
//! The laptops of a saved group also take [extras].

mod extras;
mod placement;
mod questions;
mod repair;
mod survey;

use std::collections::BTreeMap;
use std::time::Instant;

use chat::{Annotation, Chat, FileId, TAG_FILE_REQUEST};
use group::extension::Extension;
use group::{Group, Now};
use overlay::PeerId;

pub use self::extras::ExtraCopy;
use self::extras::Extras;
use self::placement::Placement;
use self::questions::{File, Questions, Task};
use self::repair::Repair;
use self::survey::Survey;
pub use crate::file_description::FileDescription;
use crate::output::{Outbox, Output};
use crate::rpc::{Ended, Rpc};
use crate::setup::Setup;

#[derive(Clone, Debug)]
pub(crate) struct Files {
    has_disk: bool,
    rpc: Rpc<Task>,
    /// The new files that are being copied, by the numbers of their uploads.
    uploads: BTreeMap<u64, Upload>,
    /// `None` if the driver has not asked for repairs.
    repair: Option<Repair>,
    /// `None` unless this is a laptop of a group without fixed voters.
    extras: Option<Extras>,
    /// The number of removed members at the last poll.
    removed: Option<usize>,
}

#[derive(Clone, Debug)]
enum Upload {
    Surveying(File, Survey),
    Placing(Placement),
}

impl Files {
    pub(crate) fn new(me: PeerId, has_disk: bool, setup: &Setup, seed: u64) -> Self {
        let extras = (has_disk && setup.takes_extra_copies).then(|| Extras::new(setup.files.expiry));
        let repair = setup.repairs_files.then(|| Repair::new(me, has_disk, extras.is_some()));
        Self {
            has_disk,
            rpc: Rpc::new(TAG_FILE_REQUEST, seed),
            uploads: BTreeMap::new(),
            repair,
            extras,
            removed: None,
        }
    }

    pub(crate) fn replicate(&mut self, number: u64, id: FileId, size: u64, outbox: &mut Outbox, now: Instant) {
        let survey = Survey::begin(vec![id], &mut Questions::new(&mut self.rpc, Task::Upload(number), outbox, now));
        self.advance_upload(number, Upload::Surveying(File { id, size }, survey), outbox, now);
    }

    pub(crate) fn cancel(&mut self, number: u64) {
        self.uploads.remove(&number);
    }

    /// Follows the reachable peers and takes their answers. Returns true if the input concerns nobody else.
    pub(crate) fn handle_extension(&mut self, extension: &Extension, now: Instant) -> bool {
        if let Extension::Contact(_) | Extension::Lost(_) = extension
            && let Some(repair) = &mut self.repair
        {
            repair.schedule(now);
        }
        match (extension, &mut self.extras) {
            (Extension::Contact(_), Some(extras)) => extras.schedule(now),
            (Extension::Annotation(_, tag, content), Some(extras)) => {
                if let Some(file) = Annotation::decode(*tag, content).and_then(|annotation| annotation.file) {
                    extras.handle_message(file.id, now);
                }
            }
            _ => {}
        }
        self.rpc.handle_extension(extension)
    }

    pub(crate) fn handle_list(&mut self, files: Vec<(FileId, u64)>, chat: &Chat) {
        if let Some(extras) = &mut self.extras {
            extras.handle_list(&files, chat);
        }
        if let Some(repair) = &mut self.repair {
            repair.handle_list(files.into_iter().map(|(id, size)| File { id, size }).collect());
        }
    }

    pub(crate) fn handle_check(&mut self, is_held: bool, outbox: &mut Outbox, now: Instant) {
        if let Some(repair) = &mut self.repair {
            repair.handle_check(is_held, &mut Questions::new(&mut self.rpc, Task::Repair, outbox, now));
        }
    }

    pub(crate) fn handle_description(&mut self, description: Option<FileDescription>) {
        if let Some(extras) = &mut self.extras {
            extras.handle_description(description);
        }
    }

    pub(crate) fn handle_extra_copy(&mut self, outcome: ExtraCopy, chat: &Chat, outbox: &mut Outbox) {
        if let Some(retracted) = self.extras.as_mut().and_then(|extras| extras.handle_copy(outcome, chat)) {
            outbox.push_back(Output::DeleteFile(retracted));
        }
    }

    /// Takes the next step for any file. Returns true if there was one.
    pub(crate) fn poll(&mut self, outbox: &mut Outbox, now: Instant) -> bool {
        let ended = self.rpc.poll(now);
        if let Some(ended) = &ended
            && let Task::Upload(number) = ended.purpose
        {
            self.handle_upload_answer(number, ended, outbox, now);
            return true;
        }
        if let Some(ended @ Ended { purpose: Task::Extras, .. }) = &ended {
            if let Some(extras) = &mut self.extras {
                extras.handle_answer(ended);
            }
            return true;
        }
        let Some(repair) = &mut self.repair else { return false };
        let mut questions = Questions::new(&mut self.rpc, Task::Repair, outbox, now);
        if let Some(ended) = &ended {
            repair.handle_answer(ended, &mut questions);
            return true;
        }
        repair.poll(&mut questions, now)
    }

    /// Does the same for the extra copies.
    pub(crate) fn poll_extras(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Now) -> bool {
        // A laptop learns only from its group that the voters are fixed. Those are always there, and hold the files.
        self.extras.take_if(|_| group.charter().is_some());
        let Some(extras) = &mut self.extras else { return false };
        let removed = group.register().barred().count();
        if self.removed.replace(removed).is_some_and(|before| before < removed)
            && let Some(repair) = &mut self.repair
        {
            repair.handle_removal(now.instant);
        }
        extras.poll(chat, &mut Questions::new(&mut self.rpc, Task::Extras, outbox, now.instant), now)
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        let repair = self.repair.as_ref().and_then(Repair::poll_timeout);
        let extras = self.extras.as_ref().and_then(Extras::poll_timeout);
        [repair, extras, self.rpc.poll_timeout()].into_iter().flatten().min()
    }

    fn handle_upload_answer(&mut self, number: u64, ended: &Ended<Task>, outbox: &mut Outbox, now: Instant) {
        let Some(mut upload) = self.uploads.remove(&number) else { return };
        match &mut upload {
            Upload::Surveying(_, survey) => survey.handle_answer(ended.peer, ended.answer()),
            Upload::Placing(placement) => {
                let mut questions = Questions::new(&mut self.rpc, Task::Upload(number), outbox, now);
                if let Some(bytes) = placement.handle_answer(ended.peer, ended.answer(), &mut questions) {
                    outbox.push_back(Output::Replicating(number, bytes));
                }
            }
        }
        self.advance_upload(number, upload, outbox, now);
    }

    fn advance_upload(&mut self, number: u64, mut upload: Upload, outbox: &mut Outbox, now: Instant) {
        if let Upload::Surveying(file, survey) = &upload
            && survey.is_complete()
        {
            let mut questions = Questions::new(&mut self.rpc, Task::Upload(number), outbox, now);
            upload = Upload::Placing(Placement::begin(*file, survey.spread(file.id, self.has_disk), &mut questions));
        }
        if let Upload::Placing(placement) = &upload
            && let Some(copies) = placement.outcome()
        {
            if placement.is_short()
                && let Some(repair) = &mut self.repair
            {
                repair.schedule(now);
            }
            return outbox.push_back(Output::Replicated(number, copies));
        }
        self.uploads.insert(number, upload);
    }
}
