//! Divides the process's file descriptors among the kinds of clients.
//!
//! Each connection takes a descriptor, and anybody who reaches a port can open connections. Without a bound, they could
//! leave none for the links to other members and for the disk. With the common limit of 1,024, the page gets 512, the
//! gateway's clients that have not joined get 256, and the Consul API gets 128.

use crate::platform;

/// Returns the most connections to the page.
pub fn for_page() -> usize {
    limit() / 2
}

/// Returns the share of the Consul API. Its blocking reads may take all of it, so other requests get a quarter more.
pub fn for_consul() -> usize {
    limit() / 8
}

/// Returns the most clients of the gateway that have not joined.
pub(crate) fn for_strangers() -> usize {
    limit() / 4
}

/// Returns the process's limit, or the greatest number if it has none.
fn limit() -> usize {
    platform::limit().and_then(|limit| limit.try_into().ok()).unwrap_or(usize::MAX)
}
