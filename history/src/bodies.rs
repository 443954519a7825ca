//! The framing of message bodies in a batch: one buffer, in which each body follows its length.
//!
//! A body is the content of one record, such as a chat message. If a program says a thousand in a row, they travel and
//! are kept as one batch. Its readers take the bodies out as slices of that buffer, so none needs an allocation or a
//! copy.

use bytes::{Buf, Bytes};

/// The bytes before each body: its length, big-endian.
pub(crate) const LENGTH_BYTES: usize = size_of::<u32>();

/// The bodies of a batch, in the order said. They share one buffer.
#[derive(Clone, Debug)]
pub struct Bodies(pub(crate) Bytes);

impl Bodies {
    /// Returns the size of all bodies that are left, with a few bytes for each.
    pub fn bytes(&self) -> usize {
        self.0.len()
    }

    /// Passes the next body to `read`. Unlike [`Iterator::next`], this takes no share of the buffer.
    #[inline]
    pub fn read_next<T>(&mut self, read: impl FnOnce(&[u8]) -> T) -> Option<T> {
        let (body, _) = split_body(&self.0)?;
        let length = body.len();
        let value = read(body);
        self.0.advance(LENGTH_BYTES + length);
        Some(value)
    }
}

impl Iterator for Bodies {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        let (body, _) = split_body(&self.0)?;
        let end = LENGTH_BYTES + body.len();
        let mut body = self.0.split_to(end);
        body.advance(LENGTH_BYTES);
        Some(body)
    }
}

pub(crate) fn push_body(bodies: &mut Vec<u8>, body: &[u8]) {
    // No message is as long as 4 GiB.
    bodies.extend_from_slice(&(body.len() as u32).to_be_bytes());
    bodies.extend_from_slice(body);
}

/// Returns the first body and the bytes after it, or `None` at the end or if the body is cut off.
pub(crate) fn split_body(bodies: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bodies.split_first_chunk::<LENGTH_BYTES>()?;
    rest.split_at_checked(u32::from_be_bytes(*length) as usize)
}
