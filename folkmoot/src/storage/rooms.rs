//! Reads a page of one room's messages.
//!
//! All rooms share one history, and a message's room is a label in its text, as in `[#db] disk full`. So a page of the
//! room `db` is a page of the history through a filter. The disk, if there is one, supplies the messages before the
//! first index in memory, and memory the rest, because the disk may lag behind.

use futures::FutureExt as _;
use futures::future::{BoxFuture, OptionFuture};
use group::{Group, HistoryError, HistoryQuery, Page, TextFilter};
use history::Index;
use store::{End, Shortage, Store};
use transport::runtime;

use super::pages;
use crate::messaging::query::Query;

/// Returns the page that `query` asks for, of the messages that `filter` accepts. Returns `None` for a search, which
/// narrows its own results.
pub(crate) fn page(
    query: &Query,
    filter: &TextFilter,
    store: Option<&Store>,
    group: &Group,
) -> Option<BoxFuture<'static, Result<Page, HistoryError>>> {
    let (from, before) = match *query {
        Query::Last(_) => (None, None),
        Query::From(from, _) => (Some(from), None),
        Query::Before(before, _) => (None, Some(before)),
        Query::Search(..) | Query::Matching(..) => return None,
        Query::Beyond(..) => return page(query.base(), filter, store, group),
    };
    let most = query.most();
    let recent = group.select(filter.clone());
    let memory = recent.first();
    let range = from.map_or(0, Index::number)..before.map_or(memory, Index::number).min(memory);
    let end = if from.is_some() { End::First } else { End::Last };
    let older = store.map(|store| store.messages().in_room(filter.clone(), range, end, most.max(1)));
    // Filtering may look at every message in memory, so it runs on a thread of its own.
    let recent = runtime::spawn_blocking(move || match from {
        Some(from) => (HistoryQuery::From(from, most), recent.from(from, most)),
        None => (HistoryQuery::Last(most), recent.last(before, most)),
    });
    let joined = async move {
        let (query, recent) = recent.await.map_err(|_| HistoryError::Short(Shortage::Threads.to_string()))?;
        let older = OptionFuture::from(older).await.transpose()?.unwrap_or_default();
        Ok(pages::page(&query, memory, recent, older))
    };
    Some(joined.boxed())
}
