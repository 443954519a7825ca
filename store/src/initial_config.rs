//! Stores the initial configuration of a group, and keeps earlier releases away from data that they would misread.
//!
//! A group with fixed voters is identified by its initial configuration, which lists its founders. Any group can also
//! raise the level of the rules by which it reads its log. Suppose that a group rises to level 4, and somebody then
//! starts an older release on one of its directories. That release would replay the log by the wrong rules.
//!
//! Every release refuses a database whose schema version it does not know. So storing an initial configuration or a
//! level raises that version, even where no table changes.

use group::service::{InitialConfig, Level};
use rusqlite::{Connection, params};

use super::columns::{self, Sum, Unread};
use super::schema::{self, CONFIGURED, LEVEL_2, LEVEL_3, LEVEL_4, LEVEL_4_WITHOUT_FIXED_VOTERS};

/// Stores the initial configuration. The first one also creates its table, and raises the schema version.
pub(super) fn write(connection: &Connection, initial_config: &InitialConfig) -> rusqlite::Result<()> {
    if !schema::has_initial_config(connection)? {
        connection.execute_batch(CONFIGURED.1)?;
        connection.pragma_update(None, "user_version", CONFIGURED.0)?;
    }
    let bytes = overlay::encode(initial_config).expect("a few ids fit a message");
    let sum = Sum::new().bytes(&bytes).finish();
    connection.execute("INSERT OR REPLACE INTO charter VALUES (1, ?, ?)", params![bytes, sum]).map(drop)
}

/// Returns the initial configuration, or `None` in a group without fixed voters. The schema version and the table must
/// agree, or a store that has lost one of them would pass for one that never had an initial configuration.
pub(super) fn read(connection: &Connection) -> columns::Result<Option<InitialConfig>> {
    if !schema::has_initial_config(connection)? {
        if connection.table_exists(None, "charter")? {
            return Err(Unread::Damaged("its version does not match its tables".into()));
        }
        return Ok(None);
    }
    let mut statement = connection.prepare("SELECT bytes, checksum FROM charter")?;
    let row = statement.query_map([], |row| Ok((row.get::<_, Vec<u8>>(0)?, row.get(1)?)))?.next().transpose()?;
    let (bytes, sum) = row.ok_or_else(|| Unread::Damaged("its charter is lost".into()))?;
    Sum::new().bytes(&bytes).check(sum, || "the charter".into())?;
    overlay::decode(&bytes).map(Some).map_err(|_| Unread::Damaged("its charter is not valid".into()))
}

/// Makes earlier releases refuse the store, in the transaction that writes what they would misread.
pub(super) fn raise_level(connection: &Connection, level: Level) -> rusqlite::Result<()> {
    let version = match level {
        Level::ONE => return Ok(()),
        _ if !schema::has_initial_config(connection)? => {
            // A group without fixed voters has no level in between.
            if level < Level::FOUR {
                return Ok(());
            }
            LEVEL_4_WITHOUT_FIXED_VOTERS
        }
        Level::TWO => LEVEL_2,
        Level::THREE => LEVEL_3,
        _ => LEVEL_4,
    };
    // The version never falls, even if the entry that raised it is cut from the log.
    if schema::version(connection)? < version {
        connection.pragma_update(None, "user_version", version)?;
    }
    Ok(())
}

/// Returns the highest level that the store has held, which its schema version shows.
pub(super) fn level(connection: &Connection) -> rusqlite::Result<Level> {
    Ok(match schema::version(connection)? {
        ..LEVEL_2 => Level::ONE,
        LEVEL_2 => Level::TWO,
        LEVEL_3 => Level::THREE,
        LEVEL_4.. => Level::FOUR,
    })
}
