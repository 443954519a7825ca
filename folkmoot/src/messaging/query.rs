//! Questions about the history, and their answers.

use chat::{Annotation, Parts, RoomName};
use group::{HistoryQuery, Line, Page, Timestamp};
use history::Index;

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
    Search(String, usize, Option<Index>),
    /// The same for a query, which may also have `"phrases"`, `prefix*` and `from:NAME`.
    Matching(String, usize, Option<Index>),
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
        Self { posts, more }
    }
}

impl Query {
    pub(crate) fn most(&self) -> usize {
        let (Self::Last(most)
        | Self::From(_, most)
        | Self::Before(_, most)
        | Self::Search(_, most, _)
        | Self::Matching(_, most, _)) = self;
        *most
    }

    /// Returns the query for up to `most` messages beyond a page that this one brought, if the page says where that is.
    pub(crate) fn beyond(&self, page: &Page, most: usize) -> Option<Self> {
        let mut indexes = page.lines.iter().filter_map(|line| line.index);
        match self {
            Self::From(..) => Some(Self::From(Index::new(page.lines.last()?.index?.number().checked_add(1)?)?, most)),
            Self::Last(_) | Self::Before(..) => Some(Self::Before(indexes.next()?, most)),
            Self::Search(words, ..) => Some(Self::Search(words.clone(), most, Some(indexes.min()?))),
            Self::Matching(query, ..) => Some(Self::Matching(query.clone(), most, Some(indexes.min()?))),
        }
    }
}

impl From<HistoryQuery> for Query {
    fn from(query: HistoryQuery) -> Self {
        match query {
            HistoryQuery::Last(most) => Self::Last(most),
            HistoryQuery::From(from, most) => Self::From(from, most),
            HistoryQuery::Search(words, most) => Self::Search(words, most, None),
        }
    }
}

impl From<Posts> for Page {
    fn from(Posts { posts, more }: Posts) -> Self {
        Self { lines: posts.into_iter().map(|post| post.line).collect(), more }
    }
}
