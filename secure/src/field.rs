//! Texts within messages: their length in bytes as `u16`, big endian, then the text.
//!
//! An invitation, for example, has the group's name and then several addresses, and its reader must know where each
//! ends. The group's name is written in the same way into what a certificate signs and into the prologue of a
//! handshake.

/// Returns a text as a field. A longer text than a `u16` can count keeps all its bytes, and no reader accepts it.
pub(crate) fn write(text: &str) -> Vec<u8> {
    let length = u16::try_from(text.len()).unwrap_or(u16::MAX);
    [&length.to_be_bytes()[..], text.as_bytes()].concat()
}

/// Takes a text from the start of `bytes`.
pub(crate) fn read<'a>(bytes: &mut &'a [u8]) -> Option<&'a str> {
    let (length, rest) = bytes.split_first_chunk()?;
    let (text, rest) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
    *bytes = rest;
    str::from_utf8(text).ok()
}
