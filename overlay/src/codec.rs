//! Encoding of values as bytes.
//!
//! The format is bincode with fixed-width, big-endian integers and a size limit. The decoder refuses a value followed
//! by further bytes. No other file of the workspace depends on bincode.

use std::fmt;

use bincode::Options;
use serde::de::{DeserializeSeed, Error as _, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use uuid::Uuid;

use crate::error::DecodeError;

/// The longest message, in bytes: the most that upper layers may send in one piece, and that a receiver assembles.
pub const MAX_MESSAGE_BYTES: usize = 1024 * 1024;

/// Room for most values, so that few of them have to move while they grow.
const USUAL_BYTES: usize = 256;

fn options() -> impl Options {
    bincode::DefaultOptions::new().with_fixint_encoding().with_big_endian().reject_trailing_bytes()
}

/// Encodes a value as bytes.
///
/// # Errors
///
/// The value is longer than [`MAX_MESSAGE_BYTES`], or of a shape that bincode cannot hold.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>, DecodeError> {
    // With a limit, bincode would go through the whole value twice: first to count its bytes.
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    options().serialize_into(&mut bytes, value).map_err(malformed)?;
    if bytes.len() > MAX_MESSAGE_BYTES {
        return Err(DecodeError::Malformed(format!("{} bytes are more than {MAX_MESSAGE_BYTES}", bytes.len())));
    }
    Ok(bytes)
}

/// Decodes a value, which may borrow from the bytes. Never allocates more than the bytes at hand call for.
///
/// # Errors
///
/// The bytes are no such value, or go on after it.
pub fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, DecodeError> {
    options().with_limit(MAX_MESSAGE_BYTES as u64).deserialize(bytes).map_err(malformed)
}

fn malformed(error: bincode::Error) -> DecodeError {
    DecodeError::Malformed(error.to_string())
}

/// Reads the format of [`uuid::serde::compact`] in one loop. Serde's own code for arrays makes a call for each byte,
/// and nearly every message has several ids.
pub(crate) fn read_uuid<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Uuid, D::Error> {
    deserializer.deserialize_tuple(size_of::<Uuid>(), UuidBytes)
}

struct UuidBytes;

impl<'de> Visitor<'de> for UuidBytes {
    type Value = Uuid;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array of length 16")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut sequence: A) -> Result<Uuid, A::Error> {
        let mut bytes = uuid::Bytes::default();
        for (read, byte) in bytes.iter_mut().enumerate() {
            *byte = sequence.next_element_seed(Byte)?.ok_or_else(|| A::Error::invalid_length(read, &self))?;
        }
        Ok(Uuid::from_bytes(bytes))
    }
}

/// Gives that loop its own copy of the code for a byte, which the compiler then inlines.
struct Byte;

impl<'de> DeserializeSeed<'de> for Byte {
    type Value = u8;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<u8, D::Error> {
        u8::deserialize(deserializer)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_value_followed_by_further_bytes_is_refused() {
        let mut bytes = encode(&7u32).unwrap();
        assert_eq!(bytes, [0, 0, 0, 7]);
        bytes.push(0);
        assert!(decode::<u32>(&bytes).is_err());
    }

    #[test]
    fn a_list_that_claims_to_be_endless_is_refused() {
        let bytes = encode(&u64::MAX).unwrap();
        assert!(decode::<Vec<u64>>(&bytes).is_err());
        assert!(decode::<String>(&bytes).is_err());
    }

    proptest! {
        #[test]
        fn no_input_panics(bytes in proptest::collection::vec(any::<u8>(), 0..64)) {
            let _ = decode::<(u32, String, Option<Vec<u64>>)>(&bytes);
        }
    }
}
