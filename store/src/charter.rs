//! The charter of a group with fixed voters. Storing it raises the version of the tables.

use group::service::Charter;
use rusqlite::{Connection, params};

use super::columns::{self, Sum, Unread};
use super::schema::{self, CHARTERED};

pub(super) fn write(connection: &Connection, charter: &Charter) -> rusqlite::Result<()> {
    if schema::version(connection)? < CHARTERED.0 {
        connection.execute_batch(CHARTERED.1)?;
        connection.pragma_update(None, "user_version", CHARTERED.0)?;
    }
    let bytes = overlay::encode(charter).expect("a few ids fit a message");
    let sum = Sum::new().bytes(&bytes).finish();
    connection.execute("INSERT OR REPLACE INTO charter VALUES (1, ?, ?)", params![bytes, sum]).map(drop)
}

pub(super) fn read(connection: &Connection) -> columns::Result<Option<Charter>> {
    if schema::version(connection)? < CHARTERED.0 {
        return Ok(None);
    }
    let mut statement = connection.prepare("SELECT bytes, checksum FROM charter")?;
    let row = statement.query_map([], |row| Ok((row.get::<_, Vec<u8>>(0)?, row.get(1)?)))?.next().transpose()?;
    let (bytes, sum) = row.ok_or_else(|| Unread::Damaged("its charter is lost".into()))?;
    Sum::new().bytes(&bytes).check(sum, || "the charter".into())?;
    overlay::decode(&bytes).map(Some).map_err(|_| Unread::Damaged("its charter is not valid".into()))
}
