//! A pass over this member's files that replaces their lost copies, one file at a time.
//!
//! Suppose that a host is lost which held one of a file's three copies. Some time after that change among the members,
//! each remaining holder lists its files and asks the others which of them they hold. The delay spares the copying if
//! the host has only restarted. The first holder in line then has another member copy the file. If a file is still
//! short of copies that a reachable member might take, another pass follows after a growing pause.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use election::Backoff;
use group::rpc::Ended;
use overlay::PeerId;

use super::placement::Placement;
use super::questions::{File, Questions, Task};
use super::survey::{FILES_AT_ONCE, Survey};
use crate::fixed_voters::FixedVoters;
use crate::output::FileAction;

/// The time after a change among the members before copies are counted again. A member that restarts is back by then.
const REPAIR_DELAY: Duration = Duration::from_secs(10);

/// The time that a returning member gets to reach all others. It may hear of a removal from the first that it meets.
const CONTACT_DELAY: Duration = Duration::from_secs(1);

/// The pause before another pass, if one has left a file short of copies that a reachable member might take. It doubles
/// each time, because that member may be full for good.
const RETRY_DELAY: Duration = Duration::from_secs(30);

/// The longest such pause.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(3600);

#[derive(Clone, Debug)]
pub(super) struct Repair {
    me: PeerId,
    has_disk: bool,
    /// True if some of the files may be [extra copies](super::extras).
    has_extras: bool,
    /// When the next pass begins, unless one is still running then.
    due: Option<Instant>,
    /// The passes since the last change among the members.
    passes: u32,
    pass: Option<Pass>,
    /// True if a member was removed since the last pass began.
    has_removal: bool,
    last_contact: Option<Instant>,
}

#[derive(Clone, Debug, Default)]
struct Pass {
    /// The files that no survey has covered yet.
    unsurveyed: VecDeque<File>,
    /// The remaining files of the current survey.
    batch: VecDeque<File>,
    survey: Survey,
    step: Step,
    /// True if this is not the first pass since the last change among the members.
    is_retry: bool,
    /// True if it has left a file short of copies that a reachable member might take.
    is_incomplete: bool,
    /// True if a member was removed since the pass before. Copies that are out of reach may then be gone for good.
    follows_removal: bool,
}

#[derive(Clone, Debug, Default)]
enum Step {
    /// The driver lists the files.
    #[default]
    Listing,
    /// The pass picks its next file as soon as the survey is complete.
    Choosing,
    /// The driver checks that a file is still here. A pass can take hours, and must not spread one that has expired.
    Checking(File),
    Placing(Placement),
}

impl Repair {
    pub(super) fn new(me: PeerId, has_disk: bool, has_extras: bool) -> Self {
        Self { me, has_disk, has_extras, due: None, passes: 0, pass: None, has_removal: false, last_contact: None }
    }

    /// Notes that copies may be missing, or have become possible.
    pub(super) fn schedule(&mut self, now: Instant) {
        self.passes = 0;
        self.begin_by(now + REPAIR_DELAY);
    }

    pub(super) fn handle_contact(&mut self, now: Instant) {
        self.last_contact = Some(now);
        self.schedule(now);
    }

    /// Skips the usual delay, because a removed member is not coming back.
    pub(super) fn handle_removal(&mut self, now: Instant) {
        self.has_removal = true;
        self.passes = 0;
        self.begin_by(self.last_contact.map_or(now, |contact| now.max(contact + CONTACT_DELAY)));
    }

    pub(super) fn handle_list(&mut self, files: VecDeque<File>) {
        if let Some(pass @ Pass { step: Step::Listing, .. }) = &mut self.pass {
            pass.unsurveyed = files;
            pass.step = Step::Choosing;
        }
    }

    pub(super) fn handle_check(&mut self, is_held: bool, fixed_voters: &FixedVoters, questions: &mut Questions<'_>) {
        if let Some(pass) = &mut self.pass
            && let Step::Checking(file) = pass.step
        {
            let spread = pass.survey.spread(file.id, self.has_disk, fixed_voters);
            pass.step = if is_held { Step::Placing(Placement::begin(file, spread, questions)) } else { Step::Choosing };
        }
    }

