//! A count of the shared files that this member lacks although they have too few copies, as a new host does at first.

use std::time::{Duration, Instant};

use chat::{Chat, FileId};
use group::Group;

use super::questions::{Questions, Task};
use super::survey::Survey;
use crate::holdback::has_facts;
use crate::output::Output;
use crate::reports::Lack;
use crate::rpc::Ended;

/// How long a caller waits. The files that no survey has covered by then count as missing.
const COUNT_TIMEOUT: Duration = Duration::from_secs(2);

/// The most files in one question.
const COUNT_BATCH: usize = 1_024;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Purpose {
    /// A rollout waits for the copies, but not for those that have found no room.
    Readiness {
        /// A spare's success does not last, because it may rest on the copies of the host that it is about to replace.
        is_spare: bool,
    },
    Diagnosis,
}

#[derive(Clone, Debug)]
pub(super) struct Census {
    pub(super) purpose: Purpose,
    pub(super) deadline: Instant,
    phase: Phase,
}

#[derive(Clone, Debug)]
enum Phase {
    /// A new host learns just after it has joined which files there are.
    AwaitingFacts,
    /// The driver says which of them it lacks.
    Listing,
    Surveying {
        unsurveyed: Vec<FileId>,
        batch: Vec<FileId>,
        survey: Survey,
        short: usize,
    },
}

impl Census {
    pub(super) fn new(purpose: Purpose, now: Instant) -> Self {
        Self { purpose, deadline: now + COUNT_TIMEOUT, phase: Phase::AwaitingFacts }
    }

    /// Takes the driver's answer. With a quota that is too small for some files, refusing one is no fault.
    pub(super) fn handle_lacking(&mut self, lacking: &[Lack], has_small_quota: bool) {
        let may_refuse = has_small_quota || self.purpose != Purpose::Diagnosis;
        let unsurveyed =
            lacking.iter().filter(|lack| !(lack.was_refused && may_refuse)).map(|lack| lack.file).collect();
        self.phase = Phase::Surveying { unsurveyed, batch: Vec::new(), survey: Survey::default(), short: 0 };
    }

    pub(super) fn handle_answer(&mut self, ended: &Ended<Task>) {
        if let Phase::Surveying { survey, .. } = &mut self.phase {
            survey.handle_answer(ended.peer, ended.answer());
        }
    }

    /// Takes the next steps. Returns true once the [count](Self::count) is final.
    pub(super) fn advance(&mut self, request: u64, chat: &Chat, group: &Group, questions: &mut Questions<'_>) -> bool {
        match &mut self.phase {
            Phase::AwaitingFacts if has_facts(chat, group) => {
                let shared = chat.files().filter(|file| !chat.bringers(*file).is_empty());
                questions.ask_driver(Output::FindLacking(request, shared.collect()));
                self.phase = Phase::Listing;
            }
            Phase::Surveying { unsurveyed, batch, survey, short } => {
                while survey.is_complete() {
                    *short += batch.iter().filter(|file| survey.relies_on_own_copy(**file)).count();
                    *batch = unsurveyed.split_off(unsurveyed.len().saturating_sub(COUNT_BATCH));
                    if batch.is_empty() {
                        return true;
                    }
                    *survey = Survey::begin(batch.clone(), questions);
                }
            }
            Phase::AwaitingFacts | Phase::Listing => {}
        }
        false
    }

    /// Returns `None` until this member knows which files there are.
    pub(super) fn count(&self) -> Option<usize> {
        let Phase::Surveying { unsurveyed, batch, survey, short } = &self.phase else { return None };
        // One silent peer casts no doubt on a file of which the others have enough copies.
        Some(short + unsurveyed.len() + batch.iter().filter(|file| survey.has_few_copies(**file)).count())
    }
}
