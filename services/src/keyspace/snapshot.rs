//! The records of a snapshot. Each follows its length, and a list follows its count.
//!
//! The keyspace is saved so that a member can load it without replaying the whole log. It can hold megabytes, which is
//! more than one encoded message may have, so its keys and sessions are written and read one record at a time.

use std::io::{self, Read, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) fn put(record: &impl Serialize, to: &mut dyn Write) -> io::Result<()> {
    let bytes = overlay::encode(record).map_err(io::Error::other)?;
    to.write_all(&(bytes.len() as u32).to_be_bytes())?;
    to.write_all(&bytes)
}

pub(crate) fn put_all(mut records: impl ExactSizeIterator<Item: Serialize>, to: &mut dyn Write) -> io::Result<()> {
    put(&(records.len() as u64), to)?;
    records.try_for_each(|record| put(&record, to))
}

pub(crate) fn take<T: DeserializeOwned>(from: &mut dyn Read) -> io::Result<T> {
    let mut length = [0; 4];
    from.read_exact(&mut length)?;
    let mut bytes = Vec::new();
    from.take(u32::from_be_bytes(length).into()).read_to_end(&mut bytes)?;
    overlay::decode(&bytes).map_err(io::Error::other)
}

pub(crate) fn take_all<T: DeserializeOwned, C: FromIterator<T>>(from: &mut dyn Read) -> io::Result<C> {
    (0..take::<u64>(from)?).map(|_| take(from)).collect()
}
