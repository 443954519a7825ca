//! Summarises a backup for the person who has made it, or is about to restore it.
//!
//! The summary answers questions such as "when was this taken?", "does it lack old messages?" and "which hooks would
//! work again?". It also lists the shared files that belong to the backup, because their bytes are not in the database.

use std::collections::BTreeMap;

use chat::Chat;
use chat::file::Attachment;
use group::body::Body;
use group::{Name, Timestamp};
use history::LogRecord;
use rusqlite::Connection;

use super::{facts, label, voters};
use crate::{archive, attachments, columns, initial_config, names, unsigned};

/// What a backup holds.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Contents {
    /// When it was taken, by the clock of the machine that took it.
    pub taken_at: Timestamp,
    /// The index after which it has every message. Its member had deleted some up to there, or never had them.
    pub omitted: u64,
    /// Its last index.
    pub confirmed: u64,
    /// The number of chat messages, including retracted and unconfirmed ones.
    pub messages: u64,
    /// The names of the voters, or their ids where no name is known.
    pub voters: Vec<String>,
    /// True if the group runs with `--voters`.
    pub has_fixed_voters: bool,
    /// True if it has a snapshot of the keys or of a program's state. Without one, the entries alone restore them.
    pub has_state: bool,
    /// The hooks that a restore brings back.
    pub hooks: Vec<Name>,
    /// The files of the messages that are not retracted. Their bytes are in a [`FileFolder`](super::FileFolder).
    pub files: Vec<Attachment>,
    /// Whether it was made together with such a folder. Versions before 0.2.0 do not say, nor does a backup to a pipe.
    pub has_folder: Option<bool>,
    /// True if damage at the member has cost it retractions, hooks or the topic.
    pub lacks_facts: bool,
    /// Whether a quorum vouched that it has everything confirmed before it was requested. Versions before 0.1.4 do not
    /// say.
    pub current: Option<bool>,
}

impl Contents {
    pub(super) fn read(backup: &Connection) -> columns::Result<Self> {
        let chat = facts::chat(backup)?;
        let names: BTreeMap<_, _> = names::read(backup)?.into_iter().collect();
        let ids = voters::latest(backup)?.ids;
        let mut voters: Vec<_> =
            ids.iter().map(|id| names.get(id).map_or_else(|| id.to_string(), Name::to_string)).collect();
        voters.sort();
        let bounds = columns::log(backup)?.bounds;
        let pool = columns::pool(backup)?;
        let pooled = pool.iter().filter(|record| Body::is_line(&record.body)).count();
        let logged = backup.query_row("SELECT count(*) FROM entries WHERE session IS NOT NULL", [], unsigned::first)?;
        Ok(Self {
            taken_at: label::taken_at(backup)?,
            omitted: archive::gaps(backup)?.last(),
            confirmed: bounds.decided,
            messages: logged + pooled as u64,
            voters,
            has_fixed_voters: initial_config::read(backup)?.is_some(),
            has_state: backup.table_exists(None, "backup_state")?,
            hooks: chat.hooks().into_iter().map(|hook| hook.name).collect(),
            files: files(backup, bounds.last, &pool, &chat)?,
            has_folder: label::has_folder(backup)?,
            lacks_facts: label::lacks_facts(backup)?,
            current: label::is_current(backup)?,
        })
    }
}

/// Returns each file that a message in the backup refers to, unless it is withdrawn. Messages outside the log count
/// too, because the backup may have the last copy of their files.
fn files(backup: &Connection, last: u64, pool: &[LogRecord], chat: &Chat) -> columns::Result<Vec<Attachment>> {
    let mut all = attachments::stranded(backup)?;
    all.extend(attachments::in_log(backup, 1..=last)?);
    all.extend(pool.iter().filter_map(|record| attachments::decode(&record.body)));
    let mut files = BTreeMap::new();
    for file in all {
        if !chat.is_withdrawn(file.id) {
            files.insert(file.id, file);
        }
    }
    Ok(files.into_values().collect())
}
