//! The running hash of the log, and the tombstone with which an [erased](crate::erasure) record keeps its part in it.
//!
//! The log is a hash chain, so two members can compare their logs up to an index by comparing 32 bytes. Every release
//! must compute the same hashes, so the bytes that go into them are written out here, field by field.
//!
//! If Ana retracts a password, overwriting its text would change every later hash. So the record's body becomes a
//! [`Tombstone`], which holds the hashes before and after the original, and the chain steps over it.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::batch::BorrowedRecord;
use crate::{Index, MessageId, sha256};

/// The start of a tombstone. No other body begins with this byte, except that of a placeholder.
const MARK: &[u8] = b"\x7ferased";

/// A digest of the log up to some index: H(i) = SHA-256(H(i-1), entry i), and H(0) is all zeros. An entry that is
/// [erased](crate::Eraser) still counts with its original bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RunningHash([u8; 32]);

impl RunningHash {
    /// Returns the digest after a record. `buffer` only spares each record an allocation.
    pub(crate) fn then_record(self, record: &BorrowedRecord<'_>, buffer: &mut Vec<u8>) -> Self {
        match Tombstone::read(record.body) {
            Some(tombstone) if tombstone.before == self => tombstone.after,
            _ => self.then_bytes(buffer, |bytes| feed_record(record, bytes)),
        }
    }

    /// Returns the digest after an entry, whose bytes `feed` adds to a buffer.
    pub(crate) fn then_bytes(self, bytes: &mut Vec<u8>, feed: impl FnOnce(&mut Vec<u8>)) -> Self {
        bytes.clear();
        bytes.extend_from_slice(&self.0);
        feed(bytes);
        Self(sha256(&[bytes]))
    }

    /// Returns the bytes of the digest.
    pub const fn bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

/// The body of an erased record.
pub(crate) struct Tombstone<'a> {
    pub(crate) before: RunningHash,
    pub(crate) after: RunningHash,
    pub(crate) remains: &'a [u8],
}

impl<'a> Tombstone<'a> {
    #[inline]
    pub(crate) fn read(body: &'a [u8]) -> Option<Self> {
        let (before, rest) = body.strip_prefix(MARK)?.split_first_chunk()?;
        let (after, remains) = rest.split_first_chunk()?;
        Some(Self { before: RunningHash(*before), after: RunningHash(*after), remains })
    }

    pub(crate) fn encode(&self) -> Bytes {
        [MARK, self.before.bytes(), self.after.bytes(), self.remains].concat().into()
    }
}

/// Returns true for the body of an erased record.
pub fn is_tombstone(body: &[u8]) -> bool {
    Tombstone::read(body).is_some()
}

/// Returns the part of a body that the application reads: the remains of a tombstone, or all of any other body.
#[inline]
pub fn readable(body: &[u8]) -> &[u8] {
    match Tombstone::read(body) {
        Some(tombstone) => tombstone.remains,
        None => body,
    }
}

/// Adds the stable bytes of a record to `out`: a kind, then each field in order. Numbers are big-endian, and a length
/// precedes each field of variable size.
pub(crate) fn feed_record(record: &BorrowedRecord<'_>, out: &mut Vec<u8>) {
    let feed_id = |id: &MessageId, out: &mut Vec<u8>| {
        out.extend_from_slice(id.session.uuid().as_bytes());
        out.extend_from_slice(&id.number.to_be_bytes());
    };
    out.push(0);
    feed_id(&record.id, out);
    out.extend_from_slice(&record.lamport.to_be_bytes());
    out.extend_from_slice(&record.after.map_or(0, Index::number).to_be_bytes());
    out.extend_from_slice(&(record.heads.len() as u64).to_be_bytes());
    record.heads.iter().for_each(|head| feed_id(head, out));
    out.extend_from_slice(&(record.body.len() as u64).to_be_bytes());
    out.extend_from_slice(record.body);
    // Records of earlier versions end here, and keep their hashes.
    record.author.iter().for_each(|author| author.feed(out));
}
