//! Keeps three copies of each file: when it is sent, and again after members have come or gone.
//!
//! Both begin with a survey of who holds what, followed by a placement of the missing copies. The member only decides
//! who should copy what. Drivers hold the files, answer the questions about them and move their bytes.
//!
//! With fixed voters, one copy is on a voter, because all other hosts may be switched off. The laptops of a saved group
//! also take extra copies of recent small files.

mod census;
mod copies;
mod extras;
mod placement;
mod questions;
mod repair;
mod search;
mod survey;

use std::collections::BTreeMap;
use std::time::Instant;

use group::layer::LayerInput;
use group::rpc::{Ended, Rpc};
use group::service::Unready;
use group::tags::TAG_FILE_REQUEST;
use group::{Group, Now};
use history::Earliest as _;
use overlay::PeerId;

use self::census::{Census, Purpose};
pub use self::copies::FileCopies;
pub use self::extras::ExtraCopy;
use self::extras::Extras;
use self::placement::Placement;
use self::questions::{File, Occasion, Questions, Task};
use self::repair::Repair;
use self::search::Search;
use self::survey::Survey;
use crate::annotation::Annotation;
use crate::chat::Chat;
use crate::fixed_voters::FixedVoters;
use crate::id::FileId;
use crate::output::FileDescription;
use crate::output::{ChatAction, ChatAnswer, FileAction, FileCount, Lack, Outbox, Output};
use crate::setup::Setup;

/// Decides which members copy which shared files, for new files and for those that have lost a copy.
#[derive(Clone, Debug)]
pub struct Files {
    has_disk: bool,
    rpc: Rpc<Task>,
    uploads: BTreeMap<Occasion, Upload>,
    /// By the numbers of their requests.
    censuses: BTreeMap<u64, Census>,
    /// By the numbers of their requests.
    searches: BTreeMap<u64, Search>,
    /// True if this member has a disk, and may store files there.
    takes_copies: bool,
    /// True once it has lacked no copy. Files then no longer count for its readiness, or the loss of one holder would
    /// make all others unready.
    was_complete: bool,
    /// `None` if the driver has not asked for repairs.
    repair: Option<Repair>,
    /// `None` unless this is a laptop of a group without fixed voters.
    extras: Option<Extras>,
    fixed_voters: FixedVoters,
    /// The revision of the group's register at the last poll.
    revision: Option<(usize, u64)>,
    /// The number of removed members in that revision.
    removed: Option<usize>,
}

#[derive(Clone, Debug)]
enum Upload {
    Surveying(File, Survey),
    Placing(Placement),
}

impl Files {
    /// Creates the part. `setup` says whether it repairs lost copies and takes extra ones.
    pub fn new(me: PeerId, has_disk: bool, setup: &Setup, seed: u64) -> Self {
        let extras = (has_disk && setup.takes_extra_copies).then(|| Extras::new(setup.files.expiry));
        let repair = setup.repairs_files.then(|| Repair::new(me, has_disk, extras.is_some()));
        Self {
            has_disk,
            rpc: Rpc::new(TAG_FILE_REQUEST, seed),
            uploads: BTreeMap::new(),
            censuses: BTreeMap::new(),
            searches: BTreeMap::new(),
            takes_copies: has_disk && !setup.refuses_files,
            was_complete: false,
            repair,
            extras,
            fixed_voters: FixedVoters::default(),
            revision: None,
            removed: None,
        }
    }

    pub(crate) fn replicate(&mut self, number: u64, id: FileId, size: u64, outbox: &mut Outbox, now: Instant) {
        self.begin_upload(Occasion::Upload(number), File { id, size }, outbox, now);
    }

    /// Stops looking for members to copy the file of the upload with this number.
    pub fn cancel(&mut self, number: u64) {
        self.uploads.remove(&Occasion::Upload(number));
    }

