//! Finds the messages that were sent in a period, without reading the others.
//!
//! An export of last Tuesday should not read the whole year. But authors' clocks may differ, and a merge puts old
//! messages behind new ones, so times are not in the order of the log, and a binary search would not do. The SQL index
//! `times` has them in order, and a lookup passes over the part of it that the period covers.

use std::ops::Range;

use group::Timestamp;
use history::{Index, MessageId};
use rusqlite::{Connection, OptionalExtension as _};

use super::unsigned::{self, Unsigned};
use super::{columns, displaced};

const IS_NEXT_WITHIN: &str =
    "SELECT sent_at >= ? AND sent_at < ? FROM entries WHERE idx >= ? AND session IS NOT NULL ORDER BY idx LIMIT 1";

const NEXT_WITHIN: &str =
    "SELECT idx FROM entries INDEXED BY times WHERE sent_at >= ? AND sent_at < ? AND idx >= ? ORDER BY idx LIMIT 1";

const PASSED: &str =
    "SELECT session, number FROM entries INDEXED BY times WHERE sent_at >= ? AND sent_at < ? AND idx < ?";

/// How far a reader of a period may skip ahead.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Skip {
    /// No message of the period stands between the reader and this index.
    pub to: Index,
    /// The messages of the period that the reader has passed, whose corrections it must not skip. They are listed only
    /// if there is a message to skip.
    pub passed: Vec<MessageId>,
}

/// Finds the first message of a period from `from` on, but skips no undecided entry.
pub(super) fn skip_to(connection: &mut Connection, period: &Range<Timestamp>, from: Index) -> columns::Result<Skip> {
    let connection = connection.transaction()?;
    let undecided = columns::log(&connection)?.bounds.decided + 1;
    let bounds = [period.start.as_millis(), period.end.as_millis(), from.number()];
    let bounds = bounds.map(|number| Unsigned(number.min(i64::MAX as u64)));
    // Within a long export the next message is usually wanted, and the search would look at the whole period.
    let is_next_within = connection.prepare_cached(IS_NEXT_WITHIN)?.query_row(bounds, |row| row.get(0)).optional()?;
    if is_next_within == Some(true) {
        return Ok(Skip { to: from, passed: Vec::new() });
    }

    let next = connection.prepare_cached(NEXT_WITHIN)?.query_row(bounds, unsigned::first).optional()?;
    let to = Index::new(next.unwrap_or(undecided).min(undecided)).map_or(from, |to| to.max(from));
    let mut passed = Vec::new();
    if Index::FIRST < from && from < to {
        let mut statement = connection.prepare_cached(PASSED)?;
        let mut rows = statement.query(bounds)?;
        while let Some(row) = rows.next()? {
            passed.push(MessageId {
                session: displaced::session(row.get(0)?),
                number: row.get::<_, i64>(1)?.cast_unsigned(),
            });
        }
    }
    Ok(Skip { to, passed })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema;

    #[test]
    fn no_query_looks_beyond_the_period() {
        let connection = Connection::open_in_memory().unwrap();
        connection.execute_batch(&(schema::STEPS.concat() + schema::ADDITIONS)).unwrap();
        for sql in [NEXT_WITHIN, PASSED] {
            let mut explain = connection.prepare(&format!("EXPLAIN QUERY PLAN {sql}")).unwrap();
            let step: String = explain.raw_query().next().unwrap().unwrap().get(3).unwrap();
            assert!(step.ends_with("INDEX times (sent_at>? AND sent_at<?)"), "{step}");
        }
    }
}
