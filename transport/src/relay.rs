//! Writes and reads the header of a relayed message. It does no I/O.
//!
//! If hosts a and b have no link to each other, but both have one to c, then c relays their messages. Host a encrypts
//! the message for b, and puts a header before it that names both. Host c reads only the header, and passes the rest
//! on. The header also counts down the links that the message may still cross, so that it cannot circle for ever while
//! the peers disagree about the route.

use bytes::Bytes;
use overlay::{Class, DecodeError, Relay};
use secure::SEAL_BYTES;

use crate::frame::Kind;

/// The length of the header, in bytes: the sender's id and incarnation, the receiver's id, and the number of links that
/// the message may still cross.
pub(crate) const RELAY_BYTES: usize = 16 + 8 + 16 + 1;

/// The bytes by which relaying lengthens a message: the header, and what the sender's encryption adds.
pub(crate) const RELAYED_BYTES: usize = RELAY_BYTES + SEAL_BYTES;

/// Returns the kind of frame in which a relayed message travels.
pub(crate) fn kind(class: Class) -> Kind {
    match class {
        Class::Urgent => Kind::RelayedUrgent,
        Class::Bulk => Kind::RelayedBulk,
    }
}

/// Returns the header as bytes.
pub(crate) fn header(relay: Relay) -> Vec<u8> {
    let header = overlay::encode(&relay).expect("a header is a few plain fields");
    debug_assert_eq!(header.len(), RELAY_BYTES, "a header of another length");
    header
}

/// Splits a relayed frame into its header and the message behind it.
///
/// # Errors
///
/// The frame is shorter than a header.
pub(crate) fn split(mut frame: Bytes) -> Result<(Relay, Bytes), DecodeError> {
    let length = u32::try_from(frame.len()).unwrap_or(u32::MAX);
    if frame.len() < RELAY_BYTES {
        return Err(DecodeError::FrameLength(length));
    }
    let header = frame.split_to(RELAY_BYTES);
    Ok((overlay::decode(&header)?, frame))
}

#[cfg(test)]
mod tests {
    use overlay::{Incarnation, PeerId};
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_header_has_its_golden_bytes_and_comes_back_as_it_was() {
        let id = |n| PeerId::new(Uuid::from_u128(n));
        let relay = Relay { from: id(1), incarnation: Incarnation(2), to: id(3), hops: 4 };
        let bytes = header(relay);
        let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(hex, format!("{:032x}{:016x}{:032x}04", 1, 2, 3));
        let frame = Bytes::from([&bytes[..], b"Hi"].concat());
        assert_eq!(split(frame).unwrap(), (relay, Bytes::from_static(b"Hi")));
    }

    #[test]
    fn what_is_shorter_than_a_header_is_an_error() {
        assert!(split(Bytes::from(vec![0; RELAY_BYTES - 1])).is_err());
        assert!(split(Bytes::from(vec![0; RELAY_BYTES])).is_ok());
    }
}
