//! Tells the person at a terminal where they left off: which messages are unread, and how many are not shown.
//!
//! [`Reading`] follows the messages that the console prints, and saves marks in the data directory that say how far it
//! has come. Suppose that Ben quits, that others write 130 messages, and that he starts again. The console prints the
//! latest of them. This module puts a rule, "unread messages", above the first one that no earlier run has shown. It
//! also reads the history in the background, which is called the *survey*, and then says how many unread ones were left
//! out. It adds the lines that say on which day messages were written, too.
//!
//! Each room has a mark of its own, for the counts in `/room`. A room's count covers what others wrote there since the
//! person was last in it, even if that has scrolled by among the other rooms.

mod marks;
mod survey;
mod tally;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use folkmoot::internal::MessageHandle;
use folkmoot::text::escape;
use folkmoot::{
    Annotation, Event, HistoryError, Message, MessageId, Node, Post, Posts, Query, Reaction, RoomError, RoomName,
    Timestamp,
};
use futures::FutureExt as _;
use futures::future::{self, LocalBoxFuture};

use self::marks::{Mark, Marks};
use self::survey::Survey;
use self::tally::{Entry, Reader};
use super::days::Days;
use super::record_file::RecordFile;
use crate::command::paging::MAX_LINES;
use crate::command::text::history;
use crate::command::text::message::Row;
use crate::command::text::rooms::{RoomReply, describe};
use crate::command::text::shown::{Reference, Said, Shown};
use crate::command::without_oldest;
use crate::display::clock::{self, Clock};

/// The name of the file with the marks, in the data directory.
const FILE: &str = "read";

/// How long a change waits for others before it is written. After a crash, that much is unread again.
const SAVE_DELAY: Duration = Duration::from_secs(2);

/// The messages shown on entering a room. With dates and a few long ones, they fit 24 rows.
const LATEST: usize = 10;

/// The entries that are read to find a room's latest messages. They are more, because reactions are skipped.
const LATEST_READ: usize = 100;

/// The text of the rule above the first unread message.
const MARKER: &str = "unread messages";

/// The most unread messages that a start shows: as many as a newcomer gets of the confirmed history.
pub(super) const MAX_SHOWN: usize = 100;

/// What the person had read when their last run ended.
#[derive(Clone)]
pub(super) struct LastVisit {
    mark: Mark,
    reader: Reader,
}

impl LastVisit {
    pub(super) fn has_read(&self, message: &Message) -> bool {
        self.reader.wrote(message) || self.mark.covers(message.id, None)
    }
}

/// How far the person at this terminal has read.
pub(super) struct Reading {
    node: Node,
    reader: Reader,
    days: Days,
    /// The room that the person is in.
    room: String,
    marks: Marks,
    /// How far the last run came, if it has left a record.
    left_at: Option<Mark>,
    /// True once this run has printed the rule above its first unread message.
    has_printed_marker: bool,
    started_at: Timestamp,
    /// The survey of the history, while it runs.
    survey: Option<LocalBoxFuture<'static, Result<Survey, HistoryError>>>,
    /// The messages that were printed while the survey ran.
    shown: BTreeSet<MessageId>,
    /// The messages that arrived while the survey ran, and were not printed.
    omitted: BTreeSet<MessageId>,
    /// `None` without a data directory.
    file: Option<RecordFile<Marks>>,
    /// When to save the marks, if they have changed.
    save_at: Option<Instant>,
}

/// One line of the answer to `/room`.
struct RoomRow<'a> {
    name: &'a str,
    description: String,
}

impl Reading {
    /// Reads the marks of earlier runs, and begins the survey.
    pub(super) async fn open(node: Node, data_dir: Option<&Path>) -> Self {
        let file = data_dir.map(|folder| RecordFile::<Marks>::new(folder.join(FILE)));
        let marks = match &file {
            Some(file) => file.read().await,
            None => None,
        };
        let reader = Reader { id: node.id(), name: node.name().clone() };
        let started_at = clock::now();
        let left_at = marks.as_ref().map(|marks| marks.shown.clone());
        let mut reading = Self {
            node,
            reader,
            days: Days::new(Clock::local(), started_at),
            room: RoomName::MAIN.into(),
            marks: marks.unwrap_or_default(),
            left_at,
            has_printed_marker: false,
            started_at,
            survey: None,
            shown: BTreeSet::new(),
            omitted: BTreeSet::new(),
            file,
            save_at: Some(Instant::now()),
        };
        reading.begin_survey();
        reading
    }

