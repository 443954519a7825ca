//! The charter of a group with fixed voters, and the level of any. Storing either raises the version of the tables.

use group::service::{Charter, Level};
use rusqlite::{Connection, params};

use super::columns::{self, Sum, Unread};
use super::schema::{self, CHARTERED, LEVEL_2, LEVEL_3, LEVEL_4, UNCHARTERED_LEVEL_4};

pub(super) fn write(connection: &Connection, charter: &Charter) -> rusqlite::Result<()> {
    if !schema::is_chartered(connection)? {
        connection.execute_batch(CHARTERED.1)?;
        connection.pragma_update(None, "user_version", CHARTERED.0)?;
    }
    let bytes = overlay::encode(charter).expect("a few ids fit a message");
    let sum = Sum::new().bytes(&bytes).finish();
    connection.execute("INSERT OR REPLACE INTO charter VALUES (1, ?, ?)", params![bytes, sum]).map(drop)
}

pub(super) fn read(connection: &Connection) -> columns::Result<Option<Charter>> {
    if !schema::is_chartered(connection)? {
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
        _ if !schema::is_chartered(connection)? => {
            // A group without fixed voters has no level in between.
            if level < Level::FOUR {
                return Ok(());
            }
            UNCHARTERED_LEVEL_4
        }
        Level::TWO => LEVEL_2,
        Level::THREE => LEVEL_3,
        _ => LEVEL_4,
    };
    if schema::version(connection)? < version {
        connection.pragma_update(None, "user_version", version)?;
    }
    Ok(())
}

pub(super) fn level(connection: &Connection) -> rusqlite::Result<Level> {
    Ok(match schema::version(connection)? {
        ..LEVEL_2 => Level::ONE,
        LEVEL_2 => Level::TWO,
        LEVEL_3 => Level::THREE,
        LEVEL_4.. => Level::FOUR,
    })
}
