//! The entry point for fuzzing the code that parses what a linked peer sends.
//!
//! A peer may send any bytes, and none may make this one panic. The fuzzer passes arbitrary input to [`control`], which
//! feeds it to the parsers of control messages, frames and relay headers without any socket or encryption. The test
//! below replays the inputs that the fuzzer has collected, so ordinary test runs cover them too.

use bytes::Bytes;

use crate::control::Control;
use crate::frame::{HEADER_BYTES, Kind, check_whole, first_frame};
use crate::relay;

/// Parses the input as a control message, and as a sequence of frames. It panics if a parser does, or contradicts
/// another.
pub fn control(input: &[u8]) {
    if let Ok(control) = overlay::decode::<Control>(input) {
        // A message has only one encoding, so whatever can be decoded must encode to the same bytes.
        assert_eq!(control.to_bytes(), input);
    }
    let mut rest = input;
    while let Ok(Some(frame)) = first_frame(rest) {
        if let Kind::RelayedUrgent | Kind::RelayedBulk = frame.kind {
            let _ = relay::split(Bytes::copy_from_slice(frame.body));
        }
        rest = &rest[HEADER_BYTES + frame.body.len()..];
    }
    // A link's reader relies on `check_whole` to pass exactly those records that it can take apart to the end.
    assert_eq!(rest.is_empty(), check_whole(input).is_ok());
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_corpus_finds_nothing() {
        testkit::replay("control", super::control);
    }
}
