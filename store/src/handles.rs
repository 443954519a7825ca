//! Finds the stored messages that have a handle, a short name such as `%kqxvtr`.
//!
//! A handle is a hash of a message's id, and no column has it, so a lookup must hash every stored id. Reading an id from
//! SQLite costs about a hundred times as much as hashing it. But ids are predictable: each run of a member is a
//! *session*, which numbers its messages in a row. So a lookup reads one id, say number 7 of a session, hashes the
//! *stretch* of numbers from 7 to 1,030, and then reads the first stored id beyond that.

use chat::MessageHandle;
use history::{MessageId, Session};
use rusqlite::{Connection, OptionalExtension as _, params};
use uuid::Uuid;

use super::columns;

/// The numbers that are hashed for each id that is read. That takes about as long as the read, so more would gain
/// little, and would waste more on a session with few messages.
const STRETCH: i64 = 1024;

/// The history, and the messages that a merge has displaced. Each has an SQL index of its sessions and numbers.
const TABLES: [&str; 2] = ["entries", "former"];

/// Returns the ids of the stored messages with a handle.
pub(super) fn find(connection: &Connection, handle: MessageHandle) -> columns::Result<Vec<MessageId>> {
    let mut found = Vec::new();
    for table in TABLES {
        found.extend(find_in(connection, table, handle)?);
    }
    Ok(found)
}

fn find_in(connection: &Connection, table: &str, handle: MessageHandle) -> columns::Result<Vec<MessageId>> {
    let mut next = connection.prepare_cached(&next_id_sql(table))?;
    let mut stored = connection.prepare_cached(&format!("SELECT 1 FROM {table} WHERE session = ? AND number = ?"))?;
    let read_id = |row: &rusqlite::Row<'_>| Ok((row.get::<_, [u8; 16]>(0)?, row.get::<_, i64>(1)?));
    let mut found = Vec::new();
    // An empty blob sorts before every session.
    let mut start = next.query_row(params![b"", 0], read_id).optional()?;
    while let Some((bytes, first)) = start {
        let session = Session::new(Uuid::from_bytes(bytes));
        let last = first.saturating_add(STRETCH - 1);
        for number in first..=last {
            let id = MessageId { session, number: number.cast_unsigned() };
            // A number may be unused, or belong to an entry that is no message.
            if MessageHandle::of(id) == handle && stored.exists(params![bytes, number])? {
                found.push(id);
            }
        }
        start = next.query_row(params![bytes, last], read_id).optional()?;
    }
    Ok(found)
}

/// Returns the query for the first stored id after a given one.
fn next_id_sql(table: &str) -> String {
    format!(
        "SELECT session, number FROM {table} WHERE session IS NOT NULL AND (session, number) > (?, ?) \
         ORDER BY session, number LIMIT 1"
    )
}

#[cfg(test)]
mod tests {
    use rusqlite::StatementStatus;

    use super::*;
    use crate::schema;

    #[test]
    fn every_stored_id_is_found_and_no_number_between_them() {
        let numbers = [0, 1, 1023, 1024, 1025, 5000, i64::MAX.cast_unsigned(), 1 << 63, u64::MAX];
        for table in TABLES {
            let ids: Vec<_> = [0, 7, u128::MAX].iter().flat_map(|of| numbers.map(|number| id(*of, number))).collect();
            let connection = store(table, &ids);
            for id in ids {
                assert_eq!(find(&connection, MessageHandle::of(id)).unwrap(), [id], "{table}");
            }
            assert_eq!(find(&connection, MessageHandle::of(id(7, 2))).unwrap(), [], "{table}");
        }
    }

    #[test]
    fn a_lookup_reads_few_of_the_stored_ids() {
        const MESSAGES: u64 = 5000;
        let ids: Vec<_> = (0..MESSAGES).map(|number| id(7, number)).collect();
        for table in TABLES {
            let connection = store(table, &ids);
            assert_eq!(find(&connection, MessageHandle::of(ids[4000])).unwrap(), [ids[4000]]);
            let steps = connection.prepare_cached(&next_id_sql(table)).unwrap().get_status(StatementStatus::VmStep);
            assert!((1..MESSAGES as i32 / 10).contains(&steps), "{steps} steps in {table}");
        }
    }

    fn id(session: u128, number: u64) -> MessageId {
        MessageId { session: Session::new(Uuid::from_u128(session)), number }
    }

    fn store(table: &str, ids: &[MessageId]) -> Connection {
        let connection = Connection::open_in_memory().unwrap();
        connection.execute_batch(&(schema::STEPS.concat() + schema::ADDITIONS)).unwrap();
        let insert = match table {
            "entries" => "INSERT INTO entries (session, number, kind, entry, checksum) VALUES (?, ?, 'line', x'', 0)",
            _ => {
                "INSERT INTO former (session, number, idx, sent_at, from_id, from_name, text) \
                 VALUES (?, ?, 1, 0, x'', '', '')"
            }
        };
        for id in ids {
            let key = params![id.session.uuid().into_bytes(), id.number.cast_signed()];
            connection.prepare_cached(insert).unwrap().execute(key).unwrap();
        }
        connection
    }
}
