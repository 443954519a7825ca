//! Copies the unconfirmed chat into a backup.
//!
//! Among laptops, weeks of chat can wait for a quorum in the pool of unconfirmed writes. A backup of the log alone
//! would lose all that. Other unconfirmed writes stay out, because a restore must not carry out a stale vote or
//! command.
//!
//! That can leave a hole. Each session of a sender numbers its writes, and a pool stops at a missing number. Suppose
//! that 7 is a message, 8 a vote and 9 another message: without 8, message 9 would wait for ever. So 8 and 9 are also
//! saved in the table `displaced`, 8 without its content. The restored member offers them to the leader as it would
//! after a merge, and the log skips 8.

use bytes::Bytes;
use group::body::Body;
use group::layer;
use history::LogRecord;
use rusqlite::{Connection, params};

use crate::columns;
use crate::messages;

/// Copies the chat that the entries in `target` lack. A pool on disk may still have messages that are confirmed.
pub(super) fn copy(source: &Connection, target: &Connection) -> columns::Result<()> {
    let mut pool = Vec::new();
    for record in columns::pool(source)? {
        if !messages::is_in_log(target, record.id)? {
            pool.push(record);
        }
    }
    pool.sort_by_key(|record| record.id);
    let is_chat = |record: &LogRecord| layer::is_chat(&record.body);
    for session in pool.chunk_by(|one, next| one.id.session == next.id.session) {
        let Some(last) = session.iter().rposition(is_chat) else { continue };
        for record in session.iter().filter(|record| is_chat(record)) {
            columns::write_pool_line(target, record)?;
        }
        // These are the writes from the first hole up to the session's last message.
        for record in session[..=last].iter().skip_while(|record| is_chat(record)) {
            displace(target, record.clone())?;
        }
    }
    Ok(())
}

/// Adds a write to `displaced`: chat whole, and any other without its content. The text of a message also goes into
/// `former`, where searches find it.
fn displace(target: &Connection, mut record: LogRecord) -> rusqlite::Result<()> {
    let session = record.id.session.uuid().into_bytes();
    let number = record.id.number.cast_signed();
    let kind = match Body::read(&record) {
        Some((author, Body::Line(line))) => {
            let sent_at = line.sent_at.as_millis().cast_signed();
            // It has never had an index.
            target.execute(
                "INSERT OR IGNORE INTO former (session, number, idx, sent_at, from_id, from_name, text)
                 VALUES (?, ?, 0, ?, ?, ?, ?)",
                params![session, number, sent_at, author.uuid().into_bytes(), line.name.as_str(), line.text],
            )?;
            "line"
        }
        _ if layer::is_chat(&record.body) => "annotation",
        _ => {
            record.body = Bytes::new();
            "unknown"
        }
    };
    let (line, sum) = columns::encode_line(&record)?;
    let row = params![record.lamport.cast_signed(), session, number, kind, line, sum];
    target.execute("INSERT OR IGNORE INTO displaced VALUES (?, ?, ?, ?, ?, ?)", row).map(drop)
}
