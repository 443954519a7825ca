//! Errors of texts and bytes that cannot be parsed.
//!
//! `AddressError` is for a person who has mistyped an address, such as `example.org` without a port, so it says how to
//! write one. `DecodeError` is for bytes from the network that break the format or its bounds.

use thiserror::Error;

/// The reasons why a text is not an [`Address`](crate::Address).
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum AddressError {
    /// The text has no `:PORT` at its end.
    #[error("`{0}` has no port: write HOST:PORT")]
    NoPort(String),
    /// The host is empty, has blanks, or is an IPv6 address without brackets.
    #[error("`{0}` has no usable host: write HOST:PORT, an IPv6 address in brackets")]
    BadHost(String),
    /// The port is not a number from 1 to 65535.
    #[error("`{0}` has no usable port: it is a number from 1 to 65535")]
    BadPort(String),
    /// The text is longer than [`Address::MAX_BYTES`](crate::Address::MAX_BYTES).
    #[error("an address of {0} bytes is too long")]
    TooLong(usize),
}

/// The reasons why bytes cannot be decoded.
#[derive(Debug, Error)]
pub enum DecodeError {
    /// A frame whose length is 0 or beyond the bound.
    #[error("a frame of {0} bytes")]
    FrameLength(u32),
    /// A frame of an unknown kind.
    #[error("a frame of kind {0}")]
    FrameKind(u8),
    /// A message whose pieces are longer together than its bound allows.
    #[error("a message longer than {0} bytes")]
    MessageLength(usize),
    /// Bytes that are no valid message.
    #[error("a malformed message: {0}")]
    Malformed(String),
}
