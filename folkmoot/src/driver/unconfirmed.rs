//! Searching and paging among unconfirmed messages, which have no index.
//!
//! The pool and the log are copied in the same turn of the driver, so a message that is being confirmed is in exactly one.

use std::collections::BTreeSet;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use group::{Group, HistoryError, Line, Page, Pattern, TextFilter, Timestamp};
use store::Shortage;
use transport::runtime;

use crate::messaging::query::Query;

type Lookup = BoxFuture<'static, Result<Page, HistoryError>>;

/// Answers a query with the help of `by_index`, which reads the confirmed history.
pub(super) fn page(
    query: Query,
    room: Option<TextFilter>,
    by_index: impl FnOnce(Query) -> Lookup,
    group: &Group,
    now: Timestamp,
) -> Lookup {
    let (confirmed, pool) = split(&query, group, now);
    let confirmed = by_index(confirmed);
    let Some(pool) = pool else { return confirmed };
    async move {
        let confirmed = confirmed.await?;
        let joined = runtime::spawn_blocking(move || join(query.base(), room, confirmed, pool));
        joined.await.map_err(|_| HistoryError::Short(Shortage::Threads.to_string()))?
    }
    .boxed()
}

/// Returns the query for the confirmed history, and the part of the pool that completes its answer, if that needs one.
fn split(query: &Query, group: &Group, now: Timestamp) -> (Query, Option<Vec<Line>>) {
    let id = match query {
        Query::Beyond(id, _) => *id,
        Query::Search(.., None) | Query::Matching(.., None) => {
            return (query.clone(), Some(group.backlog().delayed_lines(now)).filter(|pool| !pool.is_empty()));
        }
        _ => return (query.clone(), None),
    };
    let mut pool = group.backlog().waiting_lines();
    match (query.base(), pool.iter().position(|line| line.message.id == id)) {
        (from @ Query::From(..), position) => (from.clone(), position.map(|position| pool.split_off(position + 1))),
        (_, Some(position)) => {
            pool.truncate(position);
            (query.ending_at(None, query.most()), Some(pool))
        }
        // It has been confirmed since the caller looked.
        (_, None) => (query.ending_at(group.find(id).and_then(|line| line.index), query.most()), None),
    }
}

fn join(query: &Query, room: Option<TextFilter>, confirmed: Page, pool: Vec<Line>) -> Result<Page, HistoryError> {
    let pattern = match query {
        Query::Search(words, ..) => Some(Pattern::words(words)?),
        Query::Matching(query, ..) => Some(Pattern::parse(query)?),
        _ => None,
    };
    let wanted = pool
        .into_iter()
        .filter(|line| room.as_ref().is_none_or(|room| room.accepts(&line.message.text)))
        .filter(|line| pattern.as_ref().is_none_or(|pattern| pattern.matches(&line.message)));
    Ok(match query {
        Query::From(_, most) => first_of(confirmed, wanted, *most),
        _ => last_of(confirmed, wanted.collect(), query.most()),
    })
}

/// Replaces the unconfirmed end of a page, unless the page is full before it gets there.
fn first_of(mut page: Page, mut pool: impl Iterator<Item = Line>, most: usize) -> Page {
    if page.more && page.lines.iter().all(|line| line.index.is_some()) {
        return page;
    }
    page.lines.retain(|line| line.index.is_some());
    page.lines.extend(pool.by_ref().take(most.saturating_sub(page.lines.len())));
    page.more = pool.next().is_some();
    page
}

fn last_of(mut page: Page, pool: Vec<Line>, most: usize) -> Page {
    // A message that a merge has displaced is both stranded and in the pool.
    let pooled: BTreeSet<_> = pool.iter().map(|line| line.message.id).collect();
    page.lines.retain(|line| !pooled.contains(&line.message.id));
    page.lines.extend(pool);
    page.more |= page.lines.len() > most;
    page.lines.drain(..page.lines.len().saturating_sub(most));
    page
}
