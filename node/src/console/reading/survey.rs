//! Reads the latest messages of the history into a [`Tally`], so that the unread ones can be counted.
//!
//! Suppose that Ben has read up to index 700, and that the history ends at 1000. He need not have 300 unread messages,
//! because retracted messages, reactions, his own messages and the group's own entries have indexes too. So [`back_to`]
//! reads the messages themselves, backwards and a batch at a time, until it has passed 700.
//!
//! A terminal that starts does so in the background, with [`at_start`], to tell its user what it has not printed.

use folkmoot::{HistoryError, Index, Node, Post, Query};

use super::super::missed::catch_up;
use super::marks::Mark;
use super::tally::{Entry, Reader, Tally};
use crate::command::paging::MAX_LINES;

/// The messages read at once. The member does its other work between batches.
const BATCH: usize = 256;

/// What a terminal finds in the history when it starts.
pub(super) struct Survey {
    /// The last confirmed index.
    pub(super) length: u64,
    pub(super) tally: Tally,
    /// The unread messages that read ones follow. A start gets only the latest messages, whether or not the person has
    /// read them, so it may have missed these.
    pub(super) displaced: Vec<Post>,
}

/// Waits until this member has caught up, and reads the end of its history.
///
/// The person's last run, if there was one, ended at `left_at`. Displaced messages are fetched only if at most
/// `max_unread` messages are unread.
pub(super) async fn at_start(
    node: Node,
    reader: Reader,
    left_at: Option<Mark>,
    max_unread: usize,
) -> Result<Survey, HistoryError> {
    let length = catch_up(&node).await?;
    let tally = back_to(0, &reader, &node).await?;
    let mut displaced = Vec::new();
    if let Some(mark) = left_at {
        for id in tally.unread_before_read(&mark, max_unread) {
            if let Some(post) = node.archive().find(id).await? {
                displaced.push(post);
            }
        }
    }
    Ok(Survey { length, tally, displaced })
}

/// Reads back to the index `floor`, or as far as `/history` can show.
pub(super) async fn back_to(floor: u64, reader: &Reader, node: &Node) -> Result<Tally, HistoryError> {
    let mut tally = Tally::default();
    let mut query = Query::Last(BATCH);
    while tally.entries.len() < MAX_LINES {
        let batch = node.archive().posts(query).await?;
        for post in batch.posts.iter().rev() {
            tally.entries.push(Entry::new(post, reader));
        }
        if batch.incomplete {
            // Reading on would wait for the missing messages, and any of them may be unread.
            tally.unknown_through = u64::MAX;
            return Ok(tally);
        }
        if !batch.more || batch.posts.is_empty() {
            tally.unknown_through = last_trimmed_after(floor, node).await;
            return Ok(tally);
        }
        let oldest = &batch.posts[0].line;
        query = match oldest.index {
            Some(index) if index.number() <= floor => break,
            Some(index) => Query::Before(index, BATCH),
            // The whole batch is unconfirmed, so the next one is found by a message's id.
            None => Query::Beyond(oldest.message.id, Query::Last(BATCH).into()),
        };
    }

    // There are older messages, which were not read.
    let oldest_index = tally.entries.last().and_then(|entry| entry.index);
    tally.unknown_through = match oldest_index {
        Some(index) => index.number() - 1,
        // Not even all unconfirmed messages were read, so the whole confirmed history is unknown.
        None => u64::MAX,
    };
    Ok(tally)
}

/// Returns the last index that was trimmed from the history, or 0 if nothing after `floor` was.
async fn last_trimmed_after(floor: u64, node: &Node) -> u64 {
    let oldest_wanted = Index::new(floor.saturating_add(1)).unwrap_or(Index::FIRST);
    match node.archive().complete_from(oldest_wanted).await {
        Ok(Some(first_kept)) => first_kept.number() - 1,
        _ => 0,
    }
}
