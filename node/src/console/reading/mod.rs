//! What tells a reader where they are: dates, the start of the unread, and counts of what is unread or left out.
//!
//! The marker at a start stands above the first message that no earlier run has shown. A room's count covers what
//! others wrote there since the person was last in it, even if that has scrolled by among the other rooms.

mod marks;
mod survey;
mod tally;

use std::collections::BTreeSet;
use std::iter::once;
use std::path::Path;
use std::time::{Duration, Instant};

use folkmoot::internal::MessageHandle;
use folkmoot::text::escape;
use folkmoot::{
    Annotation, Event, HistoryError, Message, MessageId, Node, Post, Query, Reaction, RoomError, RoomName, Timestamp,
};
use futures::FutureExt as _;
use futures::future::{self, LocalBoxFuture};

use self::marks::{Mark, Marks};
use self::tally::{Count, Entry, Reader, Tally};
use super::days::Days;
use super::missed::catch_up;
use super::record_file::RecordFile;
use crate::command::paging::MAX_LINES;
use crate::command::text::message::Row;
use crate::command::text::rooms::{RoomReply, describe};
use crate::command::text::shown::{Reference, Said, Shown};
use crate::command::without_oldest;
use crate::display::clock::{self, Clock};

const FILE: &str = "read";

/// How long a change waits for others before it is written. After a crash, that much is unread again.
const SAVE_DELAY: Duration = Duration::from_secs(2);

/// The messages shown on entering a room. With dates and a few long ones, they fit 24 rows.
const LATEST: usize = 10;

/// The entries read to find them, since reactions are skipped.
const LATEST_READ: usize = 100;

const MARKER: &str = "unread messages";

/// What a start finds in the history.
struct Survey {
    length: u64,
    tally: Tally,
    /// The unread messages, if read ones that follow them may have taken their place in the start's burst.
    displaced: Vec<Post>,
}

/// The most unread messages that a start shows: as many as a newcomer gets of the confirmed history.
pub(super) const MAX_SHOWN: usize = 100;

type Surveyed = Result<Survey, HistoryError>;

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

pub(super) struct Reading {
    node: Node,
    reader: Reader,
    days: Days,
    room: String,
    marks: Marks,
    /// How far the last run came, if it has left a record.
    left_at: Option<Mark>,
    has_marked: bool,
    started_at: Timestamp,
    /// The count of what the start has left out, while it runs.
    survey: Option<LocalBoxFuture<'static, Surveyed>>,
    /// The messages shown meanwhile.
    shown: BTreeSet<MessageId>,
    /// Those that arrived meanwhile, and were left out.
    omitted: BTreeSet<MessageId>,
    file: Option<RecordFile<Marks>>,
    save_at: Option<Instant>,
}

impl Reading {
    pub(super) async fn open(node: Node, data_dir: Option<&Path>) -> Self {
        let file = data_dir.map(|folder| RecordFile::<Marks>::new(folder.join(FILE)));
        let marks = match &file {
            Some(file) => file.read().await,
            None => None,
        };
        let reader = Reader { id: node.id(), name: node.name().clone() };
        let started_at = clock::now();
        let left_at = marks.as_ref().map(|marks| marks.shown.clone());
        Self {
            survey: Some(survey_start(node.clone(), reader.clone(), left_at.clone()).boxed_local()),
            node,
            reader,
            days: Days::new(Clock::local(), started_at),
            room: RoomName::MAIN.into(),
            left_at,
            marks: marks.unwrap_or_default(),
            has_marked: false,
            started_at,
            shown: BTreeSet::new(),
            omitted: BTreeSet::new(),
            file,
            save_at: Some(Instant::now()),
        }
    }

