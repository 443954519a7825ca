//! Marks where each message on a link begins and ends, and what kind it is.
//!
//! Inside its encryption, the TCP connection between two peers carries *frames*:
//!
//! ```text
//! +----------------+--------+----------------------+
//! | length (4 B,   | kind   | body                 |
//! | network order) | (1 B)  | `length` - 1 bytes   |
//! +----------------+--------+----------------------+
//! ```
//!
//! A message longer than [`PIECE_BYTES`] travels as several frames, its *pieces*. For example, 40 KiB of history travel
//! as two frames of the kind `Part` and a last one of the kind `Bulk`. An *urgent* message, such as a vote, is always
//! one frame. It may travel between two pieces, and so need not wait for the rest of the *bulk*.

use overlay::DecodeError;

/// The longest body of one frame, in bytes. Longer messages are cut, so that urgent ones can overtake them.
pub const PIECE_BYTES: usize = 16 * 1024;

/// The bytes before a frame's body: its length and its kind.
pub(crate) const HEADER_BYTES: usize = 5;

/// The kind of a frame. The numbers are part of the protocol. "The layers above" are the users of this crate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    /// A message between the two ends of the link: see [`Control`](crate::control::Control).
    Control = 0,
    /// A whole message of the layers above that overtakes bulk.
    Urgent = 1,
    /// A whole message of the layers above, or the last piece of one.
    Bulk = 2,
    /// A piece of a message, but not the last.
    Part = 3,
    /// An urgent message behind a [`Relay`](overlay::Relay) header, which names its sender and its receiver.
    RelayedUrgent = 4,
    /// A bulk message, or the last piece of one, behind a `Relay` header.
    RelayedBulk = 5,
    /// A message about link states (who has a link to whom) that is too long for a control frame, or its last piece.
    Links = 6,
}

impl TryFrom<u8> for Kind {
    type Error = DecodeError;

    fn try_from(byte: u8) -> Result<Self, DecodeError> {
        match byte {
            0 => Ok(Self::Control),
            1 => Ok(Self::Urgent),
            2 => Ok(Self::Bulk),
            3 => Ok(Self::Part),
            4 => Ok(Self::RelayedUrgent),
            5 => Ok(Self::RelayedBulk),
            6 => Ok(Self::Links),
            other => Err(DecodeError::FrameKind(other)),
        }
    }
}

/// One frame within a buffer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Frame<'a> {
    pub(crate) kind: Kind,
    pub(crate) body: &'a [u8],
}

/// Returns the first frame of `buffer`, or `None` while it has not wholly arrived. A frame takes [`HEADER_BYTES`] and
/// its body's length from the buffer.
///
/// # Errors
///
/// The length is 0 or beyond the bound, or the kind is unknown. The bytes that follow cannot be understood either.
pub(crate) fn first_frame(buffer: &[u8]) -> Result<Option<Frame<'_>>, DecodeError> {
    let Some((prefix, rest)) = buffer.split_first_chunk::<4>() else {
        return Ok(None);
    };
    let length = u32::from_be_bytes(*prefix);
    // The length is checked before the body has arrived, so nobody waits for the gigabytes that a peer claims. It
    // includes the byte of the kind, and therefore cannot be 0.
    if length == 0 || length as usize > PIECE_BYTES + 1 {
        return Err(DecodeError::FrameLength(length));
    }
    let Some((kind, rest)) = rest.split_first() else {
        return Ok(None);
    };
    let kind = Kind::try_from(*kind)?;
    Ok(rest.get(..length as usize - 1).map(|body| Frame { kind, body }))
}

/// Checks that the bytes are whole frames.
///
/// # Errors
///
/// A frame is cut off or malformed.
pub(crate) fn check_whole(mut frames: &[u8]) -> Result<(), DecodeError> {
    while let Some(frame) = first_frame(frames)? {
        frames = &frames[HEADER_BYTES + frame.body.len()..];
    }
    if frames.is_empty() { Ok(()) } else { Err(DecodeError::Malformed("a frame that is cut off".into())) }
}

/// Returns the bytes before a body of this length, which is at most [`PIECE_BYTES`].
pub(crate) fn header(kind: Kind, body: usize) -> [u8; HEADER_BYTES] {
    debug_assert!(body <= PIECE_BYTES, "a frame of {body} bytes");
    let [a, b, c, d] = (body as u32 + 1).to_be_bytes();
    [a, b, c, d, kind as u8]
}

/// Appends one frame to `out`. Its body is the parts, one after the other, and at most [`PIECE_BYTES`] long.
pub(crate) fn push_frame(out: &mut Vec<u8>, kind: Kind, parts: &[&[u8]]) {
    let body = parts.iter().map(|part| part.len()).sum();
    out.reserve(HEADER_BYTES + body);
    out.extend_from_slice(&header(kind, body));
    for part in parts {
        out.extend_from_slice(part);
    }
}

/// Cuts a message into pieces of at most `most` bytes. The last one has the kind `last`.
pub(crate) fn pieces(last: Kind, message: &[u8], most: usize) -> impl Iterator<Item = (Kind, &[u8])> {
    let mut rest = Some(message);
    std::iter::from_fn(move || {
        let message = rest.take()?;
        if message.len() <= most {
            return Some((last, message));
        }
        let (piece, more) = message.split_at(most);
        rest = Some(more);
        Some((Kind::Part, piece))
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_frame_has_the_documented_bytes() {
        let mut out = Vec::new();
        push_frame(&mut out, Kind::Bulk, &[b"H", b"i"]);
        assert_eq!(out, [0, 0, 0, 3, 2, b'H', b'i']);
        let frame = first_frame(&out).unwrap().unwrap();
        assert_eq!((frame.kind, frame.body), (Kind::Bulk, b"Hi".as_slice()));
    }

    #[test]
    fn half_a_frame_is_not_whole() {
        let mut frames = Vec::new();
        push_frame(&mut frames, Kind::Bulk, &[b"Hi"]);
        push_frame(&mut frames, Kind::Urgent, &[]);
        let whole: Vec<_> = (0..=frames.len()).filter(|length| check_whole(&frames[..*length]).is_ok()).collect();
        assert_eq!(whole, [0, 7, 12]);
    }

    #[test]
    fn a_length_prefix_of_four_gibibytes_is_refused_before_anything_is_allocated() {
        let error = first_frame(&[0xff, 0xff, 0xff, 0xff]).unwrap_err();
        assert!(matches!(error, DecodeError::FrameLength(u32::MAX)));
        assert!(first_frame(&[0, 0, 0, 0]).is_err());
    }

    proptest! {
        #[test]
        fn no_input_panics(bytes in proptest::collection::vec(any::<u8>(), 0..64)) {
            if let Ok(Some(frame)) = first_frame(&bytes) {
                prop_assert!(frame.body.len() + HEADER_BYTES <= bytes.len());
            }
        }

        #[test]
        fn frames_come_back_as_they_were_pushed(bodies in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..200), 0..20)) {
            let mut out = Vec::new();
            for body in &bodies {
                push_frame(&mut out, Kind::Urgent, &[body]);
            }
            let mut rest = out.as_slice();
            for body in &bodies {
                let frame = first_frame(rest).unwrap().unwrap();
                prop_assert_eq!(frame.body, body.as_slice());
                rest = &rest[HEADER_BYTES + body.len()..];
            }
            prop_assert!(rest.is_empty());
        }
    }
}
