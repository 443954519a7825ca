//! The calls that a terminal's user has missed: mentions, `@all` and replies.
//!
//! A search follows the confirmed history and, without a quorum, the pool. It lists each call that did not get a fair
//! showing as a live message. So it does not matter whether the terminal was closed, suspended, cut off or
//! flooded.

mod examined;
mod record;
mod schedule;
mod search;

use std::collections::VecDeque;
use std::path::Path;
use std::time::{Duration, Instant};

use folkmoot::mention::Callee;
use folkmoot::{Event, HistoryError, Index, Message, MessageId, Node, Reaction, Timestamp, Update, text};
use futures::FutureExt as _;
use futures::future::{self, LocalBoxFuture};

use self::record::{FILE, Position, Record};
use self::schedule::{MAX_DELAY, Schedule};
pub(super) use self::search::catch_up;
use self::search::{Findings, Search};
use super::record_file::RecordFile;
use crate::command::text::history;
use crate::command::text::shown::Shown;
use crate::display::clock;

/// A call counts as missed if this many messages follow it in the same burst.
const BURIED_AFTER: usize = 100;

/// A backlog is still scrolling by if its last message came less than this long ago.
const SCROLLING: Duration = Duration::from_millis(150);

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
    /// The last messages of the present burst. Those that may be calls have their id.
    burst: VecDeque<Option<MessageId>>,
    /// The last confirmation that the console has seen. Later messages may still be on their way to it.
    confirmed: Option<Index>,
    /// True if the history may end with messages that never reach the console.
    has_gap: bool,
    /// The number of messages shown since the last search began.
    arrivals: usize,
    last_arrival: Instant,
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
            burst: VecDeque::new(),
            confirmed: None,
            has_gap: true,
            arrivals: 0,
            last_arrival: now,
            schedule: Schedule::at(now),
            running: None,
            has_failed: false,
        }
    }

    /// Notes an update that the console shows.
    pub(super) fn handle(&mut self, update: &Update, callee: &Callee, now: Instant) {
        match update {
            Update::Event(Event::Message(message)) => self.note(message, callee.is_mentioned(message), now),
            Update::Annotated(message, annotation) => {
                let is_reply = annotation.reply_to.is_some() && Reaction::of(&message.text, annotation).is_none();
                self.note(message, is_reply || callee.is_mentioned(message), now);
            }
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

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.schedule.due().filter(|_| self.running.is_none())
    }

    /// Begins a search if one is due.
    pub(super) fn handle_timeout(&mut self, callee: &Callee, now: Instant) {
        if self.poll_timeout().is_none_or(|due| now < due) {
            return;
        }
        self.schedule = Schedule::default();
        self.arrivals = 0;
        if self.end_burst() {
            self.save();
        }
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

    /// Waits for a search to end, and returns the lines to show. Cancelling this loses nothing.
    pub(super) async fn next(&mut self) -> Vec<Shown> {
        let Some(running) = &mut self.running else { return future::pending().await };
        let outcome = running.await;
        self.running = None;
        let had_failed = std::mem::replace(&mut self.has_failed, outcome.is_err());
        match outcome {
            // The rest of the pool would bury the list. Its messages have already scheduled another search.
            Ok(findings) if !findings.pool.is_empty() && self.is_scrolling() => {
                self.has_gap = true;
                Vec::new()
            }
            Ok(findings) => self.report(findings),
            Err(error) => {
                self.schedule = Schedule::at(Instant::now() + MAX_DELAY);
                self.has_gap = true;
                let complaint = format!("cannot look for missed calls yet: {}", text::escape(&error.to_string()));
                if had_failed { Vec::new() } else { vec![Shown::Complaint(complaint)] }
            }
        }
    }

    /// Waits until the data directory, if there is one, records what was shown.
    pub(super) async fn finish(&mut self) {
        self.end_burst();
        self.save();
        if let Some(file) = self.file.take() {
            file.close().await;
        }
    }

    fn is_starting(&self, now: Instant) -> bool {
        now < self.opened_at + MAX_DELAY
    }

    fn is_scrolling(&self) -> bool {
        self.arrivals >= BURIED_AFTER && self.last_arrival.elapsed() < SCROLLING
    }

    fn note(&mut self, message: &Message, may_call: bool, now: Instant) {
        self.arrivals += 1;
        self.last_arrival = now;
        if !message.earlier {
            self.burst.push_back(may_call.then_some(message.id));
            self.schedule.handle_message(message.id);
        }
        if self.burst.len() > BURIED_AFTER {
            self.burst.pop_front();
        }
    }

    /// Records the last calls of the burst as shown. Returns true if there were any.
    fn end_burst(&mut self) -> bool {
        let has_calls = self.burst.iter().any(Option::is_some);
        self.record.add(self.burst.drain(..).flatten());
        has_calls
    }

    fn report(
        &mut self,
        Findings { mut calls, unlisted, unsearched_before, reached, mut pool }: Findings,
    ) -> Vec<Shown> {
        // The present burst may yet bury its calls, so the next search has to look at them again.
        for call in self.burst.iter().flatten() {
            pool.remove(call);
        }
        self.record.examined.add(&pool);
        calls.retain(|call| !self.burst.contains(&Some(call.line.message.id)));
        let is_first = self.record.searched.replace(reached).is_none();
        self.record.add(calls.iter().map(|call| call.line.message.id));
        let lines = history::missed(calls, unlisted, unsearched_before);
        if is_first || !lines.is_empty() {
            self.save();
        }
        lines
    }

    fn save(&mut self) {
        if let Some(file) = &mut self.file {
            file.write(&self.record);
        }
    }
}
