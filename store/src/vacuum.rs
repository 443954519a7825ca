//! Rewrites a database once if its free pages may have text that was deleted long ago.
//!
//! A long message passes through the table `pool` before the log has it. Earlier releases did not overwrite the pages
//! that this frees, so erasing the message would leave that copy behind. Only `VACUUM` reaches all such copies. It
//! would stop the chat for seconds, so it runs while the store opens.
//!
//! The table `overwritten` names the last run that has overwritten every page that it freed. An earlier release counts
//! its runs without changing that table, which shows if one has used the database in between.

use overlay::Incarnation;
use rusqlite::{Connection, Result};
use tracing::{info, warn};

use super::schema;

/// Returns true if a run has left nothing in the free pages.
pub(super) fn was_clean(connection: &Connection, run: Incarnation) -> Result<bool> {
    connection.prepare("SELECT 1 FROM overwritten WHERE run = ?")?.exists([run.0.cast_signed()])
}

/// Notes that the free pages are clean at the start of a run.
pub(super) fn note_clean(connection: &Connection, run: Incarnation) -> Result<()> {
    connection.execute("INSERT OR REPLACE INTO overwritten VALUES (1, ?)", [run.0.cast_signed()]).map(drop)
}

/// Notes that pages are freed without being overwritten.
pub(super) fn note_unclean(connection: &Connection) -> Result<()> {
    // Without the row, the next start rewrites the database.
    connection.execute("DELETE FROM overwritten", []).map(drop)
}

/// Rewrites the database. If that fails, as on a full disk, the member runs without it and tries again at its next
/// start.
pub(super) fn clean(connection: &Connection, run: Incarnation) {
    info!("rewriting history.db once, so that its free pages keep no deleted text");
    let cleaned = connection.execute_batch("VACUUM").and_then(|()| note_clean(connection, run));
    // The write-ahead log is as large as the database now, whatever the outcome.
    let emptied = schema::empty_write_ahead_log(connection);
    if let Err(error) = cleaned.and(emptied) {
        warn!(%error, "history.db cannot be rewritten, so its free pages may keep erased text: make room, and restart");
    }
}
