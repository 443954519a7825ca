//! Reads the chat's history at a member with a data directory, by joining what is on the disk with what is in memory.
//!
//! Neither has all of it. Memory holds only the latest entries of the log. The disk is written in the background, so it
//! may lack the latest confirmed entries, or still have others at their indexes that the group has overruled. So memory
//! decides from its first index on, and the disk is believed only before that.
//!
//! Suppose that memory begins at index 5, and Ana asks for the last ten messages:
//!
//! ```text
//! disk     3 4 5 6      its 6 was overruled, and 7 is not written yet
//! memory       5 6 7
//! answer   3 4 5 6 7    3 and 4 from the disk, the rest from memory
//! ```
//!
//! Each method takes what it needs from memory at once, and returns a future that borrows nothing. So the caller waits
//! for the disk, and the member's event loop does not. The module `pages` joins the two parts.

use std::collections::{BTreeMap, BTreeSet};

use chat::{Scope, Search};
use futures::FutureExt as _;
use futures::future::{BoxFuture, ready};
use group::{Group, HistoryError, HistoryQuery, Line, Page, Pattern, own_entry};
use history::{Entry, Index, MessageId};
use overlay::PeerId;
use store::Store;

use super::pages;
use crate::messaging::query::Query;

/// A store, as the source of the older part of the history. The `Group` that each method takes has the part in memory.
#[derive(Clone, Copy)]
pub(crate) struct Archive<'a>(pub(crate) &'a Store);

impl Archive<'_> {
    /// Returns a page of chat messages. Only a search uses `scope`. Other queries about one room go to
    /// `rooms::page`.
    pub(crate) fn lines(
        self,
        query: Query,
        scope: Scope,
        group: &Group,
    ) -> BoxFuture<'static, Result<Page, HistoryError>> {
        match query {
            Query::Last(most) => {
                let query = HistoryQuery::Last(most);
                let (memory, last) = group.lines_in_memory(&query);
                join(query, memory, last, self.0.lines(None, most.max(1)))
            }
            Query::From(from, most) => {
                let query = HistoryQuery::From(from, most);
                let (memory, last) = group.lines_in_memory(&query);
                join(query, memory, last, self.0.lines(Some(from), most.max(1)))
            }
            Query::Before(before, most) => {
                let older = self.0.lines_before(before, most.max(1));
                let (memory, last) = group.lines_before(before, most);
                join(HistoryQuery::Last(most), memory, last, older)
            }
            Query::Search(words, most, before) => self.search(Pattern::words(&words), scope, most, before, group),
            Query::Matching(query, most, before) => self.search(Pattern::parse(&query), scope, most, before, group),
            // The caller has dealt with the message beyond which the query continues, so only the inner query is left.
            Query::Beyond(_, query) => self.lines(*query, scope, group),
        }
    }

    /// Looks up a message by its id. The flag is true if a user wrote it rather than a member.
    pub(crate) fn find(
        self,
        id: MessageId,
        group: &Group,
    ) -> BoxFuture<'static, Result<Option<(Line, bool)>, HistoryError>> {
        match group.find_recent(id, self.unwritten_batches(group)) {
            Some(found) => ready(Ok(Some(found))).boxed(),
            None => self.0.messages().find(id).boxed(),
        }
    }

    /// Looks up many messages with one request to the disk, and returns those that it finds.
    pub(crate) fn find_all(
        self,
        mut ids: BTreeSet<MessageId>,
        group: &Group,
    ) -> BoxFuture<'static, Result<BTreeMap<MessageId, Line>, HistoryError>> {
        let mut found = group.find_all_recent(&ids, self.unwritten_batches(group));
        ids.retain(|id| !found.contains_key(id));
        let stored = self.0.messages().find_all(ids);
        async move {
            found.extend(stored.await?);
            Ok(found)
        }
        .boxed()
    }

    /// Returns how many of the latest batches a lookup must search in memory, because the disk may lack them.
    fn unwritten_batches(self, group: &Group) -> usize {
        // That is usually what lies between the lengths that the group and the disk know as confirmed. But after a
        // merge of two histories, a write that is under way may replace any of the entries on disk, so during a write
        // all of memory is searched.
        let is_writing = self.0.oldest_unwritten().is_some();
        let unwritten = if is_writing { u64::MAX } else { group.confirmed().abs_diff(self.0.displaced().0) };
        usize::try_from(unwritten).unwrap_or(usize::MAX)
    }

    /// Finds the last `most` messages that match a pattern, before the index `before` if there is one.
    ///
    /// A search takes a while, so even the messages in memory are searched on the thread that searches the disk.
    fn search(
        self,
        pattern: Result<Pattern, HistoryError>,
        scope: Scope,
        most: usize,
        before: Option<Index>,
        group: &Group,
    ) -> BoxFuture<'static, Result<Page, HistoryError>> {
        let search = match pattern {
            Ok(pattern) => Search { pattern, scope },
            Err(invalid) => return ready(Err(invalid)).boxed(),
        };
        let mut recent = group.searchable();
        if let Some(before) = before {
            recent = recent.before(before);
        }
        // A merge can leave messages on this disk that are not in the history. These *stranded* messages have no index
        // by which a later page could reach them, so they come with the first page.
        let has_stranded = before.is_none() && self.0.displaced().1.stranded > 0;
        let stranded = has_stranded.then(|| self.0.patterns().search_stranded(search.clone(), most));
        let end = before.map_or(u64::MAX, Index::number).min(recent.first());
        let found = self.0.patterns().search(search.clone(), end, most.max(1), move |older| {
            let latest = recent.find(|message| search.matches(message), most);
            pages::page(&HistoryQuery::Last(most), recent.first(), latest, older)
        });
        async move {
            let found = found.await?;
            let Some(stranded) = stranded else { return Ok(found) };
            Ok(pages::with_stranded(found, stranded.await?, most))
        }
        .boxed()
    }

    /// Returns up to `most` of the entries that programs have appended with `Node::append`, from the index `from` on.
    /// The caller has read memory already: it begins at the index `memory`, and `last` are the entries from there.
    pub(crate) fn own_entries(
        self,
        from: Index,
        most: usize,
        memory: u64,
        last: Vec<group::Entry>,
    ) -> impl Future<Output = Result<Vec<group::Entry>, HistoryError>> + Send + use<> {
        let pick = |index, entry: &Entry<PeerId>| match entry {
            Entry::Record(say) => own_entry(index, say),
            _ => None,
        };
        let picked = self.0.pick(from.number() - 1, memory.saturating_sub(1), most, pick);
        async move {
            let (found, reached) = picked.await?;
            Ok(pages::entries(most, memory, last, found, reached))
        }
    }
}

/// Waits for the `older` messages from the disk, and joins them with the `last` ones from memory, which begins at the
/// index `memory`.
fn join(
    query: HistoryQuery,
    memory: u64,
    last: Page,
    older: impl Future<Output = Result<Page, HistoryError>> + Send + 'static,
) -> BoxFuture<'static, Result<Page, HistoryError>> {
    async move { Ok(pages::page(&query, memory, last, older.await?)) }.boxed()
}
