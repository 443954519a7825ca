//! Carries the chat's facts into a backup, and out of it.
//!
//! Members gossip some changes outside the log, as facts such as a retraction or a revoked hook. If a backup had only
//! the log, a restore would show a retracted message again. So the facts are copied too. They are checked first,
//! because a restored member would spread a damaged one to its whole group.

use std::fs;
use std::path::Path;
use std::time::{Instant, SystemTime};

use chat::Chat;
use group::{Record, Timestamp};
use overlay::PeerId;
use rusqlite::Connection;

use super::label;
use crate::columns::{self, Unread};
use crate::{records, salvage};

/// Copies the facts, and returns false if some are lost.
///
/// Damaged facts fail the backup, since another member has sound ones. A sole voter may have nobody else, so its
/// history is saved without them.
pub(super) fn copy(directory: &Path, source: &Connection, target: &Connection) -> columns::Result<bool> {
    if !source.table_exists(None, "chat")? {
        return Ok(true);
    }
    match records::check(source) {
        Err(Unread::Damaged(_)) if salvage::is_sole_voter(source)? => return Ok(false),
        checked => checked?,
    }
    let mut facts = records::read(source)?;
    // Retractions must outlive a restore. Guests' tokens and private messages do not belong in a backup.
    facts.retain(|record| [Record::MESSAGE, Record::EXTENDED_FACT].contains(&&*record.kind));
    records::write(target, &facts)?;
    Ok(!has_set_facts_aside(directory))
}

/// Adds the facts that tell the group of its restore. Members need them to recognise the accounts, hooks and alerts
/// that date from before it.
pub(super) fn mark_as_restored(backup: &Connection) -> columns::Result<()> {
    let chat = chat(backup)?;
    // The label has whole seconds, and its writer's clock may have been ahead. No new alert must look older than it.
    let rounded_up = Timestamp::from_millis(label::taken_at(backup)?.as_millis().saturating_add(1000));
    let now = Timestamp::from(SystemTime::now());
    let mut marks = chat.records_of_restore();
    marks.push(Chat::record_of_restore_time(now));
    marks.extend(chat.record_of_restore_point(rounded_up.min(now)));
    records::write(backup, &marks)?;
    Ok(())
}

/// Returns the chat that a member would have after starting on a backup.
pub(super) fn chat(backup: &Connection) -> rusqlite::Result<Chat> {
    Ok(Chat::new(PeerId::new(uuid::Uuid::nil()), records::read(backup)?, Instant::now()))
}

/// Returns true if the member has given up damaged facts at an earlier start, which leaves a folder behind.
fn has_set_facts_aside(directory: &Path) -> bool {
    let mut entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.any(|entry| entry.file_name().to_string_lossy().starts_with("damaged-facts-"))
}
