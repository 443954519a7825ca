//! The pass in which a laptop takes extra copies of recent small files, so that any two laptops have them all.
//!
//! A holder cannot know a file's age or a peer's wishes, so here the member that lacks a copy acts. It uses the
//! repair's survey and transfer, which older members answer too. The driver deletes an extra copy when it needs the
//! room.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use group::rpc::Ended;
use group::{Now, Timestamp};
use history::MessageId;

use super::questions::{Questions, Task};
use super::survey::{FILES_AT_ONCE, Survey};
use crate::chat::Chat;
use crate::id::FileId;
use crate::output::{FileAction, FileDescription};

/// The largest file that every laptop copies. A phone's photo fits.
const MAX_EXTRA_BYTES: u64 = 8 << 20;

/// The age of its message up to which every laptop copies a file.
const MAX_EXTRA_AGE: Duration = Duration::from_secs(30 * 24 * 3600);

/// The time from a new file or peer to the pass. It is short, because a lid may close at any moment.
const DELAY: Duration = Duration::from_millis(500);

/// The longest pause between passes while a file is missing. The pause doubles up to this.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(3600);

/// The outcome of a [`FileAction::Copy`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ExtraCopy {
    /// The driver has the file.
    Stored,
    /// The file was discarded here, or has expired.
    Unwanted,
    /// There was no room, or the transfer has failed.
    Failed,
}

#[derive(Clone, Debug)]
pub(super) struct Extras {
    max_age: Duration,
    /// The messages with files that were looked up. The chat's facts name each of them, and so bound their number.
    described: BTreeMap<MessageId, FileDescription>,
    unwanted: BTreeSet<FileId>,
    /// The number of files that the facts named when a pass was last scheduled for them.
    known_files: usize,
    due: Option<Instant>,
    pause: Duration,
    pass: Pass,
    step: Step,
}

/// A recent small file that this member lacks.
#[derive(Clone, Copy, Debug)]
struct Wanted {
    id: FileId,
    description: FileDescription,
}

#[derive(Clone, Debug, Default)]
struct Pass {
    /// The messages that bring files which this member lacks, until they are judged.
    unjudged: Vec<(FileId, MessageId)>,
    /// The recent small ones among those files, the latest last.
    unsurveyed: BTreeMap<(Timestamp, FileId), Wanted>,
    /// The remaining files of the current survey, in the same order.
    batch: Vec<Wanted>,
    survey: Survey,
    is_incomplete: bool,
}

#[derive(Clone, Debug)]
enum Step {
    Idle,
    Listing,
    Choosing,
    Describing,
    Copying(FileId),
}

impl Extras {
    /// A file that is older than the `expiry` of this member's copies does not count as recent.
    pub(super) fn new(expiry: Option<Duration>) -> Self {
        Self {
            max_age: expiry.unwrap_or(MAX_EXTRA_AGE).min(MAX_EXTRA_AGE),
            described: BTreeMap::new(),
            unwanted: BTreeSet::new(),
            known_files: 0,
            due: None,
            pause: DELAY,
            pass: Pass::default(),
            step: Step::Idle,
        }
    }

    /// Notes that a file may have come within reach.
    pub(super) fn schedule(&mut self, now: Instant) {
        self.pause = DELAY;
        self.begin_by(now + DELAY);
    }

    /// Notes a message with a file. After a retraction, that may be one which was discarded before.
    pub(super) fn handle_message(&mut self, file: FileId, now: Instant) {
        self.unwanted.remove(&file);
        self.schedule(now);
    }

    pub(super) fn handle_list(&mut self, held: &[(FileId, u64)], chat: &Chat) {
        if matches!(self.step, Step::Listing) {
            let held: BTreeSet<_> = held.iter().map(|(file, _)| *file).collect();
            for file in chat.files().filter(|file| !held.contains(file) && !self.unwanted.contains(file)) {
                self.pass.unjudged.extend(chat.bringers(file).into_iter().map(|message| (file, message)));
            }
            self.step = Step::Choosing;
        }
    }

