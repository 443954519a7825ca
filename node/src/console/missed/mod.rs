//! Finds the calls that a terminal's user has missed: mentions of them, `@all`, and replies to their messages.
//!
//! The console notices a call when it prints it. But it does not print everything. Suppose that Ana writes `@ben` while
//! Ben's laptop is closed, and that a thousand messages follow. His next start shows only the latest of them.
//!
//! So after each burst of messages, [`MissedCalls`] runs a [`Search`] in the background, over all that was written
//! since the previous one. It does not matter whether the terminal was closed, suspended, cut off or flooded. A
//! [`Record`] in the data directory says how far the searches have come, and which calls are known. The console adds
//! the found calls to those that are [unseen](super::unseen), which it brings to the screen until the reader has seen them.

mod call;
mod examined;
mod record;
mod schedule;
mod search;

use std::path::Path;
use std::time::Instant;

use folkmoot::mention::Callee;
use folkmoot::{Event, HistoryError, Index, MessageId, Node, Timestamp, Update, text};
use futures::FutureExt as _;
use futures::future::{self, LocalBoxFuture};

pub(super) use self::call::{Call, Kind, MAX_LISTED};
use self::record::{FILE, Position, Record};
use self::schedule::{MAX_DELAY, QUIET, Schedule};
pub(super) use self::search::catch_up;
use self::search::{Findings, Search};
use super::record_file::RecordFile;
use crate::command::text::shown::Shown;
use crate::display::clock;

/// The outcome of a search.
#[derive(Default)]
pub(super) struct Found {
    pub(super) calls: Vec<Call>,
    /// The number of further calls, which were too many to list.
    pub(super) unlisted: usize,
    /// The line that says which part of the history could not be searched.
    pub(super) notice: Option<Shown>,
}

/// Plans and runs the searches of one terminal, one at a time.
pub(super) struct MissedCalls {
    node: Node,
    /// When this terminal started, by the wall clock.
    started_at: Timestamp,
    /// When this terminal started, by the monotonic clock.
    opened_at: Instant,
    lacks_quorum: bool,
    record: Record,
    /// True if no earlier run has left a record.
    is_first_run: bool,
    /// `None` without a data directory.
    file: Option<RecordFile<Record>>,
    /// The last confirmation that the console has seen. Later messages may still be on their way to it.
    confirmed: Option<Index>,
    /// True if the history may end with messages that never reach the console, so that the next search must read to its
    /// end, and not only up to `confirmed`.
    has_gap: bool,
    schedule: Schedule,
    running: Option<LocalBoxFuture<'static, Result<Findings, HistoryError>>>,
    /// True if the last search has failed.
    has_failed: bool,
}

impl MissedCalls {
    /// Reads the record of earlier runs, and plans a search at once.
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

    /// Follows an update that the console shows, and plans a search if it may bring calls.
    pub(super) fn handle(&mut self, update: &Update, now: Instant) {
        match update {
            Update::Event(Event::Message(message)) | Update::Annotated(message, _) => {
                // The schedule waits for the confirmation of live messages only, not of those from before this start.
                if !message.earlier {
                    self.schedule.handle_message(message.id);
                }
            }
            Update::Event(Event::Confirmed { id, index }) => {
                self.confirmed = Some(*index);
                self.schedule.handle_confirmation(*id);
            }
            Update::Event(Event::Unconfirmed { was, .. }) => {
                // Histories have merged, and other messages take the indexes from `was` on. That part must be searched
                // again, and a running search is abandoned.
                let last_shared = Position { index: was.number() - 1, message: None };
                if let Some(searched) = self.record.searched {
                    self.record.searched = Some(searched.min(last_shared));
                }
                self.running = None;
                self.has_gap = true;
            }
            Update::Event(Event::Skipped { .. } | Event::Lagged { .. }) | Update::Omitted(_) => self.has_gap = true,
            Update::Event(Event::Quorum { held, .. }) => self.lacks_quorum = !held,
            _ => return,
        }
        // A member that starts without a quorum gets no confirmations, so the search must not wait for one. Later on, a
        // missing quorum may only mean that the member has woken up, and is about to get the rest of a burst.
        if self.lacks_quorum && self.is_starting(now) {
            self.schedule.expect_no_confirmation();
        }
        self.schedule.postpone(now);
    }

    /// Notes a call that the console has printed, so that no search finds it.
    pub(super) fn note_shown(&mut self, call: MessageId) {
        self.record.add_shown([call]);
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
        // A search that is due waits for the running one.
        if self.running.is_some() {
            return None;
        }
        self.schedule.due()
    }

    /// Begins a search if one is due.
    pub(super) fn handle_timeout(&mut self, callee: &Callee, now: Instant) {
        let Some(due) = self.poll_timeout() else { return };
        if now < due {
            return;
        }
        self.schedule = Schedule::default();
        // Without a gap, the messages after `confirmed` are on their way to the console, which notices their calls itself.
        let through = if self.has_gap { None } else { self.confirmed };
        self.has_gap = false;
        let search = Search {
            node: self.node.clone(),
            reader: callee.clone(),
            started_at: self.started_at,
            is_starting: self.is_starting(now),
            is_first_run: self.is_first_run,
            after: self.record.searched,
            through,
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
        match outcome {
            Ok(findings) => self.handle_findings(findings),
            Err(error) => self.handle_failure(&error),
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

    fn handle_findings(&mut self, findings: Findings) -> Found {
        let Findings { mut calls, unlisted, unsearched_before, reached, pool } = findings;
        self.has_failed = false;
        // The console may have printed some of the calls while the search ran.
        calls.retain(|call| !self.record.shown.contains(&call.id));

        let is_first_search = self.record.searched.is_none();
        self.record.searched = Some(reached);
        self.record.examined.add(&pool);
        self.record.add_shown(calls.iter().map(|call| call.id));

        // Found calls are saved later, by `remember_unseen`. If they were saved here as shown but not yet as unseen, a crash
        // would lose them. A search without calls can simply be repeated, unless it is the first or brings a notice.
        if calls.is_empty() && (is_first_search || unsearched_before.is_some()) {
            self.save();
        }
        let notice = unsearched_before
            .map(|index| Shown::News(format!("**messages before #{index} could not be checked for missed calls**")));
        Found { calls, unlisted, notice }
    }

    /// Plans another attempt. Of several failures in a row, the reader hears only of the first.
    fn handle_failure(&mut self, error: &HistoryError) -> Found {
        self.schedule = Schedule::at(Instant::now() + MAX_DELAY);
        self.has_gap = true;
        if self.has_failed {
            return Found::default();
        }
        self.has_failed = true;
        let complaint = format!("cannot look for missed calls yet: {}", text::escape(&error.to_string()));
        Found { notice: Some(Shown::Complaint(complaint)), ..Found::default() }
    }

    fn save(&mut self) {
        if let Some(file) = &mut self.file {
            file.write(&self.record);
        }
    }
}