    pub(crate) fn handle_discarded(&mut self, id: FileId, size: u64, outbox: &mut Outbox, now: Instant) {
        if !self.uploads.contains_key(&Occasion::Discard(id)) {
            self.begin_upload(Occasion::Discard(id), File { id, size }, outbox, now);
        }
    }

    pub(crate) fn check_readiness(&mut self, request: u64, group: &Group, outbox: &mut Outbox, now: Instant) {
        let verdict = group.readiness(now);
        if verdict.is_err() || self.was_complete || !self.takes_copies {
            return outbox.push_back(Output::Answer(request, ChatAnswer::Readiness(verdict)));
        }
        let log = group.history().log();
        let is_spare = log.fixed_voters().is_some() && !log.voters().contains(&log.me());
        self.censuses.insert(request, Census::new(Purpose::Readiness { is_spare }, now));
    }

    pub(crate) fn count_missing(&mut self, request: u64, outbox: &mut Outbox, now: Instant) {
        if self.takes_copies || self.has_disk && self.fixed_voters.exist() {
            self.censuses.insert(request, Census::new(Purpose::Diagnosis, now));
        } else {
            outbox.push_back(Output::Answer(request, ChatAnswer::FilesCounted(Some(FileCount::default()))));
        }
    }

    pub(crate) fn search(
        &mut self,
        request: u64,
        files: Vec<FileId>,
        group: &Group,
        outbox: &mut Outbox,
        now: Instant,
    ) {
        let mut questions = Questions::new(&mut self.rpc, Task::Search(request), outbox, now);
        self.searches.insert(request, Search::begin(files, group.peer_view().others_with_disks(), &mut questions, now));
    }

    pub(crate) fn handle_lacking(&mut self, request: u64, lacking: &[Lack], has_small_quota: bool) {
        if let Some(census) = self.censuses.get_mut(&request) {
            census.handle_lacking(lacking, has_small_quota, self.takes_copies);
        }
    }

    /// Follows the reachable peers and takes their answers. Returns true if the input concerns nobody else.
    pub fn handle_input(&mut self, input: &LayerInput, group: &Group, now: Instant) -> bool {
        match (input, &mut self.repair) {
            (LayerInput::Contact(_), Some(repair)) => repair.handle_contact(now),
            // A pass that began with the removal may still have counted that member's copies.
            (LayerInput::Lost(peer), Some(repair)) if group.register().is_barred(*peer) => repair.handle_removal(now),
            (LayerInput::Lost(_), Some(repair)) => repair.schedule(now),
            _ => {}
        }
        match (input, &mut self.extras) {
            (LayerInput::Contact(_), Some(extras)) => extras.schedule(now),
            (LayerInput::Annotation(_, tag, content), Some(extras)) => {
                if let Some(file) = Annotation::decode(*tag, content).and_then(|annotation| annotation.file) {
                    extras.handle_message(file.id, now);
                }
            }
            _ => {}
        }
        self.rpc.handle_input(input)
    }

    /// Takes the answer to [`FileAction::List`]: the files that are here, each with its size in bytes.
    pub fn handle_list(&mut self, files: Vec<(FileId, u64)>, chat: &Chat) {
        if let Some(extras) = &mut self.extras {
            extras.handle_list(&files, chat);
        }
        if let Some(repair) = &mut self.repair {
            repair.handle_list(files.into_iter().map(|(id, size)| File { id, size }).collect());
        }
    }

    pub(crate) fn handle_check(&mut self, is_held: bool, outbox: &mut Outbox, now: Instant) {
        if let Some(repair) = &mut self.repair {
            repair.handle_check(
                is_held,
                &self.fixed_voters,
                &mut Questions::new(&mut self.rpc, Task::Repair, outbox, now),
            );
        }
    }

    pub(crate) fn handle_description(&mut self, description: Option<FileDescription>) {
        if let Some(extras) = &mut self.extras {
            extras.handle_description(description);
        }
    }