    pub(super) fn handle_description(&mut self, description: Option<FileDescription>) {
        let (Step::Describing, Some(&(_, message))) = (&self.step, self.pass.unjudged.last()) else { return };
        self.step = Step::Choosing;
        if let Some(description) = description {
            self.described.insert(message, description);
        } else {
            // A fact can arrive before its message.
            self.pass.unjudged.pop();
            self.pass.is_incomplete = true;
        }
    }

    pub(super) fn handle_answer(&mut self, ended: &Ended<Task>) {
        self.pass.survey.handle_answer(ended.peer, ended.answer());
    }

    /// Returns the file if it was retracted meanwhile. Its deletion may have come before the transfer began.
    pub(super) fn handle_copy(&mut self, outcome: ExtraCopy, chat: &Chat) -> Option<FileId> {
        let Step::Copying(file) = self.step else { return None };
        self.step = Step::Choosing;
        match outcome {
            ExtraCopy::Stored => return chat.is_unneeded(file).then_some(file),
            ExtraCopy::Unwanted => _ = self.unwanted.insert(file),
            ExtraCopy::Failed => self.pass.is_incomplete = true,
        }
        None
    }

    /// Takes the next step. Returns true if there was one.
    pub(super) fn poll(&mut self, chat: &Chat, questions: &mut Questions<'_>, now: Now) -> bool {
        if std::mem::replace(&mut self.known_files, chat.file_count()) != self.known_files {
            self.schedule(now.instant);
        }
        match self.step {
            Step::Idle if self.due.is_some_and(|due| due <= now.instant) => {
                self.due = None;
                self.step = Step::Listing;
                questions.ask_driver(FileAction::List);
            }
            Step::Choosing if self.pass.survey.is_complete() => self.choose(chat, questions, now),
            _ => return false,
        }
        true
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        if matches!(self.step, Step::Idle) { self.due } else { None }
    }

    fn choose(&mut self, chat: &Chat, questions: &mut Questions<'_>, now: Now) {
        if let Some(message) = self.judge_described(now.wall) {
            self.step = Step::Describing;
            questions.ask_driver(FileAction::Describe(message));
        } else if let Some(file) = self.pass.next_to_copy(chat) {
            self.step = Step::Copying(file.id);
            questions.ask_driver(FileAction::Copy(file.id, file.description));
        } else if self.pass.unsurveyed.is_empty() {
            self.finish_pass(now.instant);
        } else {
            self.pass.survey_next_batch(questions);
        }
    }

    /// Picks the recent small files, until it comes to a message that must be looked up. Returns that message.
    fn judge_described(&mut self, now: Timestamp) -> Option<MessageId> {
        while let Some(&(id, message)) = self.pass.unjudged.last() {
            let Some(&description) = self.described.get(&message) else { return Some(message) };
            let FileDescription { size, sent_at } = description;
            self.pass.unjudged.pop();
            let age = Duration::from_millis(now.as_millis().saturating_sub(sent_at.as_millis()));
            if size <= MAX_EXTRA_BYTES && age < self.max_age {
                self.pass.unsurveyed.insert((sent_at, id), Wanted { id, description });
            }
        }
        None
    }

    fn finish_pass(&mut self, now: Instant) {
        self.step = Step::Idle;
        if std::mem::take(&mut self.pass).is_incomplete {
            self.pause = (2 * self.pause).min(MAX_RETRY_DELAY);
            self.begin_by(now + self.pause);
        }
    }

    fn begin_by(&mut self, latest: Instant) {
        self.due = Some(self.due.map_or(latest, |due| due.min(latest)));
    }
}

impl Pass {
    fn survey_next_batch(&mut self, questions: &mut Questions<'_>) {
        let latest = std::iter::from_fn(|| self.unsurveyed.pop_last()).take(FILES_AT_ONCE);
        self.batch = latest.map(|(_, file)| file).collect();
        self.batch.reverse();
        self.survey = Survey::begin(self.batch.iter().map(|file| file.id).collect(), questions);
    }

    fn next_to_copy(&mut self, chat: &Chat) -> Option<Wanted> {
        while let Some(file) = self.batch.pop() {
            if self.survey.has_holder(file.id) && !chat.is_withdrawn(file.id) {
                return Some(file);
            }
            self.is_incomplete = true;
        }
        None
    }
}
