//! Makes the id of a session, which is one caller's place in the queue of a lock. The id is also the secret *handle*
//! with which the holder resumes the lock after a restart of its member.
//!
//! When the group goes on without lost voters, that takeover begins a new history of the log, while the old one may go
//! on elsewhere for a time. Suppose that Ana waits for a lock when that happens. Her session is then in the queue of
//! both histories, and each can grant it the lock, with different fencing tokens. If she got the old history's token,
//! she must not resume the lock in the new history as if nothing had happened.
//!
//! She shows only her handle, so the handle has to say in which history it was made. Its 16 bytes are therefore 12
//! random ones, and a checksum of those and of the number of takeovers so far.

use uuid::Uuid;

use crate::keyspace::{Fence, SessionId};

/// The random part of an id.
type Secret = [u8; 12];

/// Returns a new id for the history of `watcher`, the ballot of the leader that runs the sessions' timers. `seed` is
/// random, and `counter` differs for each id.
pub(super) fn create(seed: u64, counter: u64, watcher: Fence) -> SessionId {
    // Whoever knows an id can act as its holder, so the hash keeps one id from giving away the others.
    let hash = blake3::derive_key("folkmoot lock session v1", Uuid::from_u64_pair(seed, counter).as_bytes());
    with_checksum(*hash.first_chunk().expect("a hash has 32 bytes"), takeovers(watcher))
}

/// Returns true if a session was created in an earlier history than the one that issued its token.
///
/// It looks for a match with each earlier history, rather than for a mismatch with the token's own. So the ids of
/// version 0.1.3, which have no checksum, stay usable.
pub(super) fn predates(id: SessionId, token: Fence) -> bool {
    let secret = *id.0.as_bytes().first_chunk().expect("an id has 16 bytes");
    (0..takeovers(token)).any(|earlier| with_checksum(secret, earlier) == id)
}

/// Returns the number of takeovers before a ballot's history. A `Fence` is a ballot or a fencing token, and its
/// `history_id` names its history by that number, with a time stamp in the high bits, which is left out here.
fn takeovers(fence: Fence) -> u64 {
    fence.history_id.unstamped().number
}

/// Returns the id that consists of `secret` and four bytes of checksum.
fn with_checksum(secret: Secret, takeovers: u64) -> SessionId {
    let hash = blake3::Hasher::new().update(&secret).update(&takeovers.to_be_bytes()).finalize();
    let mut bytes: [u8; 16] = *hash.as_bytes().first_chunk().expect("a hash has 32 bytes");
    bytes[..secret.len()].copy_from_slice(&secret);
    SessionId(Uuid::from_bytes(bytes))
}
