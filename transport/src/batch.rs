//! Frames messages once, however many links carry them. It does no I/O.
//!
//! Suppose that a leader sends the same hundred messages to ten peers. It puts them into one [`Batch`], which gives
//! each its header (see `frame`) and packs them into larger buffers (see `chunks`). The queues of the ten links then
//! share those chunks. Only a peer that is reached through a relay needs a copy of its own.

use bytes::Bytes;
use overlay::{MAX_MESSAGE_BYTES, Relay};

use crate::chunks::Chunks;
use crate::error::SendError;
use crate::frame::{HEADER_BYTES, Kind, first_frame};
use crate::relay;

/// Bulk messages that are ready to be sent to any number of peers.
///
/// Without a batch, framing each message anew for each link would be most of a flood's cost.
#[derive(Debug, Default)]
pub struct Batch(Chunks);

impl Batch {
    /// Adds a message. It consists of the parts, one after the other.
    ///
    /// # Errors
    ///
    /// The message is longer than [`MAX_MESSAGE_BYTES`]; the batch stays as it was.
    pub fn push(&mut self, parts: &[&[u8]]) -> Result<(), SendError> {
        let length: usize = parts.iter().map(|part| part.len()).sum();
        if length > MAX_MESSAGE_BYTES {
            return Err(SendError::TooLong(length));
        }
        self.0.push(Kind::Bulk, parts);
        Ok(())
    }

    /// Returns the messages of `chunks` for a peer that is reached through others. Each is encrypted for that peer by
    /// `seal`, so that the relays cannot read it, and follows a header that tells them where it goes.
    pub(crate) fn relayed(chunks: &[Bytes], relay: Relay, mut seal: impl FnMut(&[u8]) -> Vec<u8>) -> Self {
        let header = relay::header(relay);
        let mut batch = Self::default();
        let mut message = Vec::new();
        for chunk in chunks {
            let mut rest = &chunk[..];
            while let Ok(Some(frame)) = first_frame(rest) {
                // A message is sealed as a whole, so the pieces of a long one are joined first. `Bulk` marks the last.
                message.extend_from_slice(frame.body);
                if frame.kind == Kind::Bulk {
                    batch.0.push(Kind::RelayedBulk, &[&header, &seal(&message)]);
                    message.clear();
                }
                rest = &rest[HEADER_BYTES + frame.body.len()..];
            }
        }
        batch
    }

    /// Returns true if the batch holds no message.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the room that the batch takes in a queue, in bytes.
    pub fn bytes(&self) -> usize {
        self.0.bytes()
    }

    /// Returns the frames in chunks.
    pub(crate) fn into_chunks(self) -> Vec<Bytes> {
        self.0.into_vec()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::PIECE_BYTES;

    /// Returns the messages as a receiver assembles them.
    fn read(batch: Batch) -> Vec<Vec<u8>> {
        let (mut messages, mut message) = (Vec::new(), Vec::new());
        for chunk in batch.into_chunks() {
            let mut rest = &chunk[..];
            while let Some(frame) = first_frame(rest).unwrap() {
                message.extend_from_slice(frame.body);
                if frame.kind == Kind::Bulk {
                    messages.push(std::mem::take(&mut message));
                }
                rest = &rest[HEADER_BYTES + frame.body.len()..];
            }
            assert!(rest.is_empty(), "a chunk ends with a frame");
        }
        messages
    }

    #[test]
    fn messages_of_any_length_come_out_as_they_went_in() {
        let mut batch = Batch::default();
        let mut expected = Vec::new();
        for length in [0, 1, 64, PIECE_BYTES - 1, PIECE_BYTES, 3 * PIECE_BYTES + 5, 20_000, 60_000] {
            let message: Vec<u8> = (0..length).map(|n| n as u8).collect();
            let (head, tail) = message.split_at(length / 3);
            batch.push(&[head, tail]).unwrap();
            expected.push(message);
        }
        assert!(!batch.is_empty() && batch.bytes() > expected.iter().map(Vec::len).sum());
        assert_eq!(read(batch), expected);
    }

    #[test]
    fn what_is_too_long_changes_nothing() {
        let mut batch = Batch::default();
        let long = vec![0; MAX_MESSAGE_BYTES];
        assert_eq!(batch.push(&[b"x", &long]), Err(SendError::TooLong(MAX_MESSAGE_BYTES + 1)));
        assert!(batch.is_empty() && batch.into_chunks().is_empty());
    }
}
