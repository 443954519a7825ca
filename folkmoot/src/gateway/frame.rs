//! Encodes and parses the frames of the gateway's protocol (pure).
//!
//! A frame has a type of one byte, a big-endian length of two, and that many bytes of payload. Bob joins with this one:
//!
//! ```text
//! 00   00 03   42 6f 62
//! JOIN length  "Bob"
//! ```
//!
//! TCP may cut the stream anywhere, so a [`Parser`] gathers the bytes until a frame is whole.
//! `docs/reference/gateway.md` describes the protocol for authors of clients.

use bytes::Bytes;
use group::text::MAX_TEXT_BYTES;

/// The type of a join, with the client's name, and of its answer.
pub(crate) const JOIN: u8 = 0;
/// The type of a goodbye.
pub(crate) const LEAVE: u8 = 1;
/// The type of a message to everyone.
pub(crate) const MESSAGE: u8 = 2;
/// The type of a request for the members' names, and of its answer.
pub(crate) const LIST: u8 = 3;
/// The type of a private message.
pub(crate) const DIRECT: u8 = 4;
/// The type of an error. Only the gateway sends it.
pub(crate) const ERROR: u8 = 5;
/// The type of the token that a client says before its join, and of its answer.
pub(crate) const AUTH: u8 = 6;

/// The answer to an accepted join, and to the right token.
pub(crate) const ACCEPTED: u8 = 0;
/// The answer to a refused join, and to a wrong token.
pub(crate) const TAKEN: u8 = 1;

/// The size of the type and the length, in bytes.
const HEAD: usize = 3;

/// The mark at the end of a shortened text.
const CUT: &str = "…";

/// A whole frame from a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Frame {
    pub(crate) kind: u8,
    pub(crate) payload: Vec<u8>,
}

/// Returns true if the first bytes of a connection may be an HTTP method or a TLS handshake.
pub(crate) fn is_http_or_tls(start: &[u8]) -> bool {
    matches!(start, [b'A'..=b'Z', b'A'..=b'Z', ..] | [0x16, 3, ..])
}

/// Returns a frame with an answer to a join.
pub(crate) fn verdict(verdict: u8) -> Bytes {
    Bytes::copy_from_slice(&[JOIN, 0, 1, verdict])
}

/// Returns a frame with an answer to a token.
pub(crate) fn token_verdict(verdict: u8) -> Bytes {
    Bytes::copy_from_slice(&[AUTH, 0, 1, verdict])
}

/// Returns a frame with a text. It cuts a text that does not fit, between two characters.
pub(crate) fn text(kind: u8, text: &str) -> Bytes {
    let (kept, mark) = match text.len() {
        0..=MAX_TEXT_BYTES => (text, ""),
        _ => (cut(text, MAX_TEXT_BYTES - CUT.len()), CUT),
    };
    let length = kept.len() + mark.len();
    let mut frame = Vec::with_capacity(HEAD + length);
    frame.push(kind);
    frame.extend(u16::try_from(length).unwrap_or(u16::MAX).to_be_bytes());
    frame.extend_from_slice(kept.as_bytes());
    frame.extend_from_slice(mark.as_bytes());
    frame.into()
}

/// Returns the beginning of a text, with at most so many bytes of whole characters.
fn cut(text: &str, most: usize) -> &str {
    let end = (0..=most).rev().find(|at| text.is_char_boundary(*at));
    &text[..end.unwrap_or_default()]
}

/// A parser for a stream of bytes. It holds no more than its input that nobody took yet, and one unfinished frame.
#[derive(Clone, Debug, Default)]
pub(crate) struct Parser {
    buffer: Vec<u8>,
    /// The number of bytes already taken from the buffer.
    taken: usize,
}

