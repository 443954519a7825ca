//! Works out how much of a stored log is confirmed, from the disk alone.
//!
//! A member writes its count of decided entries lazily. Suppose that a sole voter has acknowledged entry 100, and is
//! killed while the stored count is 97. A backup that trusted the count would lose three confirmed entries. But a sole
//! voter is its own quorum, so all that it has stored is confirmed. To recognise that case, this module reads who the
//! voters are.

use history::Entry;
use overlay::PeerId;
use rusqlite::Connection;

use crate::columns::{self, ENTRY};
use crate::log_bounds::LogBounds;
use crate::unsigned::Unsigned;

/// The voters at the end of a log.
#[derive(Default)]
pub(super) struct Voters {
    pub(super) ids: Vec<PeerId>,
    /// The index of the entry that names them.
    since: u64,
}

/// Returns the voters of the last entry that names any, or else those of the latest snapshot.
pub(super) fn latest(connection: &Connection) -> columns::Result<Voters> {
    let snapshot = columns::snapshots(connection, columns::log(connection)?.history_id)?.pop();
    let folded = snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
    let sql = format!("SELECT {ENTRY} FROM entries WHERE idx > ? AND kind = 'voters' ORDER BY idx DESC LIMIT 1");
    if let Some(row) = connection.prepare(&sql)?.query([Unsigned(folded)])?.next()? {
        let row = columns::entry(row)?;
        if let Ok(Entry::Config(config)) = row.decode().as_deref() {
            return Ok(Voters { ids: config.voters.clone(), since: row.index.number() });
        }
    }
    match snapshot {
        Some(snapshot) => Ok(Voters { ids: snapshot.config.voters, since: snapshot.config_index }),
        None => Ok(Voters::default()),
    }
}

/// Returns the last index that is known to be confirmed: the end of the log at a sole voter, and otherwise the stored
/// count of decided entries.
pub(super) fn confirmed(connection: &Connection) -> columns::Result<u64> {
    let LogBounds { decided, last, fork, .. } = columns::log(connection)?.bounds;
    if decided >= last || fork.is_some() {
        return Ok(decided);
    }
    let voters = latest(connection)?;
    // A change of voters needs the consent of the earlier ones, unless it is the first entry.
    let is_in_force = voters.since <= decided.max(1);
    if !is_in_force {
        return Ok(decided);
    }
    let (own_id, _) = columns::identity(connection)?;
    Ok(if voters.ids == [own_id] { last } else { decided })
}
