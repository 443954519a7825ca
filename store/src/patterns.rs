//! Searches by [`Pattern`], on the thread that searches.

use group::{HistoryError, Page, Pattern};

use super::search::Searcher;
use super::stranded;
use super::worker::Worker;

/// See [`Store::patterns`](crate::Store::patterns).
#[derive(Clone, Copy)]
pub struct Patterns<'a>(pub(super) &'a Worker<Searcher>);

impl Patterns<'_> {
    /// Does what [`Store::search`](crate::Store::search) does for words.
    ///
    /// # Errors
    ///
    /// The lines cannot be read, or too many requests wait.
    pub fn search<T, F>(
        self,
        pattern: Pattern,
        before: u64,
        limit: usize,
        then: F,
    ) -> impl Future<Output = Result<T, HistoryError>> + Send + use<T, F>
    where
        T: Send + 'static,
        F: FnOnce(Page) -> T + Send + 'static,
    {
        self.0.ask(move |searcher| searcher.search(&pattern, before, limit).map(then))
    }

    /// Does what [`Store::search_stranded`](crate::Store::search_stranded) does for words.
    ///
    /// # Errors
    ///
    /// As for [`search`](Self::search).
    pub fn search_stranded(
        self,
        pattern: Pattern,
        limit: usize,
    ) -> impl Future<Output = Result<Page, HistoryError>> + Send + use<> {
        self.0.ask(move |searcher| stranded::search(&searcher.history, &pattern, limit))
    }
}
