//! Reads of the stored history. The last entries come from memory, because the disk may lack confirmed ones, or have others
//! in their indexes that the group has overruled.

use futures::FutureExt as _;
use futures::future::{BoxFuture, ready};
use group::{Group, HistoryError, HistoryQuery, Line, Page, Pattern, Searchable, TextFilter, Timestamp, own_entry};
use history::{Entry, Index, MessageId};
use overlay::PeerId;
use store::Store;

use super::pages;
use crate::messaging::query::Query;

#[derive(Clone, Copy)]
pub(crate) struct Archive<'a>(pub(crate) &'a Store);

impl Archive<'_> {
    /// Only searches use the `filter`.
    pub(crate) fn lines(
        self,
        query: Query,
        filter: Option<TextFilter>,
        group: &Group,
    ) -> BoxFuture<'static, Result<Page, HistoryError>> {
        let (query, (memory, last), older) = match query {
            Query::Last(most) => {
                let query = HistoryQuery::Last(most);
                (query.clone(), group.lines_in_memory(&query), self.0.lines(None, most.max(1)).boxed())
            }
            Query::From(from, most) => {
                let query = HistoryQuery::From(from, most);
                (query.clone(), group.lines_in_memory(&query), self.0.lines(Some(from), most.max(1)).boxed())
            }
            Query::Before(before, most) => {
                let older = self.0.lines_before(before, most.max(1)).boxed();
                (HistoryQuery::Last(most), group.lines_before(before, most), older)
            }
            Query::Search(words, most, before) => {
                return self.search(Pattern::words(&words), filter, most, before, group);
            }
            Query::Matching(query, most, before) => {
                return self.search(Pattern::parse(&query), filter, most, before, group);
            }
            Query::Beyond(_, query) => return self.lines(*query, filter, group),
        };
        async move { Ok(pages::page(&query, memory, last, older.await?)) }.boxed()
    }

    /// Returns a message, with true if a user wrote it. Memory is searched only for what the disk may lack.
    pub(crate) fn find(
        self,
        id: MessageId,
        group: &Group,
    ) -> BoxFuture<'static, Result<Option<(Line, bool)>, HistoryError>> {
        // After a merge, a write that is under way may replace any of the entries on disk.
        let is_writing = self.0.oldest_unwritten().is_some();
        let unwritten = if is_writing { u64::MAX } else { group.confirmed().abs_diff(self.0.displaced().0) };
        match group.find_recent(id, usize::try_from(unwritten).unwrap_or(usize::MAX)) {
            Some(found) => ready(Ok(Some(found))).boxed(),
            None => self.0.messages().find(id).boxed(),
        }
    }

    /// Returns an index from `from` on, up to which no message was sent at or after a time.
    pub(crate) fn skip_to(
        self,
        time: Timestamp,
        from: Index,
        group: &Group,
    ) -> impl Future<Output = Result<Index, HistoryError>> + Send + use<> {
        let stored = self.0.messages().skip_to(time, from);
        let recent = group.first_sent_since(time, from);
        async move { Ok(stored.await?.min(recent)) }
    }

    /// A search takes a while, so it looks at the memory on the thread that searches the disk. Stranded messages have no
    /// index, and come with the first page.
    fn search(
        self,
        pattern: Result<Pattern, HistoryError>,
        filter: Option<TextFilter>,
        most: usize,
        before: Option<Index>,
        group: &Group,
    ) -> BoxFuture<'static, Result<Page, HistoryError>> {
        let pattern = match pattern {
            Ok(pattern) => pattern.within(filter),
            Err(invalid) => return ready(Err(invalid)).boxed(),
        };
        let recent = before.into_iter().fold(group.searchable(), Searchable::before);
        let has_stranded = before.is_none() && self.0.displaced().1.stranded > 0;
        let stranded = has_stranded.then(|| self.0.patterns().search_stranded(pattern.clone(), most));
        let end = before.map_or(u64::MAX, Index::number).min(recent.first());
        let found = self.0.patterns().search(pattern.clone(), end, most.max(1), move |older| {
            pages::page(&HistoryQuery::Last(most), recent.first(), recent.find(&pattern, most), older)
        });
        async move {
            let found = found.await?;
            let Some(stranded) = stranded else { return Ok(found) };
            Ok(pages::with_stranded(found, stranded.await?, most))
        }
        .boxed()
    }

    /// Returns programs' own entries from an index on.
    pub(crate) fn own_entries(
        self,
        from: Index,
        most: usize,
        memory: u64,
        last: Vec<group::Entry>,
    ) -> impl Future<Output = Result<Vec<group::Entry>, HistoryError>> + Send + use<> {
        let pick = |index, entry: &Entry<PeerId>| match entry {
            Entry::Line(say) => own_entry(index, say),
            _ => None,
        };
        let picked = self.0.pick(from.number() - 1, memory.saturating_sub(1), most, pick);
        async move {
            let (found, reached) = picked.await?;
            Ok(pages::entries(most, memory, last, found, reached))
        }
    }
}
