//! The id of a lock's session, which is also the handle with which its holder resumes it.
//!
//! A waiter that is queued before a takeover can get the lock in both histories, with different tokens. A holder that
//! returns shows only its handle, so that has to say in which history it was made.

use keyspace::{Fence, SessionId};
use uuid::Uuid;

/// The random part of an id. The other four bytes are a checksum of it and of the number of takeovers.
type Secret = [u8; 12];

/// Returns an id for the history of this watcher. It does not follow from the ids of other sessions.
pub(super) fn create(seed: u64, counter: u64, watcher: Fence) -> SessionId {
    let hash = blake3::derive_key("folkmoot lock session v1", Uuid::from_u64_pair(seed, counter).as_bytes());
    with_checksum(*hash.first_chunk().expect("a hash has 32 bytes"), takeovers(watcher))
}

/// Returns true if a session was created in an earlier history than its token. The ids of 0.1.3 have no checksum, and
/// pass.
pub(super) fn predates(id: SessionId, token: Fence) -> bool {
    let secret = *id.0.as_bytes().first_chunk().expect("an id has 16 bytes");
    (0..takeovers(token)).any(|earlier| with_checksum(secret, earlier) == id)
}

fn takeovers(fence: Fence) -> u64 {
    fence.regime.unstamped().number
}

fn with_checksum(secret: Secret, takeovers: u64) -> SessionId {
    let hash = blake3::Hasher::new().update(&secret).update(&takeovers.to_be_bytes()).finalize();
    let mut bytes: [u8; 16] = *hash.as_bytes().first_chunk().expect("a hash has 32 bytes");
    bytes[..secret.len()].copy_from_slice(&secret);
    SessionId(Uuid::from_bytes(bytes))
}
