//! What a read does while this member catches up, and its history has a [`Hole`](group::Hole).
//!
//! Somebody who looks at the latest messages wants them at once, and is told that they are incomplete. But a program that
//! goes through the history by index would skip the missing messages for good, and one that was written for 0.1.5 does not
//! look at `incomplete`. So such a read waits for them, and fails if they take too long.

use std::time::Duration;

use group::HistoryError;
use member::Member;
use transport::runtime;

use super::Node;

/// The longest that a read waits for missing messages. Together with the wait for the retractions, it must stay below the
/// time after which the shell gives up.
const FILL_TIMEOUT: Duration = Duration::from_secs(2);

/// Waits until the hole is filled, or nobody in reach can fill it. Returns false if it is still being filled after
/// [`FILL_TIMEOUT`].
pub(super) async fn await_filling(node: &Node) -> Result<bool, HistoryError> {
    let is_over = |member: &Member| !member.group().is_filling_hole();
    let over = node.ask(move |cx, reply| cx.outputs.replies.await_state(is_over, reply));
    match runtime::timeout(FILL_TIMEOUT, over).await {
        Some(Ok(())) => Ok(true),
        Some(Err(ended)) => Err(ended.into()),
        None => Ok(false),
    }
}

/// Returns the error for a read whose messages have not come in time.
pub(super) fn still_catching_up() -> HistoryError {
    HistoryError::Short("this member is still catching up with the others: try again".into())
}
