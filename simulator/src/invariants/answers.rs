//! **True answers:** a page of the history has every confirmed message of the range that it speaks for, or is marked as
//! incomplete.
//!
//! Only a member that catches up can break this, because it shows the latest messages before it has the earlier ones.

use std::collections::BTreeSet;

use group::{HistoryQuery, Line, Page};

use super::Verdict;

/// Checks a page that is not marked as incomplete. `matching` are the confirmed messages that the query asks for, as a
/// member knows them that lacks none.
///
/// # Errors
///
/// The page skips one of them.
pub fn check_page(query: &HistoryQuery, page: &Page, matching: &[Line]) -> Verdict {
    let shown: BTreeSet<_> = page.lines.iter().filter_map(|line| line.index).collect();
    let has_unconfirmed = page.lines.iter().any(|line| line.index.is_none());
    for index in matching.iter().filter_map(|line| line.index) {
        // A reader who pages on finds only what lies beyond the page.
        let is_spoken_for = match query {
            HistoryQuery::From(from, _) => {
                *from <= index && (!page.more || has_unconfirmed || shown.last().is_some_and(|last| index < *last))
            }
            HistoryQuery::Last(_) | HistoryQuery::Search(..) => {
                !page.more || shown.first().is_some_and(|first| *first < index)
            }
        };
        if is_spoken_for && !shown.contains(&index) {
            return Err(format!("true answers: {query:?} skips #{index} without saying so"));
        }
    }
    Ok(())
}
