//! Offers the searches that need more than a list of words.
//!
//! A [`Search`] can also ask for the order of words, an author or a room. A *handle* is a short name such as `%kqxvtr`,
//! by which a person in a terminal can reply to a message that has no index yet. Either search may read much of the
//! history. So they run on the thread that searches, and not on the one that serves the log to peers.

use chat::{MessageHandle, Search};
use group::{HistoryError, Page};
use history::MessageId;

use super::search::Searcher;
use super::worker::Worker;
use super::{handles, stranded};

/// See [`Store::patterns`](crate::Store::patterns).
#[derive(Clone, Copy)]
pub struct Patterns<'a>(pub(super) &'a Worker<Searcher>);

impl Patterns<'_> {
    /// Does what [`Store::search`](crate::Store::search) does for words.
    ///
    /// # Errors
    ///
    /// The messages cannot be read, or too many requests wait.
    pub fn search<T, F>(
        self,
        search: Search,
        before: u64,
        limit: usize,
        then: F,
    ) -> impl Future<Output = Result<T, HistoryError>> + Send + use<T, F>
    where
        T: Send + 'static,
        F: FnOnce(Page) -> T + Send + 'static,
    {
        self.0.ask(move |searcher| searcher.search(&search, before, limit).map(then))
    }

    /// Does what [`Store::search_stranded`](crate::Store::search_stranded) does for words.
    ///
    /// # Errors
    ///
    /// As for [`search`](Self::search).
    pub fn search_stranded(
        self,
        search: Search,
        limit: usize,
    ) -> impl Future<Output = Result<Page, HistoryError>> + Send + use<> {
        self.0.ask(move |searcher| stranded::search(&searcher.history, &search, limit))
    }

    /// Returns the stored messages that have a handle, including those that a merge has displaced.
    pub fn with_handle(
        self,
        handle: MessageHandle,
    ) -> impl Future<Output = Result<Vec<MessageId>, HistoryError>> + Send + use<> {
        self.0.ask(move |searcher| searcher.damage.note(handles::find(&searcher.history, handle)))
    }
}
