//! The shares of the process's file descriptors that clients may take. The rest stays free for members and the disk.

use crate::platform;

/// Returns the most connections to the page.
pub fn for_page() -> usize {
    limit() / 2
}

/// Returns the most connections to the Consul API.
pub fn for_consul() -> usize {
    limit() / 8
}

/// Returns the most clients of the gateway that have not joined.
pub(crate) fn for_strangers() -> usize {
    limit() / 4
}

fn limit() -> usize {
    platform::limit().and_then(|limit| limit.try_into().ok()).unwrap_or(usize::MAX)
}
