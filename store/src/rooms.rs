//! Reads the messages of one room, at a cost that does not grow with the other rooms' messages.
//!
//! All rooms share one log, and a message's room is a *label* at the start of its text, as in `[#ops] disk full`. To
//! show the last 50 messages of a quiet room, a scan might have to pass a million others.
//!
//! So the SQL index `labels` groups messages by their labels as written. It cannot know which rooms exist, and SQLite
//! folds the case of ASCII only, so several labels may belong to one room. A read therefore steps through the distinct
//! labels, asks the caller's filter about each, and merges the messages of those that it picks.

use std::collections::BTreeSet;
use std::ops::Range;

use group::{Page, TextFilter};
use rusqlite::{Connection, OptionalExtension as _, params};

use super::columns::{self, ENTRY};
use super::reader::{Answer, MAX_ROWS};

/// The label of a message with the character after it, or an empty text if it has none. SQLite uses the index only for
/// the very expression with which it was created.
const LABEL: &str =
    "CASE WHEN text GLOB '[[]#[^0-9]*' THEN substr(text, 1, instr(substr(text, 1, 35), ']') + 1) ELSE '' END";

const INDEXED: &str = "entries INDEXED BY labels WHERE session IS NOT NULL";

/// The end of a range that a page is taken from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum End {
    /// The oldest messages.
    First,
    /// The newest.
    Last,
}

/// Returns up to `limit` messages that the filter picks, from one end of a range of indexes, the oldest first.
pub(super) fn page(
    connection: &mut Connection,
    filter: &TextFilter,
    range: Range<u64>,
    end: End,
    limit: usize,
) -> columns::Result<Page> {
    let connection = connection.transaction()?;
    // One more than the page takes shows whether there are more.
    let mut indexes = Vec::from_iter(nearest(&connection, filter, range, end, limit.min(MAX_ROWS) + 1)?);
    if end == End::Last {
        indexes.reverse();
    }
    let mut entry = connection.prepare_cached(&format!("SELECT {ENTRY} FROM entries WHERE idx = ?"))?;
    let mut answer = Answer { limit, ..Answer::default() };
    for index in indexes {
        let row = entry.query_row([index], |row| Ok(columns::entry(row)))??;
        let is_added = answer.try_add(row);
        if !is_added {
            break;
        }
    }
    if end == End::Last {
        answer.page.lines.reverse();
    }
    Ok(answer.page)
}

/// Returns the indexes of so many picked messages at one end of a range.
fn nearest(
    connection: &Connection,
    filter: &TextFilter,
    range: Range<u64>,
    end: End,
    most: usize,
) -> rusqlite::Result<BTreeSet<i64>> {
    let [low, high] = [range.start, range.end].map(|index| i64::try_from(index).unwrap_or(i64::MAX));
    let mut with_label = connection.prepare_cached(&with_label_sql(end))?;
    let mut found = BTreeSet::new();
    // The empty label sorts first, and stands for the messages without one.
    let mut next = Some(String::new());
    while let Some(label) = next {
        if filter.accepts(&label) {
            for index in with_label.query_map(params![label, low, high], |row| row.get(0))?.take(most) {
                found.insert(index?);
            }
            // Each label adds its own nearest messages, so those farthest from the wanted end are dropped.
            while found.len() > most {
                match end {
                    End::First => found.pop_last(),
                    End::Last => found.pop_first(),
                };
            }
        }
        next = label_after(connection, &label)?;
    }
    Ok(found)
}

/// Returns the next of the history's distinct labels, each with the character after it.
pub(super) fn label_after(connection: &Connection, label: &str) -> rusqlite::Result<Option<String>> {
    connection.prepare_cached(&next_label_sql())?.query_row([label], |row| row.get(0)).optional()
}

fn next_label_sql() -> String {
    format!("SELECT {LABEL} FROM {INDEXED} AND {LABEL} > ? ORDER BY 1 LIMIT 1")
}

fn with_label_sql(end: End) -> String {
    let order = if end == End::First { "ASC" } else { "DESC" };
    format!("SELECT idx FROM {INDEXED} AND {LABEL} = ? AND idx >= ? AND idx < ? ORDER BY idx {order}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema;

    #[test]
    fn no_query_scans_or_sorts() {
        let connection = Connection::open_in_memory().unwrap();
        connection.execute_batch(&(schema::STEPS.concat() + schema::ADDITIONS)).unwrap();
        for sql in [next_label_sql(), with_label_sql(End::First), with_label_sql(End::Last)] {
            let mut explain = connection.prepare(&format!("EXPLAIN QUERY PLAN {sql}")).unwrap();
            let plan: Vec<String> = explain.raw_query().mapped(|row| row.get(3)).map(Result::unwrap).collect();
            let [step] = plan.as_slice() else { panic!("{plan:?}") };
            assert!(step.starts_with("SEARCH"), "{step}");
            assert_eq!(step.matches('?').count(), sql.matches('?').count(), "{step}");
        }
    }
}
