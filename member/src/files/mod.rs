//! Keeping three copies of each file: when it is sent, and again after members have come or gone.
//!
//! Both begin with a [survey] of who holds what, followed by a [placement] of the missing copies. The member only
//! decides who should copy what. Drivers hold the files, answer the questions about them and move their bytes.

mod placement;
mod questions;
mod repair;
mod survey;

use std::collections::BTreeMap;
use std::time::Instant;

use chat::{FileId, TAG_FILE_REQUEST};
use group::extension::Extension;
use overlay::PeerId;

use self::placement::Placement;
use self::questions::{File, Questions, Task};
use self::repair::Repair;
use self::survey::Survey;
use crate::output::{Outbox, Output};
use crate::rpc::{Ended, Rpc};

#[derive(Clone, Debug)]
pub(crate) struct Files {
    has_disk: bool,
    rpc: Rpc<Task>,
    /// The new files that are being copied, by the numbers of their uploads.
    uploads: BTreeMap<u64, Upload>,
    /// `None` if the driver has not asked for repairs.
    repair: Option<Repair>,
}

#[derive(Clone, Debug)]
enum Upload {
    Surveying(File, Survey),
    Placing(Placement),
}

impl Files {
    pub(crate) fn new(me: PeerId, has_disk: bool, repairs: bool, seed: u64) -> Self {
        let repair = repairs.then(|| Repair::new(me, has_disk));
        Self { has_disk, rpc: Rpc::new(TAG_FILE_REQUEST, seed), uploads: BTreeMap::new(), repair }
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
        self.rpc.handle_extension(extension)
    }

    pub(crate) fn handle_list(&mut self, files: Vec<(FileId, u64)>) {
        if let Some(repair) = &mut self.repair {
            repair.handle_list(files.into_iter().map(|(id, size)| File { id, size }).collect());
        }
    }

    pub(crate) fn handle_check(&mut self, is_held: bool, outbox: &mut Outbox, now: Instant) {
        if let Some(repair) = &mut self.repair {
            repair.handle_check(is_held, &mut Questions::new(&mut self.rpc, Task::Repair, outbox, now));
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
        let Some(repair) = &mut self.repair else { return false };
        let mut questions = Questions::new(&mut self.rpc, Task::Repair, outbox, now);
        if let Some(ended) = &ended {
            repair.handle_answer(ended, &mut questions);
            return true;
        }
        repair.poll(&mut questions, now)
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.repair.as_ref().and_then(Repair::poll_timeout).into_iter().chain(self.rpc.poll_timeout()).min()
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