impl Parser {
    /// Adds bytes as they come, wherever the network cut them.
    pub(crate) fn feed(&mut self, bytes: &[u8]) {
        self.buffer.drain(..std::mem::take(&mut self.taken));
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns the next whole frame.
    pub(crate) fn next(&mut self) -> Option<Frame> {
        let end = self.frame_end()?;
        let start = std::mem::replace(&mut self.taken, end);
        let frame = Frame { kind: self.buffer[start], payload: self.buffer[start + HEAD..end].to_vec() };
        if self.taken == self.buffer.len() {
            // Most clients are silent most of the time. Their buffers need no memory.
            *self = Self::default();
        }
        Some(frame)
    }

    /// Returns true if a whole frame waits.
    pub(crate) fn has_frame(&self) -> bool {
        self.frame_end().is_some()
    }

    /// Returns true if there is a part of a frame, and no whole one.
    pub(crate) fn has_half(&self) -> bool {
        self.taken < self.buffer.len() && !self.has_frame()
    }

    /// Returns the position in the buffer at which the next frame ends, if all of it is there.
    fn frame_end(&self) -> Option<usize> {
        let rest = &self.buffer[self.taken..];
        let &[_, high, low, ..] = rest else { return None };
        let length = HEAD + usize::from(u16::from_be_bytes([high, low]));
        (rest.len() >= length).then_some(self.taken + length)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn drain(parser: &mut Parser) -> Vec<Frame> {
        std::iter::from_fn(|| parser.next()).collect()
    }

    #[test]
    fn a_frame_is_a_type_a_length_and_so_many_bytes() {
        assert_eq!(&*text(MESSAGE, "Hi"), b"\x02\x00\x02Hi");
        assert_eq!(&*text(LIST, ""), b"\x03\x00\x00");
        assert_eq!(&*verdict(TAKEN), b"\x00\x00\x01\x01");
        let mut parser = Parser::default();
        parser.feed(b"\x00\x00\x03Bob\x03\x00\x00\x02\x00");
        let frames = drain(&mut parser);
        assert_eq!(frames[0], Frame { kind: JOIN, payload: b"Bob".to_vec() });
        assert_eq!(frames[1], Frame { kind: LIST, payload: Vec::new() });
        assert!(frames.len() == 2 && parser.has_half());
    }

    #[test]
    fn a_text_that_does_not_fit_is_cut_at_a_character_and_marked() {
        for text_of in ["x".repeat(65_536), "é".repeat(40_000), "漢".repeat(30_000), "👩".repeat(20_000)] {
            let frame = text(ERROR, &text_of);
            assert!(frame.len() <= HEAD + 65_535 && frame.len() > HEAD + 65_525);
            let shown = std::str::from_utf8(&frame[HEAD..]).unwrap();
            let kept = shown.strip_suffix('…').unwrap();
            assert!(text_of.starts_with(kept));
        }
        assert_eq!(text(MESSAGE, &"x".repeat(65_535)).len(), HEAD + 65_535);
    }

    proptest! {
        #[test]
        fn it_does_not_matter_where_the_stream_is_cut(
            frames in prop::collection::vec((any::<u8>(), prop::collection::vec(any::<u8>(), 0..300)), 0..20),
            cuts in prop::collection::vec(1usize..97, 1..50),
        ) {
            let mut stream = Vec::new();
            for (kind, payload) in &frames {
                stream.push(*kind);
                stream.extend((payload.len() as u16).to_be_bytes());
                stream.extend(payload);
            }
            let mut parser = Parser::default();
            let mut parsed = Vec::new();
            let (mut rest, mut cuts) = (&stream[..], cuts.iter().cycle());
            while !rest.is_empty() {
                let (part, later) = rest.split_at((*cuts.next().unwrap()).min(rest.len()));
                parser.feed(part);
                // It does not matter either if the test takes the frames now or later.
                if part.len() % 3 != 0 {
                    parsed.extend(drain(&mut parser));
                }
                rest = later;
            }
            parsed.extend(drain(&mut parser));
            let expected: Vec<_> = frames.into_iter().map(|(kind, payload)| Frame { kind, payload }).collect();
            prop_assert_eq!(parsed, expected);
            prop_assert!(!parser.has_half() && parser.buffer.capacity() == 0);
        }
    }
}
