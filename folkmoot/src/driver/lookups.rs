//! Chooses where a page of the chat's history is read: on the disk, or in memory.
//!
//! When Ana scrolls back or searches, a member with a data directory asks its storage. A member without one has only
//! the messages that its group keeps in memory. Either way the result is a future that borrows nothing, so that the
//! driver goes on while Ana waits.
//!
//! Pages are found by the log indexes of confirmed messages. The module `unconfirmed` adds the messages that have none
//! yet.

use chat::{Scope, Search};
use futures::FutureExt;
use futures::future::ready;
use group::{Group, HistoryError, HistoryQuery, Pattern};
use history::Index;
use store::Shortage;
use transport::runtime;

use super::unconfirmed::Lookup;
use crate::messaging::query::Query;
use crate::storage::{Storage, rooms};

/// Looks up a page of messages within a scope. A search finds only confirmed messages, and the id
/// in [`Query::Beyond`] is ignored.
pub(super) fn by_index(query: Query, scope: Scope, storage: Option<&Storage>, group: &Group) -> Lookup {
    let store = storage.map(|storage| storage.archive().0);
    // `rooms::page` takes every query about a room except a search, which narrows its own results.
    if let Some(room) = scope.filter()
        && let Some(page) = rooms::page(&query, room, store, group)
    {
        return page;
    }
    match storage {
        Some(storage) => storage.archive().lines(query, scope, group),
        None => in_memory(query, scope, group),
    }
}

fn in_memory(query: Query, scope: Scope, group: &Group) -> Lookup {
    match query {
        Query::Last(most) => ready(group.lines(&HistoryQuery::Last(most))).boxed(),
        Query::From(from, most) => ready(group.lines(&HistoryQuery::From(from, most))).boxed(),
        Query::Before(before, most) => {
            let (_, page) = group.lines_before(before, most);
            ready(Ok(page)).boxed()
        }
        Query::Search(words, most, before) => search(Pattern::words(&words), scope, most, before, group),
        Query::Matching(query, most, before) => search(Pattern::parse(&query), scope, most, before, group),
        Query::Beyond(_, query) => in_memory(*query, scope, group),
    }
}

/// Finds the last `most` messages in memory that match a pattern. That looks at every message, so it runs on a thread
/// of its own.
fn search(
    pattern: Result<Pattern, HistoryError>,
    scope: Scope,
    most: usize,
    before: Option<Index>,
    group: &Group,
) -> Lookup {
    let mut searchable = group.searchable();
    if let Some(before) = before {
        searchable = searchable.before(before);
    }
    let found = runtime::spawn_blocking(move || {
        let search = Search { pattern: pattern?, scope };
        Ok(searchable.find(|message| search.matches(message), most))
    });
    async move { found.await.unwrap_or_else(|_| Err(HistoryError::Short(Shortage::Threads.to_string()))) }.boxed()
}
