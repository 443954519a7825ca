//! A count of the shared files that this member lacks although they have too few copies, as a new host does at first.
//!
//! Suppose that a rollout replaces the hosts one by one. If it went on before each new host had copied the files, their
//! last holder could be switched off. So the readiness check and `doctor` ask for this count. The driver lists the
//! files that it lacks, and the peers are then asked in batches which of those they hold.

use std::time::{Duration, Instant};

use group::Group;
use group::rpc::Ended;

use super::questions::{Questions, Task};
use super::survey::Survey;
use crate::chat::Chat;
use crate::fixed_voters::FixedVoters;
use crate::holdback::has_facts;
use crate::output::{FileAction, FileCount, Lack};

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
        unsurveyed: Vec<Lack>,
        batch: Vec<Lack>,
        survey: Survey,
        count: FileCount,
    },
}

impl Census {
    pub(super) fn new(purpose: Purpose, now: Instant) -> Self {
        Self { purpose, deadline: now + COUNT_TIMEOUT, phase: Phase::AwaitingFacts }
    }

    /// Takes the driver's answer. With a quota that is too small for some files, refusing one is no fault.
    pub(super) fn handle_lacking(&mut self, lacking: &[Lack], has_small_quota: bool, takes_copies: bool) {
        let mut unsurveyed = lacking.to_vec();
        match self.purpose {
            Purpose::Readiness { .. } => unsurveyed.retain(|lack| !lack.was_refused),
            Purpose::Diagnosis => {
                for lack in &mut unsurveyed {
                    lack.was_refused = !takes_copies || lack.was_refused && has_small_quota;
                }
            }
        }
        // Surveys begin at the end, and the refused files must not use up the time of the others.
        unsurveyed.sort_by_key(|lack| !lack.was_refused);
        self.phase =
            Phase::Surveying { unsurveyed, batch: Vec::new(), survey: Survey::default(), count: FileCount::default() };
    }

    pub(super) fn handle_answer(&mut self, ended: &Ended<Task>) {
        if let Phase::Surveying { survey, .. } = &mut self.phase {
            survey.handle_answer(ended.peer, ended.answer());
        }
    }

    /// Takes the next steps. Returns true once the [count](Self::count) is final.
    pub(super) fn advance(
        &mut self,
        request: u64,
        chat: &Chat,
        group: &Group,
        fixed_voters: &FixedVoters,
        questions: &mut Questions<'_>,
    ) -> bool {
        match &mut self.phase {
            Phase::AwaitingFacts if has_facts(chat, group) => {
                questions.ask_driver(FileAction::FindLacking(request, chat.shared_files()));
                self.phase = Phase::Listing;
            }
            Phase::Surveying { unsurveyed, batch, survey, count } => {
                while survey.is_complete() {
                    for lack in batch.iter().filter(|lack| survey.has_holder(lack.file)) {
                        self.purpose.tally(*lack, survey, fixed_voters, count);
                    }
                    *batch = unsurveyed.split_off(unsurveyed.len().saturating_sub(COUNT_BATCH));
                    if batch.is_empty() {
                        return true;
                    }
                    *survey = Survey::begin(batch.iter().map(|lack| lack.file).collect(), questions);
                }
            }
            Phase::AwaitingFacts | Phase::Listing => {}
        }
        false
    }

    /// Returns `None` until this member knows which files there are.
    pub(super) fn count(&self, fixed_voters: &FixedVoters) -> Option<FileCount> {
        let Phase::Surveying { unsurveyed, batch, survey, count } = &self.phase else { return None };
        let mut count = *count;
        // No answer names an unsurveyed file, so it counts as one with too few copies.
        for lack in batch.iter().chain(unsurveyed) {
            self.purpose.tally(*lack, survey, fixed_voters, &mut count);
        }
        Some(count)
    }
}

impl Purpose {
    /// Adds a file to the count, if the answers so far give a reason.
    fn tally(self, lack: Lack, survey: &Survey, fixed_voters: &FixedVoters, count: &mut FileCount) {
        let holders: Vec<_> = survey.holders(lack.file).collect();
        // One silent peer casts no doubt on a file of which the others have enough copies.
        let is_short = survey.has_few_copies(lack.file);
        let is_last_copy = fixed_voters.exist() && holders.len() == 1;
        let is_only_on_spares =
            fixed_voters.include_me() && !holders.iter().any(|holder| fixed_voters.include(*holder));
        match self {
            _ if is_short && !lack.was_refused => count.missing += 1,
            Self::Diagnosis if is_last_copy || is_only_on_spares => count.at_risk += 1,
            Self::Diagnosis if is_short => count.refused += 1,
            Self::Diagnosis | Self::Readiness { .. } => {}
        }
    }
}
