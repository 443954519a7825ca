//! Base64, in which HTTP carries bytes as text.
//!
//! For example, the Consul API returns the value of a key in this form.

pub(super) fn encode(bytes: &[u8]) -> String {
    data_encoding::BASE64.encode(bytes)
}
