//! Copies the unconfirmed chat into a backup.
//!
//! Among laptops, weeks of chat can wait for a quorum in the *pool*, the table of unconfirmed writes. A backup of the
//! log alone would lose all that. Other unconfirmed writes stay out, because a restore must not carry out a stale vote
//! or command.
//!
//! That can leave a hole. Each run of a sender (a *session*) numbers its writes, and a pool stops at a missing number.
//! Suppose that 7 is a message, 8 a vote and 9 another message: without 8, message 9 would wait for ever. So 8 and 9
//! are also saved in the table `displaced`, 8 without its content. The restored member offers them to the leader as it
//! would after a merge, and the log skips 8.

use bytes::Bytes;
use group::body::Body;
use group::extension;
use history::Say;
use rusqlite::{Connection, params};

use crate::columns;
use crate::messages;

/// Copies the chat that the entries in `target` lack. A pool on disk may still have messages that are confirmed.
pub(super) fn copy(source: &Connection, target: &Connection) -> columns::Result<()> {
    let mut pool = Vec::new();
    for say in columns::pool(source)? {
        if !messages::is_in_log(target, say.id)? {
            pool.push(say);
        }
    }
    pool.sort_by_key(|say| say.id);
    let is_chat = |say: &Say| extension::is_chat(&say.body);
    for session in pool.chunk_by(|one, next| one.id.session == next.id.session) {
        let Some(last) = session.iter().rposition(is_chat) else { continue };
        for say in session.iter().filter(|say| is_chat(say)) {
            columns::write_pool_line(target, say)?;
        }
        // These are the writes from the first hole up to the session's last message.
        for say in session[..=last].iter().skip_while(|say| is_chat(say)) {
            displace(target, say.clone())?;
        }
    }
    Ok(())
}

/// Adds a write to `displaced`: chat whole, and any other without its content. The text of a message also goes into
/// `former`, where searches find it.
fn displace(target: &Connection, mut say: Say) -> rusqlite::Result<()> {
    let session = say.id.session.uuid().into_bytes();
    let number = say.id.number.cast_signed();
    let kind = match Body::read(&say) {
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
        _ if extension::is_chat(&say.body) => "annotation",
        _ => {
            say.body = Bytes::new();
            "unknown"
        }
    };
    let (line, sum) = columns::encode_line(&say)?;
    let row = params![say.lamport.cast_signed(), session, number, kind, line, sum];
    target.execute("INSERT OR IGNORE INTO displaced VALUES (?, ?, ?, ?, ?, ?)", row).map(drop)
}
