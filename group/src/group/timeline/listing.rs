//! Turns stored entries into the chat messages and pages that a reader gets.
//!
//! The history, which is the replicated log, keeps an author's consecutive entries as one [`Batch`], and knows only the
//! index of the first. Each entry, a [`LogRecord`], has an encoded body, which may be a chat message, a vote or
//! anything else. If Ana asks for the last 20 messages, the batches are therefore split and numbered ([`indexed`]), the
//! chat is picked out and decoded ([`line_of`]), and the result is cut to a [`Page`], which also says whether there is
//! more ([`last_page`]).

use history::{Batch, Index, LogRecord};

use crate::body::Body;
use crate::event::Message;
use crate::reply::{Line, Page};
use crate::text;

/// Returns the entries of a confirmed batch with their indexes, of which `first` is the first.
pub(super) fn indexed(first: Index, batch: &Batch) -> impl Iterator<Item = (Index, LogRecord)> {
    (first.number()..).filter_map(Index::new).zip(batch.records())
}

/// Returns the same as [`indexed`] in a form that can also be read from the end, which costs an allocation.
pub(super) fn indexed_reversible(
    first: Index,
    batch: &Batch,
) -> impl DoubleEndedIterator<Item = (Index, LogRecord)> + use<> {
    let entries: Vec<_> = indexed(first, batch).collect();
    entries.into_iter()
}

/// Returns the chat message in an entry, or `None` if the entry is of another kind or is invalid.
pub(super) fn message_of(record: &LogRecord) -> Option<Message> {
    let (from_id, Body::Line(line)) = Body::read(record)? else { return None };
    // The history passes bodies on without looking at them, so nothing guarantees that the author has checked this
    // text.
    text::check(&line.text).ok()?;
    Some(Message { id: record.id, from: line.name, from_id, text: line.text, sent_at: line.sent_at, earlier: false })
}

/// Returns the chat message in an entry as an item of a page. `index` is `None` for an unconfirmed one.
pub(super) fn line_of(index: Option<Index>, record: &LogRecord) -> Option<Line> {
    Some(Line { index, message: message_of(record)? })
}

/// Returns the first `most` messages. Only one further message is read, to see whether there are more.
pub(super) fn first_page(mut all: impl Iterator<Item = Line>, most: usize) -> Page {
    let lines = all.by_ref().take(most).collect();
    let more = all.next().is_some();
    Page { lines, more }
}

/// Returns the last `most` messages, the oldest first. Reading from the end spares decoding all the earlier ones.
pub(super) fn last_page(all: impl DoubleEndedIterator<Item = Line>, most: usize) -> Page {
    let mut page = first_page(all.rev(), most);
    page.lines.reverse();
    page
}
