//! The earlier messages that a restarted pager examines.
//!
//! A member begins by showing the last 100 messages. Reactions are messages too, so a few minutes of them could hide a call.

use std::time::Duration;

use folkmoot::{HistoryError, Index, Node, Post, Query, runtime};

use super::record::is_recent;

/// The number of earlier messages that a pager examines, not counting reactions.
const EXAMINED: usize = 100;

/// The time between two looks at a history that catches up.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

/// Returns the last messages other than reactions, the oldest first, or none if no reaction stands among them.
pub(super) async fn behind_reactions(node: &Node) -> Result<Vec<Post>, HistoryError> {
    catch_up(node).await;
    let mut found = Vec::new();
    let mut has_reactions = false;
    let mut next = Some(Query::Last(EXAMINED));
    while let Some(query) = next.take().filter(|_| found.len() < EXAMINED) {
        let page = node.archive().posts(query).await?;
        let oldest = page.posts.first().filter(|post| page.more && is_recent(post.line.message.sent_at.as_millis()));
        // The start has shown all unconfirmed messages, so the confirmed ones come next.
        let before = oldest.and_then(|post| post.line.index.or(Index::new(u64::MAX)));
        next = before.map(|index| Query::Before(index, EXAMINED));
        for post in page.posts.into_iter().rev() {
            match post.parts().reaction {
                Some(_) => has_reactions = true,
                None => found.push(post),
            }
        }
    }
    found.truncate(if has_reactions { EXAMINED } else { 0 });
    found.reverse();
    Ok(found)
}

pub(super) async fn catch_up(node: &Node) {
    while node.archive().is_catching_up().await {
        runtime::sleep(LOOK_INTERVAL).await;
    }
}
