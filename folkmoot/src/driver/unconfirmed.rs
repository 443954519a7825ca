//! Adds the messages that are not confirmed yet to a page of the history, or to the results of a search.
//!
//! A message gets its index in the history when a quorum has confirmed it. Until then it waits in the pool, in memory.
//! If Ana writes while her group has no majority, that can last for hours, and she still expects a search to find her
//! message. A page of such messages has no index to continue from, so [`Query::Beyond`] continues from a message's id.
//!
//! A query is split into one for the confirmed history and a part of the pool, and the two results are joined. The pool
//! and the log are copied in the same turn of the driver, so a message that is being confirmed is in exactly one.

use std::collections::BTreeSet;

use chat::{Scope, Search};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use group::{Group, HistoryError, Line, Page, Pattern, Timestamp};
use history::MessageId;
use store::Shortage;
use transport::runtime;

use crate::messaging::query::Query;

/// A page that is being read.
pub(super) type Lookup = BoxFuture<'static, Result<Page, HistoryError>>;

/// The two parts from which a query is answered.
struct Parts {
    /// The query for the confirmed history.
    confirmed: Query,
    /// The unconfirmed messages that complete its answer, if it needs any.
    pool: Option<Vec<Line>>,
}

/// Answers a query with the help of `by_index`, which reads the confirmed history.
pub(super) fn page(
    query: Query,
    scope: Scope,
    by_index: impl FnOnce(Query) -> Lookup,
    group: &Group,
    now: Timestamp,
) -> Lookup {
    let parts = split(&query, group, now);
    let confirmed = by_index(parts.confirmed);
    let Some(pool) = parts.pool else { return confirmed };
    async move {
        let confirmed = confirmed.await?;
        // A search looks at every message of the pool, so it runs on a thread of its own.
        let joined = runtime::spawn_blocking(move || join(query.base(), &scope, confirmed, pool));
        joined.await.map_err(|_| HistoryError::Short(Shortage::Threads.to_string()))?
    }
    .boxed()
}

/// Decides what a query needs from the confirmed history, and what from the pool.
fn split(query: &Query, group: &Group, now: Timestamp) -> Parts {
    match query {
        Query::Beyond(id, _) => split_beyond(*id, query, group),
        // This is the first page of a search, which has the latest results. It leaves out the messages that are merely
        // on their way through a working group.
        Query::Search(.., None) | Query::Matching(.., None) => {
            let delayed = group.backlog().delayed_lines(now);
            let pool = if delayed.is_empty() { None } else { Some(delayed) };
            Parts { confirmed: query.clone(), pool }
        }
        _ => Parts { confirmed: query.clone(), pool: None },
    }
}

/// Splits a query that continues beyond the message `id`, which was unconfirmed when the caller saw it.
fn split_beyond(id: MessageId, query: &Query, group: &Group) -> Parts {
    let mut pool = group.backlog().waiting_lines();
    let position = pool.iter().position(|line| line.message.id == id);

    // `From` reads forwards, so it needs the messages after that one.
    if let from @ Query::From(..) = query.base() {
        let later = position.map(|position| pool.split_off(position + 1));
        return Parts { confirmed: from.clone(), pool: later };
    }
    // Every other query reads backwards.
    match position {
        // The earlier part of the pool and all confirmed messages come before it.
        Some(position) => {
            pool.truncate(position);
            Parts { confirmed: query.ending_at(None, query.most()), pool: Some(pool) }
        }
        // The message has been confirmed since the caller looked, so the page ends before its index.
        None => {
            let index = group.find(id).and_then(|line| line.index);
            Parts { confirmed: query.ending_at(index, query.most()), pool: None }
        }
    }
}

/// Completes a page of the confirmed history with those messages of the pool that match the query and the scope.
fn join(query: &Query, scope: &Scope, confirmed: Page, pool: Vec<Line>) -> Result<Page, HistoryError> {
    let pattern = match query {
        Query::Search(words, ..) => Some(Pattern::words(words)?),
        Query::Matching(query, ..) => Some(Pattern::parse(query)?),
        _ => None,
    };
    let search = pattern.map(|pattern| Search { pattern, scope: scope.clone() });
    let wanted = pool.into_iter().filter(|line| match &search {
        Some(search) => search.matches(&line.message),
        None => scope.contains(&line.message.text),
    });
    Ok(match query {
        Query::From(_, most) => first_of(confirmed, wanted, *most),
        _ => last_of(confirmed, wanted.collect(), query.most()),
    })
}

/// Completes a page that reads forwards, so that it has the first `most` messages.
fn first_of(mut page: Page, mut pool: impl Iterator<Item = Line>, most: usize) -> Page {
    // The page is full before it reaches the end of the confirmed history.
    if page.more && page.lines.iter().all(|line| line.index.is_some()) {
        return page;
    }
    // The page's own unconfirmed messages begin at the start of the pool, so the caller may have seen them already.
    page.lines.retain(|line| line.index.is_some());
    let free = most.saturating_sub(page.lines.len());
    page.lines.extend(pool.by_ref().take(free));
    page.more = pool.next().is_some();
    page
}

/// Completes a page that reads backwards, so that it has the last `most` messages.
fn last_of(mut page: Page, pool: Vec<Line>, most: usize) -> Page {
    // When two histories merge, the messages of the losing one return to the pool to be confirmed again. The disk
    // still has their old copies, and they must not appear twice.
    let pooled: BTreeSet<_> = pool.iter().map(|line| line.message.id).collect();
    page.lines.retain(|line| !pooled.contains(&line.message.id));
    page.lines.extend(pool);
    let excess = page.lines.len().saturating_sub(most);
    page.more |= excess > 0;
    page.lines.drain(..excess);
    page
}