    /// Follows an event. If it is a message, returns the lines to show above it.
    pub(super) fn handle(&mut self, event: &Event, annotation: &Annotation, now: Instant) -> Vec<Shown> {
        let mut lines = Vec::new();
        match event {
            Event::Message(message) => lines = self.handle_message(message, annotation),
            Event::Confirmed { id, index } => {
                self.marks.shown.advance(*index);
                if self.left_at.is_none() && self.survey.is_some() && self.marks.before_joining.covers(*id, None) {
                    self.marks.before_joining.advance(*index);
                }
            }
            Event::Unconfirmed { was, .. } => self.marks.rewind(was.number() - 1),
            Event::Renamed { id, to, .. } if *id == self.reader.id => self.reader.name = to.clone(),
            Event::Private(private) => return Vec::from_iter(self.days.above(private.sent_at)),
            _ => return lines,
        }
        self.save_at.get_or_insert(now + SAVE_DELAY);
        lines
    }

    /// Begins the count again after a burst of old messages, of which these are left out.
    pub(super) fn recount<'a>(&mut self, omitted: impl Iterator<Item = &'a Message>) {
        for message in omitted {
            self.omitted.insert(message.id);
            self.advance_marks(message);
        }
        self.survey = Some(survey_start(self.node.clone(), self.reader.clone(), self.left_at.clone()).boxed_local());
    }

    /// Returns `None` if no earlier run has left a record.
    pub(super) fn last_visit(&self) -> Option<LastVisit> {
        Some(LastVisit { mark: self.left_at.clone()?, reader: self.reader.clone() })
    }

    /// Returns true until the start has said what it left out.
    pub(super) fn is_counting(&self) -> bool {
        self.survey.is_some()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        // A run that is killed before it has said what it left out must not record that as read.
        self.save_at.filter(|_| self.file.is_some() && self.survey.is_none())
    }

    pub(super) fn handle_timeout(&mut self, now: Instant) {
        if self.poll_timeout().is_some_and(|due| due <= now) {
            self.save();
        }
    }

    /// Waits for the count of what the start has left out, and returns its lines. Cancelling this loses nothing.
    pub(super) async fn next(&mut self) -> Vec<Shown> {
        let Some(survey) = &mut self.survey else { return future::pending().await };
        let outcome = survey.await;
        self.survey = None;
        let shown = std::mem::take(&mut self.shown);
        let omitted = std::mem::take(&mut self.omitted);
        match outcome {
            Ok(Survey { length, tally, displaced }) => {
                // The history may have been restored from a backup since the last run.
                if let Some(mark) = self.left_at.as_mut().filter(|mark| mark.index > length) {
                    mark.index = length;
                    self.marks.rewind(length);
                }
                let mut left_out = tally.left_out(&shown, &omitted, self.started_at);
                let mut lines = Vec::new();
                for post in &displaced {
                    let message = &post.line.message;
                    if !left_out.remove(&message.id) {
                        continue;
                    }
                    lines.extend(self.days.above(message.sent_at));
                    if !std::mem::replace(&mut self.has_marked, true) {
                        lines.push(Shown::Rule(MARKER.into()));
                    }
                    lines.push(line_of(post));
                    self.advance_marks(message);
                }
                lines.extend(tally.summary(&left_out, self.left_at.as_ref()).map(notice));
                lines
            }
            Err(error) => {
                let why = error.to_string();
                vec![Shown::Complaint(format!("@history may have messages that are not shown: {}", escape(&why)))]
            }
        }
    }

    /// Returns the answer to `/room`.
    pub(super) async fn list_rooms(&self) -> Result<String, RoomError> {
        let rooms = without_oldest(self.node.rooms().list().await?);
        if rooms.is_empty() {
            return Ok(RoomReply::Listed { rooms }.text());
        }
        let others = rooms.iter().map(|room| (room.name.as_str(), describe(room)));
        let rows: Vec<_> = once((RoomName::MAIN, format!("#{}", RoomName::MAIN))).chain(others).collect();
        let floor = rows.iter().filter(|row| row.0 != self.room).map(|row| self.marks.of_room(row.0).index).min();
        let tally = survey::back_to(floor.unwrap_or_default(), &self.reader, &self.node).await?;
        let state = |name: &str| match tally.unread_in(name, self.marks.of_room(name)) {
            _ if name == self.room => "you are here".to_owned(),
            Count { found: 0, .. } => String::new(),
            count => format!("{count} unread"),
        };
        let states: Vec<_> = rows.iter().map(|row| state(row.0)).collect();
        let width = states.iter().map(String::len).max().unwrap_or_default();
        let lines: Vec<_> =
            states.iter().zip(&rows).map(|(state, row)| format!("{state:>width$}  {}", row.1)).collect();
        Ok(lines.join("\n"))
    }

    /// Notes that the person has entered a room, and returns its latest messages.
    pub(super) async fn enter(&mut self, room: &str) -> Result<Vec<Shown>, RoomError> {
        self.marks.mark_read(&self.room);
        let mark = self.marks.of_room(room).clone();
        self.room = room.into();
        self.save();
        let mut unread = survey::back_to(mark.index, &self.reader, &self.node).await?.unread_in(room, &mark);
        let mut posts = self.node.rooms().posts(room, Query::Last(LATEST_READ)).await?.posts;
        posts.retain(|post| post.parts().reaction.is_none());
        let mut lines = Vec::new();
        let mut marker = Some(Shown::Rule(MARKER.into()));
        if !posts.is_empty() {
            self.days.forget();
        }
        for post in &posts[posts.len().saturating_sub(LATEST)..] {
            let message = &post.line.message;
            lines.extend(self.days.above(message.sent_at));
            if Entry::new(post, &self.reader).is_unread(&mark) {
                lines.extend(marker.take());
                unread.found = unread.found.saturating_sub(1);
            }
            lines.push(line_of(post));
        }
        if unread.found > 0 {
            lines.push(notice(format!("{}: /history #{room} N shows the last N", unread.not_shown("unread"))));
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

    fn handle_message(&mut self, message: &Message, annotation: &Annotation) -> Vec<Shown> {
        if self.survey.is_some() && self.shown.len() < MAX_LINES {
            if message.earlier && self.shown.is_empty() {
                self.days.forget();
            }
            self.shown.insert(message.id);
        }
        self.advance_marks(message);
        if Reaction::of(&message.text, annotation).is_some() {
            return Vec::new();
        }
        let mut lines = Vec::from_iter(self.days.above(message.sent_at));
        let original = annotation.replaces.first().copied().unwrap_or(message.id);
        // A member that starts alone gets what it has missed as live messages, once it meets the others.
        let was_away = message.earlier || message.sent_at < self.started_at;
        let is_new = |mark: &Mark| !mark.covers(original, None) && !mark.covers(message.id, None);
        if !self.has_marked && was_away && !self.reader.wrote(message) && self.left_at.as_ref().is_some_and(is_new) {
            self.has_marked = true;
            lines.push(Shown::Rule(MARKER.into()));
        }
        lines
    }

    fn advance_marks(&mut self, message: &Message) {
        self.marks.shown.add(message.id);
        if message.earlier && self.left_at.is_none() {
            self.marks.before_joining.add(message.id);
        }
    }

    fn save(&mut self) {
        self.save_at = None;
        self.marks.mark_read(&self.room);
        if let Some(file) = &mut self.file {
            file.write(&self.marks);
        }
    }
}

async fn survey_start(node: Node, reader: Reader, left_at: Option<Mark>) -> Surveyed {
    let length = catch_up(&node).await?;
    let tally = survey::back_to(0, &reader, &node).await?;
    // The member's burst has only the latest confirmed messages, whether or not the person has read them.
    let mut displaced = Vec::new();
    for id in left_at.map(|mark| tally.unread_before_read(&mark, MAX_SHOWN)).unwrap_or_default() {
        displaced.extend(node.archive().find(id).await?);
    }
    Ok(Survey { length, tally, displaced })
}

/// Returns the line of a message that was read from the history.
fn line_of(post: &Post) -> Shown {
    let message = &post.line.message;
    let reference = post.line.index.map_or(Reference::Handle(MessageHandle::of(message.id)), Reference::Index);
    Shown::Said(Said { reference: Some(reference), ..Row::from(post).said(message.sent_at) })
}

fn notice(text: String) -> Shown {
    Shown::Answer(format!("**{text}**"))
}