    pub(crate) fn handle_extra_copy(&mut self, outcome: ExtraCopy, chat: &Chat, outbox: &mut Outbox) {
        if let Some(retracted) = self.extras.as_mut().and_then(|extras| extras.handle_copy(outcome, chat)) {
            outbox.push_back(Output::File(FileAction::Delete(retracted)));
        }
    }

    /// Returns true if [`poll`](Self::poll) has nothing to do. A member that takes extra copies is never idle.
    pub fn is_idle(&self, group: &Group) -> bool {
        self.rpc.is_idle()
            && self.censuses.is_empty()
            && self.searches.is_empty()
            && self.extras.is_none()
            && self.repair.as_ref().is_none_or(Repair::is_idle)
            && self.fixed_voters.are_current(group)
            && self.revision == Some(group.register().revision())
    }

    /// Takes the next step for any file. Returns true if there was one.
    pub fn poll(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Now) -> bool {
        self.follow_group(group, now.instant);
        if let Some(ended) = self.rpc.poll(now.instant) {
            self.handle_answer(&ended, outbox, now.instant);
            return true;
        }
        let mut questions = Questions::new(&mut self.rpc, Task::Repair, outbox, now.instant);
        self.repair.as_mut().is_some_and(|repair| repair.poll(&self.fixed_voters, &mut questions, now.instant))
            || self.poll_extras(chat, group, outbox, now)
            || self.poll_searches(outbox, now.instant)
            || self.poll_censuses(chat, group, outbox, now.instant)
    }