    /// Follows an event. If it is a message, returns the lines to show above it.
    pub(super) fn handle(&mut self, event: &Event, annotation: &Annotation, now: Instant) -> Vec<Shown> {
        let mut lines = Vec::new();
        match event {
            Event::Message(message) => lines = self.handle_message(message, annotation),
            Event::Confirmed { id, index } => {
                self.marks.shown.advance(*index);
                // What was written before a newcomer joined is not unread in any room.
                let is_first_start = self.left_at.is_none() && self.survey.is_some();
                if is_first_start && self.marks.before_joining.covers(*id, None) {
                    self.marks.before_joining.advance(*index);
                }
            }
            // Histories have merged, and other messages take the indexes from `was` on.
            Event::Unconfirmed { was, .. } => self.marks.rewind(was.number() - 1),
            Event::Renamed { id, to, .. } if *id == self.reader.id => self.reader.name = to.clone(),
            // A private message may need a date above it, but moves no mark.
            Event::Private(private) => return Vec::from_iter(self.days.above(private.sent_at)),
            _ => return lines,
        }
        if self.save_at.is_none() {
            self.save_at = Some(now + SAVE_DELAY);
        }
        lines
    }

    /// Begins the survey again after a burst of old messages, of which the console has `omitted` some.
    pub(super) fn recount<'a>(&mut self, omitted: impl Iterator<Item = &'a Message>) {
        for message in omitted {
            self.omitted.insert(message.id);
            self.advance_marks(message);
        }
        self.begin_survey();
    }

    /// Returns what the person had read before this run, or `None` if no earlier run has left a record.
    pub(super) fn last_visit(&self) -> Option<LastVisit> {
        let mark = self.left_at.clone()?;
        Some(LastVisit { mark, reader: self.reader.clone() })
    }

    /// Returns true while the survey runs, that is, until the console has said what its start has left out.
    pub(super) fn is_counting(&self) -> bool {
        self.survey.is_some()
    }

    /// Returns the time at which to save the marks.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        // A run that is killed before it has said what it left out must not record that as read.
        if self.survey.is_some() || self.file.is_none() {
            return None;
        }
        self.save_at
    }

    pub(super) fn handle_timeout(&mut self, now: Instant) {
        if self.poll_timeout().is_some_and(|due| due <= now) {
            self.save();
        }
    }

    /// Waits for the survey, and returns the lines about what the start has left out. Cancelling this loses nothing.
    pub(super) async fn next(&mut self) -> Vec<Shown> {
        let Some(survey) = &mut self.survey else { return future::pending().await };
        let outcome = survey.await;
        self.survey = None;
        let shown = std::mem::take(&mut self.shown);
        let omitted = std::mem::take(&mut self.omitted);
        match outcome {
            Ok(survey) => self.handle_survey(survey, &shown, &omitted),
            Err(error) => {
                let why = error.to_string();
                vec![Shown::Complaint(format!("@history may have messages that are not shown: {}", escape(&why)))]
            }
        }
    }

    /// Returns the answer to `/room`: the rooms, each with its number of unread messages.
    pub(super) async fn list_rooms(&self) -> Result<String, RoomError> {
        let rooms = without_oldest(self.node.rooms().list().await?);
        if rooms.is_empty() {
            return Ok(RoomReply::Listed { rooms }.text());
        }
        let mut rows = vec![RoomRow { name: RoomName::MAIN, description: format!("#{}", RoomName::MAIN) }];
        for room in &rooms {
            rows.push(RoomRow { name: room.name.as_str(), description: describe(room) });
        }

        // One pass through the history serves all rooms, if it goes back to the oldest of their marks.
        let other_rooms = rows.iter().filter(|row| row.name != self.room);
        let oldest_mark = other_rooms.map(|row| self.marks.of_room(row.name).index).min();
        let tally = survey::back_to(oldest_mark.unwrap_or_default(), &self.reader, &self.node).await?;

        let mut states = Vec::new();
        for row in &rows {
            let unread = tally.unread_in(row.name, self.marks.of_room(row.name));
            let state = if row.name == self.room {
                "you are here".to_owned()
            } else if unread.found == 0 {
                String::new()
            } else {
                format!("{unread} unread")
            };
            states.push(state);
        }
        let width = states.iter().map(String::len).max().unwrap_or_default();
        let mut lines = Vec::new();
        for (state, row) in states.iter().zip(&rows) {
            lines.push(format!("{state:>width$}  {}", row.description));
        }
        Ok(lines.join("\n"))
    }

    /// Notes that the person has entered a room, and returns its latest messages.
    pub(super) async fn enter(&mut self, room: &str) -> Result<Vec<Shown>, RoomError> {
        self.marks.mark_read(&self.room);
        // Saving marks the entered room as read, so its former mark is taken first.
        let mark = self.marks.of_room(room).clone();
        self.room = room.into();
        self.save();

        let tally = survey::back_to(mark.index, &self.reader, &self.node).await?;
        let mut unread = tally.unread_in(room, &mark);
        let Posts { mut posts, incomplete, .. } = self.node.rooms().posts(room, Query::Last(LATEST_READ)).await?;
        posts.retain(|post| post.parts().reaction.is_none());
        let latest = &posts[posts.len().saturating_sub(LATEST)..];
        if !latest.is_empty() {
            // These messages go back in time, so the first gets a line with its day in any case.
            self.days.forget();
        }

        let mut lines = Vec::new();
        let mut has_marker = false;
        for post in latest {
            lines.extend(self.days.above(post.line.message.sent_at));
            if Entry::new(post, &self.reader).is_unread(&mark) {
                if !has_marker {
                    has_marker = true;
                    lines.push(Shown::Rule(MARKER.into()));
                }
                // The notice below counts only the unread messages that are not printed here.
                unread.found = unread.found.saturating_sub(1);
            }
            lines.push(line_of(post));
        }
        if unread.found > 0 {
            lines.push(notice(format!("{}: /history #{room} N shows the last N", unread.not_shown("unread"))));
        }
        if incomplete {
            lines.push(notice(history::INCOMPLETE.into()));
        }
        Ok(lines)
    }

    /// Waits until the data directory, if there is one, records how far the person has read.
    pub(super) async fn finish(&mut self) {
        self.save();
        if let Some(file) = self.file.take() {
            file.close().await;
        }
    }

    fn begin_survey(&mut self) {
        let survey = survey::at_start(self.node.clone(), self.reader.clone(), self.left_at.clone(), MAX_SHOWN);
        self.survey = Some(survey.boxed_local());
    }

    /// Returns the unread messages that the start has missed, and the notice about those that are still left out.
    fn handle_survey(
        &mut self,
        survey: Survey,
        shown: &BTreeSet<MessageId>,
        omitted: &BTreeSet<MessageId>,
    ) -> Vec<Shown> {
        let Survey { length, tally, displaced } = survey;
        // The history is shorter than what was read if it has been restored from a backup since the last run.
        if let Some(mark) = &mut self.left_at
            && mark.index > length
        {
            mark.index = length;
            self.marks.rewind(length);
        }

        let mut left_out = tally.left_out(shown, omitted, self.started_at);
        let mut lines = Vec::new();
        for post in &displaced {
            let message = &post.line.message;
            // The start may have got it after all.
            if !left_out.contains(&message.id) {
                continue;
            }
            left_out.remove(&message.id);
            lines.extend(self.days.above(message.sent_at));
            if !self.has_printed_marker {
                self.has_printed_marker = true;
                lines.push(Shown::Rule(MARKER.into()));
            }
            lines.push(line_of(post));
            self.advance_marks(message);
        }
        if let Some(summary) = tally.summary(&left_out, self.left_at.as_ref()) {
            lines.push(notice(summary));
        }
        lines
    }

    /// Notes a message that the console prints, and returns the date and the rule to show above it.
    fn handle_message(&mut self, message: &Message, annotation: &Annotation) -> Vec<Shown> {
        if self.survey.is_some() && self.shown.len() < MAX_LINES {
            // The start goes back in time here, so this message gets a line with its day in any case.
            if message.earlier && self.shown.is_empty() {
                self.days.forget();
            }
            self.shown.insert(message.id);
        }
        self.advance_marks(message);
        // A reaction may get no line at all, so nothing is put above it.
        if Reaction::of(&message.text, annotation).is_some() {
            return Vec::new();
        }
        let mut lines = Vec::from_iter(self.days.above(message.sent_at));
        if !self.has_printed_marker && self.is_unread_since_last_run(message, annotation) {
            self.has_printed_marker = true;
            lines.push(Shown::Rule(MARKER.into()));
        }
        lines
    }

    /// Returns true if somebody else wrote a message before this start, and no earlier run has shown it.
    fn is_unread_since_last_run(&self, message: &Message, annotation: &Annotation) -> bool {
        // A newcomer has not left off anywhere.
        let Some(mark) = &self.left_at else { return false };
        // A member that starts alone gets what it has missed as live messages, once it meets the others.
        let is_old = message.earlier || message.sent_at < self.started_at;
        if !is_old || self.reader.wrote(message) {
            return false;
        }
        // An edit does not make a message unread again.
        let original = annotation.replaces.first().copied().unwrap_or(message.id);
        !mark.covers(original, None) && !mark.covers(message.id, None)
    }

    fn advance_marks(&mut self, message: &Message) {
        self.marks.shown.add(message.id);
        let is_first_run = self.left_at.is_none();
        if message.earlier && is_first_run {
            self.marks.before_joining.add(message.id);
        }
    }

    /// Marks the present room as read, and writes all marks in the background.
    fn save(&mut self) {
        self.save_at = None;
        self.marks.mark_read(&self.room);
        if let Some(file) = &mut self.file {
            file.write(&self.marks);
        }
    }
}

/// Returns the line of a message that was read from the history.
fn line_of(post: &Post) -> Shown {
    let message = &post.line.message;
    // An unconfirmed message has no number yet, so commands refer to it by a handle.
    let reference = match post.line.index {
        Some(index) => Reference::Index(index),
        None => Reference::Handle(MessageHandle::of(message.id)),
    };
    Shown::Said(Said { reference: Some(reference), ..Row::from(post).said(message.sent_at) })
}

fn notice(text: String) -> Shown {
    Shown::Answer(format!("**{text}**"))
}
