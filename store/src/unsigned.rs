//! Passes `u64` to and from SQLite, whose numbers are signed.
//!
//! rusqlite does that by default up to 0.37, and later only with a feature that 0.37 lacks. A program can link only one
//! SQLite, so this library accepts a range of versions, and converts the numbers itself. A value that does not fit,
//! such as -1 in a column of indexes, is an error and does not wrap around.

use rusqlite::types::{FromSql, FromSqlError, FromSqlResult, ToSqlOutput, ValueRef};
use rusqlite::{Error, Result, Row, ToSql};

/// A number that must fit SQLite's signed ones.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unsigned(pub(super) u64);

/// Reads a column that must not be negative.
pub(super) fn column(row: &Row<'_>, index: usize) -> Result<u64> {
    row.get(index).map(|Unsigned(number)| number)
}

/// Reads the first column, which must not be negative.
pub(super) fn first(row: &Row<'_>) -> Result<u64> {
    column(row, 0)
}

impl ToSql for Unsigned {
    fn to_sql(&self) -> Result<ToSqlOutput<'_>> {
        i64::try_from(self.0).map(ToSqlOutput::from).map_err(|error| Error::ToSqlConversionFailure(error.into()))
    }
}

impl FromSql for Unsigned {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        let signed = value.as_i64()?;
        signed.try_into().map(Self).map_err(|_| FromSqlError::OutOfRange(signed))
    }
}