    /// Returns the earliest time at which a request, a pass over the files, a count or a search needs attention.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.rpc
            .poll_timeout()
            .earliest(self.repair.as_ref().and_then(Repair::poll_timeout))
            .earliest(self.extras.as_ref().and_then(Extras::poll_timeout))
            .earliest(self.censuses.values().map(|census| census.deadline).min())
            .earliest(self.searches.values().map(|search| search.deadline).min())
    }

    /// Schedules a repair if the fixed voters have changed, or a member was removed.
    fn follow_group(&mut self, group: &Group, now: Instant) {
        if !self.fixed_voters.are_current(group) {
            self.fixed_voters = FixedVoters::of(group);
            if let Some(repair) = &mut self.repair {
                repair.schedule(now);
            }
        }
        let revision = group.register().revision();
        if self.revision.replace(revision) != Some(revision) {
            let removed = group.register().barred().count();
            if self.removed.replace(removed).is_some_and(|before| before < removed)
                && let Some(repair) = &mut self.repair
            {
                repair.handle_removal(now);
            }
        }
    }

    fn handle_answer(&mut self, ended: &Ended<Task>, outbox: &mut Outbox, now: Instant) {
        match (ended.purpose, &mut self.repair, &mut self.extras) {
            (Task::Copy(occasion), ..) => self.handle_upload_answer(occasion, ended, outbox, now),
            (Task::Census(request), ..) => {
                if let Some(census) = self.censuses.get_mut(&request) {
                    census.handle_answer(ended);
                }
            }
            (Task::Search(request), ..) => {
                if let Some(search) = self.searches.get_mut(&request) {
                    search.handle_answer(ended, &mut Questions::new(&mut self.rpc, ended.purpose, outbox, now));
                }
            }
            (Task::Repair, Some(repair), _) => {
                repair.handle_answer(ended, &mut Questions::new(&mut self.rpc, Task::Repair, outbox, now));
            }
            (Task::Extras, _, Some(extras)) => extras.handle_answer(ended),
            _ => {}
        }
    }

    fn poll_searches(&mut self, outbox: &mut Outbox, now: Instant) -> bool {
        let Some((&request, _)) = self.searches.iter().find(|(_, search)| search.has_ended(now)) else { return false };
        let search = self.searches.remove(&request).expect("it was just found");
        outbox.push_back(Output::Answer(request, ChatAnswer::FilesSearched(Box::new(search.found))));
        true
    }

    fn poll_censuses(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Instant) -> bool {
        self.censuses.retain(|&request, census| {
            let mut questions = Questions::new(&mut self.rpc, Task::Census(request), outbox, now);
            if now < census.deadline && !census.advance(request, chat, group, &self.fixed_voters, &mut questions) {
                return true;
            }
            let answer = match (census.purpose, census.count(&self.fixed_voters)) {
                (Purpose::Diagnosis, None) if !self.takes_copies => {
                    ChatAnswer::FilesCounted(Some(FileCount::default()))
                }
                (Purpose::Diagnosis, count) => ChatAnswer::FilesCounted(count),
                (Purpose::Readiness { is_spare }, Some(FileCount { missing: 0, .. })) => {
                    self.was_complete |= !is_spare;
                    ChatAnswer::Readiness(group.readiness(now))
                }
                (Purpose::Readiness { .. }, _) => ChatAnswer::Readiness(Err(Unready::MissingFiles)),
            };
            outbox.push_back(Output::Answer(request, answer));
            false
        });
        !outbox.is_empty()
    }

    fn poll_extras(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Now) -> bool {
        // A laptop learns only from its group that the voters are fixed. Those are always there, and hold the files.
        if self.extras.is_some() && group.initial_config().is_some() {
            self.extras = None;
        }
        let Some(extras) = &mut self.extras else { return false };
        extras.poll(chat, &mut Questions::new(&mut self.rpc, Task::Extras, outbox, now.instant), now)
    }

    fn begin_upload(&mut self, occasion: Occasion, file: File, outbox: &mut Outbox, now: Instant) {
        let survey =
            Survey::begin(vec![file.id], &mut Questions::new(&mut self.rpc, Task::Copy(occasion), outbox, now));
        self.advance_upload(occasion, Upload::Surveying(file, survey), outbox, now);
    }

    fn handle_upload_answer(&mut self, occasion: Occasion, ended: &Ended<Task>, outbox: &mut Outbox, now: Instant) {
        let Some(mut upload) = self.uploads.remove(&occasion) else { return };
        match &mut upload {
            Upload::Surveying(_, survey) => survey.handle_answer(ended.peer, ended.answer()),
            Upload::Placing(placement) => {
                let mut questions = Questions::new(&mut self.rpc, Task::Copy(occasion), outbox, now);
                if let Some(bytes) = placement.handle_answer(ended.peer, ended.answer(), &mut questions)
                    && let Occasion::Upload(number) = occasion
                {
                    outbox.push_back(Output::App(ChatAction::Replicating { upload: number, bytes }));
                }
            }
        }
        self.advance_upload(occasion, upload, outbox, now);
    }

    fn advance_upload(&mut self, occasion: Occasion, mut upload: Upload, outbox: &mut Outbox, now: Instant) {
        if let Upload::Surveying(file, survey) = &upload
            && survey.is_complete()
        {
            let spread = match occasion {
                Occasion::Upload(_) => survey.spread(file.id, self.has_disk, &self.fixed_voters),
                Occasion::Discard(_) if survey.has_holder(file.id) => {
                    survey.spread_among_peers(file.id, &self.fixed_voters)
                }
                Occasion::Discard(_) => return,
            };
            let mut questions = Questions::new(&mut self.rpc, Task::Copy(occasion), outbox, now);
            upload = Upload::Placing(Placement::begin(*file, spread, &mut questions));
        }
        if let Upload::Placing(placement) = &upload
            && let Some(copies) = placement.outcome()
        {
            let Occasion::Upload(number) = occasion else { return };
            if placement.is_short()
                && let Some(repair) = &mut self.repair
            {
                repair.schedule(now);
            }
            return outbox.push_back(Output::App(ChatAction::Replicated { upload: number, copies }));
        }
        self.uploads.insert(occasion, upload);
    }
}
