//! The queries for a page of the chat's history, and the pages that answer them.
//!
//! A history is too long to read at once, so a reader goes through it in pages. To scroll back, Ana's client asks for
//! `Query::Last(50)`, and then for `Query::Before(index, 50)` with the index of the first message that it got.
//!
//! A message gets its index only when the group confirms it. Without a quorum, a whole page may have none, and
//! [`Query::Beyond`] then continues from a message's id instead.

use chat::{Annotation, Parts, RoomName};
use group::{Direction, Line, Page, Timestamp};
use history::{Index, MessageId};

/// A query for at most so many messages.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Query {
    /// The last messages, unconfirmed ones included.
    Last(usize),
    /// The messages from an index on.
    From(Index, usize),
    /// The last messages before an index.
    Before(Index, usize),
    /// The last messages that have all these words, before an index if there is one.
    ///
    /// If unconfirmed results would fill the page, it has all of them and the latest confirmed one, so that an index
    /// leads to the rest. A page of one is the exception: it has only the latest result.
    Search(String, usize, Option<Index>),
    /// The same for a query, which may also have `"phrases"`, `prefix*` and `from:NAME`.
    Matching(String, usize, Option<Index>),
    /// A query that continues beyond a message without an index.
    ///
    /// [`From`](Self::From) leaves out the unconfirmed messages up to and including this one. Messages that have been
    /// confirmed since the previous page come again, so skip the ids that you have seen. Every other query ends before
    /// this message instead of at its own index, and finds nothing if the member does not have the message.
    Beyond(MessageId, Box<Query>),
}

/// A message of the history with all that is known about it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Post {
    /// The message and its index.
    pub line: Line,
    /// What it replies to, and what it brings.
    pub annotation: Annotation,
    /// Its room, or `None` for the main room.
    pub room: Option<RoomName>,
    /// Where its first version stood, if it was edited and the member has that.
    pub original: Option<Original>,
}

/// The position of an edited message's first version.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Original {
    /// Its index, once it is confirmed.
    pub index: Option<Index>,
    /// When it was sent.
    pub sent_at: Timestamp,
}

/// A range of the history in its order, without retracted messages and repeats.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Posts {
    /// The messages.
    pub posts: Vec<Post>,
    /// True if the history may have more than these.
    pub more: bool,
    /// Takes the place of `more` if a search's first result is unconfirmed. [`Query::Beyond`] finds the earlier ones.
    pub truncated: bool,
    /// True if messages may be missing, because the member is still catching up. Ask again later, or at another member.
    pub incomplete: bool,
}

impl Post {
    /// Creates a post that is no reply and brings no file.
    #[doc(hidden)]
    pub fn plain(line: Line) -> Self {
        Self { line, annotation: Annotation::default(), room: None, original: None }
    }

    /// Takes the message apart for display.
    pub fn parts(&self) -> Parts<'_> {
        Parts::new(&self.line.message, &self.annotation, self.room.clone())
    }
}

impl Posts {
    /// Creates a page.
    #[doc(hidden)]
    pub fn new(posts: Vec<Post>, more: bool) -> Self {
        Self { posts, more, truncated: false, incomplete: false }
    }

    /// Keeps the last messages, for a reader who will not ask for another page.
    #[doc(hidden)]
    pub fn last(mut self, most: usize) -> Self {
        let surplus = self.posts.len().saturating_sub(most);
        self.truncated |= surplus > 0;
        self.posts.drain(..surplus);
        self
    }

    /// Returns true if the query may have further results, whether or not an index leads to them.
    pub fn is_partial(&self) -> bool {
        self.more || self.truncated
    }
}

impl Query {
    /// Returns how many messages it asks for.
    #[doc(hidden)]
    pub fn most(&self) -> usize {
        match self {
            Self::Last(most)
            | Self::From(_, most)
            | Self::Before(_, most)
            | Self::Search(_, most, _)
            | Self::Matching(_, most, _) => *most,
            Self::Beyond(_, query) => query.most(),
        }
    }

    /// Returns the query without the message beyond which it continues.
    #[doc(hidden)]
    pub fn base(&self) -> &Self {
        if let Self::Beyond(_, query) = self { query.base() } else { self }
    }

    /// Returns true if the query begins at the end of the history, and so continues no earlier page.
    pub(crate) fn is_for_latest(&self) -> bool {
        matches!(self, Self::Last(_) | Self::Search(.., None) | Self::Matching(.., None))
    }

    /// Returns the way in which the query reads, and the index at which it begins.
    pub(crate) fn direction(&self) -> Direction {
        match self {
            Self::From(from, _) => Direction::Forward(*from),
            Self::Last(_) => Direction::Backward(None),
            Self::Before(before, _) => Direction::Backward(Some(*before)),
            Self::Search(.., before) | Self::Matching(.., before) => Direction::Backward(*before),
            Self::Beyond(_, query) => query.direction(),
        }
    }

    /// Returns the query for the last `most` results before an index, or else for the last of all confirmed ones.
    pub(crate) fn ending_at(&self, before: Option<Index>, most: usize) -> Self {
        match self.base() {
            Self::Search(words, ..) => Self::Search(words.clone(), most, before),
            Self::Matching(query, ..) => Self::Matching(query.clone(), most, before),
            _ => Self::Before(before.or(Index::new(u64::MAX)).expect("only zero is no index"), most),
        }
    }

    /// Returns the query for up to `most` messages beyond a page that this one brought, unless the page is empty.
    ///
    /// It continues from an index where it can. If the page ends in unconfirmed messages, it also names the outermost
    /// of those, which no index could skip.
    pub(crate) fn beyond(&self, page: &Page, most: usize) -> Option<Self> {
        let indexes = page.lines.iter().filter_map(|line| line.index);
        if let Self::From(from, _) = self.base() {
            let last = page.lines.last()?;
            let next_index = match indexes.max() {
                Some(index) => Index::new(index.number().checked_add(1)?)?,
                None => *from,
            };
            let next = Self::From(next_index, most);
            if last.index.is_none() {
                return Some(Self::Beyond(last.message.id, next.into()));
            }
            return Some(next);
        }
        let first = page.lines.first()?;
        let before = indexes.min();
        let next = self.ending_at(before, most);
        if before.is_none() {
            return Some(Self::Beyond(first.message.id, next.into()));
        }
        Some(next)
    }
}

impl From<Posts> for Page {
    fn from(page: Posts) -> Self {
        let more = page.is_partial();
        Self { lines: page.posts.into_iter().map(|post| post.line).collect(), more }
    }
}
