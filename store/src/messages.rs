//! Single messages and their annotations, looked up by id.

use std::collections::BTreeMap;

use chat::Annotation;
use group::{Line, extension};
use history::{Entry, MessageId};
use rusqlite::{Connection, OptionalExtension as _, params};

use super::columns::{self, ENTRY};
use super::stranded;

/// The condition that the index `annotations` serves.
pub(super) const IS_ANNOTATION: &str = "session IS NULL AND kind = 'line' AND substr(entry, 5, 24) = ?";

pub(super) fn find(connection: &Connection, id: MessageId) -> columns::Result<Option<Line>> {
    let key = params![id.session.uuid().into_bytes(), id.number.cast_signed()];
    let sql = format!("SELECT {ENTRY} FROM entries WHERE session = ? AND number = ? ORDER BY idx DESC LIMIT 1");
    if let Some(row) = connection.prepare_cached(&sql)?.query(key)?.next()? {
        let row = columns::entry(row)?;
        return Ok(row.line.map(|message| Line { index: Some(row.index), message }));
    }
    let sql = format!("SELECT {} FROM former WHERE session = ? AND number = ?", stranded::COLUMNS);
    Ok(connection.query_row(&sql, key, stranded::line).optional()?)
}

pub(super) fn annotations(
    connection: &Connection,
    messages: Vec<MessageId>,
) -> columns::Result<BTreeMap<MessageId, Annotation>> {
    let mut statement = connection.prepare_cached(&format!("SELECT {ENTRY} FROM entries WHERE {IS_ANNOTATION}"))?;
    let mut found = BTreeMap::new();
    for message in messages.into_iter().filter(|message| message.number > 0) {
        let key = [&message.session.uuid().as_bytes()[..], &(message.number - 1).to_be_bytes()].concat();
        if let Some(row) = statement.query([key])?.next()?
            && let Ok(Entry::Line(say)) = columns::entry(row)?.decode().as_deref()
            && let Some((tag, content)) = extension::annotation(&say.body)
        {
            found.extend(Annotation::decode(tag, content).map(|annotation| (message, annotation)));
        }
    }
    Ok(found)
}
