//! The calls that a terminal's user has missed: mentions, `@all` and replies.
//!
//! The console itself notices the calls that it prints as they arrive. A search finds the others, in the confirmed history
//! and, without a quorum, in the pool. So it does not matter whether the terminal was closed, suspended, cut off or
//! flooded. Both kinds then stay [unseen](super::unseen) until the reader has had them on the screen.

mod examined;
mod record;
mod schedule;
mod search;

use std::path::Path;
use std::time::Instant;

use folkmoot::mention::Callee;
use folkmoot::{Event, HistoryError, Index, Message, MessageId, Node, Timestamp, Update, text};
use futures::FutureExt as _;
use futures::future::{self, LocalBoxFuture};

use self::record::{FILE, Record};
use self::schedule::{MAX_DELAY, QUIET, Schedule};
pub(super) use self::search::{Call, Kind, MAX_LISTED, catch_up};
use self::search::{Findings, Position, Search};
use super::record_file::RecordFile;
use crate::command::text::shown::Shown;
use crate::display::clock;

/// The outcome of a search.
#[derive(Default)]
pub(super) struct Found {
    pub(super) calls: Vec<Call>,
    /// The number of further calls.
    pub(super) unlisted: usize,
    /// The line that says which part of the history could not be searched.
    pub(super) notice: Option<Shown>,
}

pub(super) struct MissedCalls {
    node: Node,
    started_at: Timestamp,
    /// The same moment on the monotonic clock.
    opened_at: Instant,
    lacks_quorum: bool,
    record: Record,
    /// True if no earlier run has left a record.
    is_first_run: bool,
    file: Option<RecordFile<Record>>,
    /// The last confirmation that the console has seen. Later messages may still be on their way to it.
    confirmed: Option<Index>,
    /// True if the history may end with messages that never reach the console.
    has_gap: bool,
    schedule: Schedule,
    running: Option<LocalBoxFuture<'static, Result<Findings, HistoryError>>>,
    has_failed: bool,
}

impl MissedCalls {
    pub(super) async fn open(node: Node, data_dir: Option<&Path>, now: Instant) -> Self {
        let file = data_dir.map(|folder| RecordFile::<Record>::new(folder.join(FILE)));
        let record = match &file {
            Some(file) => file.read().await.unwrap_or_default(),
            None => Record::default(),
        };
        Self {
            node,
            started_at: clock::now(),
            opened_at: now,
            lacks_quorum: false,
            is_first_run: record.searched.is_none(),
            record,
            file,
            confirmed: None,
            has_gap: true,
            schedule: Schedule::at(now),
            running: None,
            has_failed: false,
        }
    }

    /// Notes an update that the console shows.
    pub(super) fn handle(&mut self, update: &Update, now: Instant) {
        match update {
            Update::Event(Event::Message(message)) | Update::Annotated(message, _) => self.note(message),
            Update::Event(Event::Confirmed { id, index }) => {
                self.confirmed = Some(*index);
                self.schedule.handle_confirmation(*id);
            }
            Update::Event(Event::Unconfirmed { was, .. }) => {
                // Another history has other messages from there on.
                let shared = Position { index: was.number() - 1, message: None };
                self.record.searched = self.record.searched.map(|searched| searched.min(shared));
                self.running = None;
                self.has_gap = true;
            }
            Update::Event(Event::Skipped { .. } | Event::Lagged { .. }) | Update::Omitted(_) => self.has_gap = true,
            Update::Event(Event::Quorum { held, .. }) => self.lacks_quorum = !held,
            _ => return,
        }
        // Later on, a missing quorum may only mean that the member has resumed, and is about to get the rest of a burst.
        if self.lacks_quorum && self.is_starting(now) {
            self.schedule.expect_no_confirmation();
        }
        self.schedule.postpone(now);
    }

    /// Notes a call that the console has printed, so that no search finds it.
    pub(super) fn note_shown(&mut self, call: MessageId) {
        self.record.add([call].into_iter());
    }

    /// Returns the calls that the reader had not seen when the last run ended.
    pub(super) fn unseen_of_earlier_runs(&self) -> Vec<Call> {
        self.record.unseen.clone()
    }

    /// Records the calls that the reader has not seen, so that they outlast this run.
    pub(super) fn remember_unseen(&mut self, calls: Vec<Call>) {
        if self.record.unseen != calls {
            self.record.unseen = calls;
            self.save();
        }
    }

    /// Returns true while a search runs, or only waits for a moment of silence.
    pub(super) fn is_about_to_report(&self, now: Instant) -> bool {
        self.running.is_some() || self.schedule.due().is_some_and(|due| due <= now + QUIET)
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.schedule.due().filter(|_| self.running.is_none())
    }

    /// Begins a search if one is due.
    pub(super) fn handle_timeout(&mut self, callee: &Callee, now: Instant) {
        if self.poll_timeout().is_none_or(|due| now < due) {
            return;
        }
        self.schedule = Schedule::default();
        let has_gap = std::mem::take(&mut self.has_gap);
        let search = Search {
            node: self.node.clone(),
            callee: callee.clone(),
            started_at: self.started_at,
            is_starting: self.is_starting(now),
            is_first_run: self.is_first_run,
            after: self.record.searched,
            through: self.confirmed.filter(|_| !has_gap),
            shown: self.record.shown.iter().copied().collect(),
            examined: self.record.examined.ids(),
        };
        self.running = Some(search.run().boxed_local());
    }

    /// Waits for a search to end. Cancelling this loses nothing.
    pub(super) async fn next(&mut self) -> Found {
        let Some(running) = &mut self.running else { return future::pending().await };
        let outcome = running.await;
        self.running = None;
        let had_failed = std::mem::replace(&mut self.has_failed, outcome.is_err());
        match outcome {
            Ok(findings) => self.report(findings),
            Err(error) => {
                self.schedule = Schedule::at(Instant::now() + MAX_DELAY);
                self.has_gap = true;
                let complaint = format!("cannot look for missed calls yet: {}", text::escape(&error.to_string()));
                Found { notice: (!had_failed).then_some(Shown::Complaint(complaint)), ..Found::default() }
            }
        }
    }

    /// Waits until the data directory, if there is one, records what was shown.
    pub(super) async fn finish(&mut self) {
        self.save();
        if let Some(file) = self.file.take() {
            file.close().await;
        }
    }

    fn is_starting(&self, now: Instant) -> bool {
        now < self.opened_at + MAX_DELAY
    }

    fn note(&mut self, message: &Message) {
        if !message.earlier {
            self.schedule.handle_message(message.id);
        }
    }

    fn report(&mut self, Findings { mut calls, unlisted, unsearched_before, reached, pool }: Findings) -> Found {
        self.record.examined.add(&pool);
        // The console may have printed some of them while the search ran.
        calls.retain(|call| !self.record.shown.contains(&call.id));
        self.record.add(calls.iter().map(|call| call.id));
        let is_first = self.record.searched.replace(reached).is_none();
        // A search that has found calls is saved together with them, once they count as unseen.
        if calls.is_empty() && (is_first || unsearched_before.is_some()) {
            self.save();
        }
        let notice = unsearched_before
            .map(|index| Shown::News(format!("**messages before #{index} could not be checked for missed calls**")));
        Found { calls, unlisted, notice }
    }

    fn save(&mut self) {
        if let Some(file) = &mut self.file {
            file.write(&self.record);
        }
    }
}