    pub(super) fn handle_answer(&mut self, ended: &Ended<Task>, questions: &mut Questions<'_>) {
        let Some(pass) = &mut self.pass else { return };
        if let Step::Placing(placement) = &mut pass.step {
            placement.handle_answer(ended.peer, ended.answer(), questions);
        } else {
            pass.survey.handle_answer(ended.peer, ended.answer());
            if self.has_extras {
                pass.pin_needed(questions);
            }
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.pass.is_none() && self.due.is_none()
    }

    /// Takes the next step. Returns true if there was one.
    pub(super) fn poll(&mut self, fixed_voters: &FixedVoters, questions: &mut Questions<'_>, now: Instant) -> bool {
        let Some(pass) = &mut self.pass else {
            if self.due.take_if(|due| *due <= now).is_some() {
                let follows_removal = std::mem::take(&mut self.has_removal);
                self.pass = Some(Pass { is_retry: self.passes > 0, follows_removal, ..Pass::default() });
                self.passes = self.passes.saturating_add(1);
                questions.ask_driver(FileAction::List);
            }
            return self.pass.is_some();
        };
        match &pass.step {
            Step::Placing(placement) if placement.outcome().is_some() => {
                pass.is_incomplete |= placement.is_short();
                pass.step = Step::Choosing;
            }
            Step::Choosing if pass.survey.is_complete() => {
                if let Some(file) = pass.next_to_repair(self.me, self.has_disk, fixed_voters) {
                    pass.step = Step::Checking(file);
                    questions.ask_driver(FileAction::Check(file.id));
                } else if pass.unsurveyed.is_empty() {
                    self.finish_pass(now);
                } else {
                    pass.survey_next_batch(questions);
                    // Without peers, no answer will complete the survey.
                    if self.has_extras {
                        pass.pin_needed(questions);
                    }
                }
            }
            _ => return false,
        }
        true
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        if self.pass.is_none() { self.due } else { None }
    }

    fn finish_pass(&mut self, now: Instant) {
        if self.pass.take().is_some_and(|pass| pass.is_incomplete) {
            let retries = Backoff { first: RETRY_DELAY, factor: 2, most: MAX_RETRY_DELAY };
            self.begin_by(now + retries.after(self.passes.max(1)));
        }
    }

    /// Never postpones a pass, or one flapping link would prevent all repair.
    fn begin_by(&mut self, latest: Instant) {
        self.due = Some(self.due.map_or(latest, |due| due.min(latest)));
    }
}

impl Pass {
    fn survey_next_batch(&mut self, questions: &mut Questions<'_>) {
        self.batch = self.unsurveyed.drain(..FILES_AT_ONCE.min(self.unsurveyed.len())).collect();
        self.survey = Survey::begin(self.batch.iter().map(|file| file.id).collect(), questions);
    }

    /// Once the survey is complete, makes ordinary copies of the extra ones that the group cannot spare.
    fn pin_needed(&self, questions: &mut Questions<'_>) {
        if self.survey.is_complete() {
            let is_needed = if self.follows_removal { Survey::has_few_copies } else { Survey::relies_on_own_copy };
            let needed = self.batch.iter().map(|file| file.id).filter(|file| is_needed(&self.survey, *file));
            questions.ask_driver(FileAction::Pin(needed.collect()));
        }
    }

    fn next_to_repair(&mut self, me: PeerId, has_disk: bool, fixed_voters: &FixedVoters) -> Option<File> {
        while let Some(file) = self.batch.pop_front() {
            if !self.survey.spread(file.id, has_disk, fixed_voters).is_short() {
                continue;
            }
            // It is enough that the first holder in line acts. But that one may have got its copy after its own pass,
            // so in a retry all do. They ask the same candidates in the same order, which makes no extra copies.
            if self.is_retry || self.survey.is_first_holder(file.id, me, has_disk) {
                return Some(file);
            }
            self.is_incomplete = true;
        }
        None
    }
}
