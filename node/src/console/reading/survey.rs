//! Reads the end of the history for a [`Tally`].
//!
//! Subtracting indexes would not do, because retracted messages and the group's own entries have them too.

use folkmoot::{HistoryError, Index, Node, Query};

use super::tally::{Entry, Reader, Tally};
use crate::command::paging::MAX_LINES;

/// The messages read at once. The member does its other work between pages.
const PAGE: usize = 256;

/// Reads back to the index `floor`, or as far as `/history` can show.
pub(super) async fn back_to(floor: u64, reader: &Reader, node: &Node) -> Result<Tally, HistoryError> {
    let mut tally = Tally::default();
    let mut query = Query::Last(PAGE);
    while tally.entries.len() < MAX_LINES {
        let page = node.archive().posts(query).await?;
        tally.entries.extend(page.posts.iter().rev().map(|post| Entry::new(post, reader)));
        let Some(oldest) = page.posts.first().filter(|_| page.more) else {
            let wanted = Index::new(floor.saturating_add(1)).unwrap_or(Index::FIRST);
            if let Err(HistoryError::Gone(first)) = node.entries(wanted, 0).await {
                tally.unknown_through = first.saturating_sub(1);
            }
            return Ok(tally);
        };
        query = match oldest.line.index {
            Some(index) if index.number() <= floor => break,
            Some(index) => Query::Before(index, PAGE),
            None => Query::Beyond(oldest.line.message.id, Query::Last(PAGE).into()),
        };
    }
    let oldest = tally.entries.last().and_then(|entry| entry.index);
    tally.unknown_through = oldest.map_or(u64::MAX, |index| index.number() - 1);
    Ok(tally)
}
