//! The limits of the keyspace. They decide the outcome of commands, so changing one needs a new level.
//!
//! Every member applies each command for itself. If one release allowed more keys than another, the same write would
//! succeed on some members and fail on others. The level is the version of the rules that the whole group follows, so
//! it lets all of them switch at the same entry of the log.

use std::time::Duration;

/// The longest key, and the longest name of a lock or a session, in bytes.
pub const MAX_KEY_BYTES: usize = 512;

/// The longest value in bytes. With its key, it fits one entry of the log.
pub const MAX_VALUE_BYTES: usize = 60 * 1024;

/// The most keys. As many again may be in a lock delay.
pub const MAX_KEYS: usize = 10_000;

/// The most bytes of all keys and values.
pub const MAX_BYTES: usize = 16 * 1024 * 1024;

/// The most sessions, including those of named locks. Level 2 also counts those whose delay is running, and level 3
/// adds a reserve.
pub const MAX_SESSIONS: usize = 1_000;

/// The most sessions at level 3, together with those whose delay is running. It has a reserve too.
pub const MAX_SESSIONS_WITH_ENDED: usize = 5_000;

/// The shortest time to live.
pub const MIN_TTL: Duration = Duration::from_secs(1);

/// The longest time to live.
pub const MAX_TTL: Duration = Duration::from_secs(24 * 60 * 60);

/// The longest lock delay or stopping time.
pub const MAX_DELAY: Duration = Duration::from_secs(60);
