//! Base64, in which HTTP carries bytes as text.

pub(super) fn encode(bytes: &[u8]) -> String {
    data_encoding::BASE64.encode(bytes)
}
