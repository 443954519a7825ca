//! Finds out which shared files the stored messages refer to.
//!
//! When Ana posts `plan.pdf`, the bytes go into a folder, and the database only gets an annotation entry beside her
//! message that describes the file. A backup needs those descriptions to know which files to save, and `--keep` to know
//! which files no remaining message needs.

use std::ops::RangeInclusive;

use chat::Annotation;
use chat::file::Attachment;
use group::layer;
use history::Entry;
use rusqlite::Connection;

use super::columns::{self, ENTRY};
use super::unsigned::Unsigned;

/// Returns the file that the body of an entry describes, if it is such an annotation.
pub(super) fn decode(body: &[u8]) -> Option<Attachment> {
    let (tag, content) = layer::annotation(body)?;
    Annotation::decode(tag, content)?.file
}

/// Returns the files that the entries in a range of indexes describe. An annotation is a `line` without a `session`.
pub(super) fn in_log(connection: &Connection, part: RangeInclusive<u64>) -> columns::Result<Vec<Attachment>> {
    let sql = format!("SELECT {ENTRY} FROM entries WHERE session IS NULL AND kind = 'line' AND idx BETWEEN ? AND ?");
    let mut statement = connection.prepare_cached(&sql)?;
    let mut rows = statement.query([*part.start(), *part.end()].map(Unsigned))?;
    let mut files = Vec::new();
    while let Some(row) = rows.next()? {
        if let Ok(Entry::Record(record)) = columns::entry(row)?.decode().as_deref() {
            files.extend(decode(&record.body));
        }
    }
    Ok(files)
}

/// Returns the files of messages that are on this disk but no longer in its history, as can happen after a merge. A
/// backup holds such messages, and would otherwise leave out what may be the last copy of their files.
pub(super) fn stranded(connection: &Connection) -> columns::Result<Vec<Attachment>> {
    let mut files = Vec::new();
    // The backups of earlier versions lack some of these tables.
    if connection.table_exists(None, "displaced")? {
        let mut statement =
            connection.prepare("SELECT session, number, line, checksum FROM displaced WHERE kind = 'annotation'")?;
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            files.extend(decode(&columns::line(row)?.body));
        }
    }
    if connection.table_exists(None, "replaced_files")? {
        let mut statement = connection.prepare("SELECT annotation FROM replaced_files")?;
        for body in statement.query_map([], |row| row.get::<_, Vec<u8>>(0))? {
            files.extend(decode(&body?));
        }
    }
    Ok(files)
}
