//! Packs frames into chunks, so that many small messages cost one encryption and one write. It does no I/O.
//!
//! A *chunk* is a sequence of whole frames (see `frame`), and becomes one encrypted record on each link that carries
//! it. If Ana's member sends a hundred short messages, they lie in one chunk. If it sends them to ten peers, the ten
//! queues can share that chunk.
//!
//! A frame never spans two chunks, because the receiver rejects a record that ends in the middle of a frame.

use std::borrow::Cow;
use std::collections::VecDeque;

use bytes::Bytes;
use secure::MAX_FRAMES_BYTES;

use crate::frame::{self, HEADER_BYTES, Kind, PIECE_BYTES};

/// The longest chunk, in bytes: the frames of one record.
pub(crate) const CHUNK_BYTES: usize = MAX_FRAMES_BYTES;
const _: () = assert!(CHUNK_BYTES == HEADER_BYTES + PIECE_BYTES, "the longest frame is a chunk of its own");

/// The longest shared chunk that is copied to the end of the last chunk, in bytes. For a chunk this short, a record of
/// its own costs more than the copy.
const COPIED_BYTES: usize = 8 * 1024;

/// Frames in the order in which they were added.
#[derive(Debug, Default)]
pub(crate) struct Chunks {
    /// The chunks that have stopped growing, the oldest first.
    full: VecDeque<Bytes>,
    /// The last chunk, which still grows.
    last: Vec<u8>,
    /// The length of all chunks, including the last.
    bytes: usize,
}

impl Chunks {
    /// Returns the number of bytes in all chunks.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    /// Adds the message that `parts` form together, in pieces if it is long. Its last frame has the kind `last`.
    pub(crate) fn push(&mut self, last: Kind, parts: &[&[u8]]) {
        let length = parts.iter().map(|part| part.len()).sum();
        if length <= PIECE_BYTES {
            return self.push_piece(last, parts, length);
        }
        let message = match parts {
            [message] => Cow::Borrowed(*message),
            parts => Cow::Owned(parts.concat()),
        };
        for (kind, piece) in frame::pieces(last, &message, PIECE_BYTES) {
            self.push_piece(kind, &[piece], piece.len());
        }
    }

    /// Adds a chunk that other links share.
    pub(crate) fn push_shared(&mut self, chunk: &Bytes) {
        self.bytes += chunk.len();
        if chunk.len() <= COPIED_BYTES && self.last.len() + chunk.len() <= CHUNK_BYTES {
            self.last.extend_from_slice(chunk);
        } else {
            self.finish_last(0);
            self.full.push_back(chunk.clone());
        }
    }

    /// Takes the first chunk if it has at most `most` bytes.
    pub(crate) fn pop(&mut self, most: usize) -> Option<Bytes> {
        if self.full.is_empty() && self.last.len() <= most {
            self.finish_last(0);
        }
        if self.full.front()?.len() > most {
            return None;
        }
        let chunk = self.full.pop_front()?;
        self.bytes -= chunk.len();
        Some(chunk)
    }

    /// Moves the first chunks to `into`, as many as fit into `room` bytes, and returns their total length.
    pub(crate) fn drain(&mut self, room: usize, into: &mut Vec<Bytes>) -> usize {
        let mut taken = 0;
        while let Some(chunk) = self.pop(room - taken) {
            taken += chunk.len();
            into.push(chunk);
        }
        taken
    }

    /// Replaces the first chunk by smaller ones, which carry at most `most` bytes of a message each.
    ///
    /// Only bulk may be cut, because the receiver puts together pieces of bulk alone.
    pub(crate) fn slice_first(&mut self, most: usize) {
        let Some(chunk) = self.pop(CHUNK_BYTES) else { return };
        let mut slices: Vec<Vec<u8>> = Vec::new();
        let mut rest = &chunk[..];
        while let Some(whole) = frame::first_frame(rest).expect("a chunk holds whole frames") {
            rest = &rest[HEADER_BYTES + whole.body.len()..];
            for (kind, piece) in frame::pieces(whole.kind, whole.body, most) {
                match slices.last_mut() {
                    Some(last) if last.len() + piece.len() <= most => frame::push_frame(last, kind, &[piece]),
                    _ => {
                        let mut slice = Vec::new();
                        frame::push_frame(&mut slice, kind, &[piece]);
                        slices.push(slice);
                    }
                }
            }
        }
        for slice in slices.into_iter().rev() {
            self.bytes += slice.len();
            self.full.push_front(slice.into());
        }
    }

    /// Returns all chunks.
    pub(crate) fn into_vec(mut self) -> Vec<Bytes> {
        self.finish_last(0);
        self.full.into()
    }

    /// Adds one frame, whose body is the `parts` with their total `length`.
    fn push_piece(&mut self, kind: Kind, parts: &[&[u8]], length: usize) {
        let bytes = HEADER_BYTES + length;
        if self.last.len() + bytes > CHUNK_BYTES {
            // In a flood the next chunk will be about as long as this one, so its memory is reserved at once.
            self.finish_last(self.last.len());
        }
        frame::push_frame(&mut self.last, kind, parts);
        self.bytes += bytes;
    }

    /// Finishes the last chunk, unless it is empty, and begins another with room for `capacity` bytes.
    fn finish_last(&mut self, capacity: usize) {
        if !self.last.is_empty() {
            let finished = std::mem::replace(&mut self.last, Vec::with_capacity(capacity));
            self.full.push_back(finished.into());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::check_whole;

    #[test]
    fn every_chunk_holds_whole_frames_and_fits_a_record() {
        let mut chunks = Chunks::default();
        let mut shared = Vec::new();
        frame::push_frame(&mut shared, Kind::Bulk, &[&[1; 5000]]);
        let shared = Bytes::from(shared);
        for length in [0, 1, 5000, PIECE_BYTES - 1, PIECE_BYTES, PIECE_BYTES + 1, 7, 100_000] {
            chunks.push(Kind::Bulk, &[&vec![0; length]]);
            chunks.push_shared(&shared);
        }
        let (bytes, mut taken) = (chunks.bytes(), 0);
        assert_eq!(chunks.pop(1), None);
        while let Some(chunk) = chunks.pop(CHUNK_BYTES) {
            assert!(chunk.len() <= CHUNK_BYTES && check_whole(&chunk).is_ok());
            taken += chunk.len();
        }
        assert!(taken == bytes && chunks.is_empty());
    }
}
