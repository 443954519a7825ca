//! The version that this peer names in a handshake, by which a group at level 2 or 3 turns earlier releases away.
//!
//! A peer that does not know the group's level yet is turned away as well. It dials again at once, naming the other version.

use std::net::IpAddr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant};

use overlay::{LEVEL_2_VERSION, LEVEL_3_VERSION, PROTOCOL_VERSION};
use secure::{PREAMBLE_BYTES, Preamble, PreambleError};
use tracing::warn;

use crate::lock::lock;
use crate::runtime;

/// The time in which a current release dials again after it was turned away.
const SECOND_DIAL: Duration = Duration::from_secs(2);

/// The least time between two warnings. Anybody can cause one, since the version comes before any proof.
const WARN_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(crate) struct Versions {
    /// The version of the group's level, or 0 at level 1.
    required: AtomicU16,
    /// The dialler that was turned away and has not come back.
    suspect: Mutex<Option<IpAddr>>,
    /// The time before which no other is suspected.
    quiet_until: Mutex<Option<Instant>>,
}

impl Versions {
    pub(crate) fn require(&self, version: u16) {
        self.required.fetch_max(version, Ordering::Relaxed);
    }

    pub(crate) fn own(&self) -> u16 {
        self.required.load(Ordering::Relaxed).max(PROTOCOL_VERSION)
    }

    /// Reads the preamble of a dialler.
    pub(crate) fn read(&self, bytes: &[u8; PREAMBLE_BYTES], from: Option<IpAddr>) -> Result<Preamble, PreambleError> {
        let current =
            Preamble::read(bytes, LEVEL_3_VERSION).or_else(|_| Preamble::read(bytes, self.own().max(LEVEL_2_VERSION)));
        lock(&self.suspect).take_if(|suspect| current.is_ok() && from == Some(*suspect));
        current.or_else(|_| Preamble::read(bytes, self.own()))
    }

    /// Starts to watch a dialler that is about to be turned away as older. Returns false if another is being watched.
    pub(crate) fn suspect(&self, from: IpAddr) -> bool {
        let (mut quiet_until, now) = (lock(&self.quiet_until), Instant::now());
        let is_watched = quiet_until.is_none_or(|until| until <= now);
        if is_watched {
            (*quiet_until, *lock(&self.suspect)) = (Some(now + SECOND_DIAL), Some(from));
        }
        is_watched
    }

    /// Warns about that dialler, unless it comes back with the current version.
    pub(crate) async fn warn_of_suspect(&self) {
        runtime::sleep(SECOND_DIAL).await;
        let suspect = lock(&self.suspect).take();
        if let Some(from) = suspect {
            *lock(&self.quiet_until) = Some(Instant::now() + WARN_INTERVAL);
            let (release, level) = if self.own() == LEVEL_3_VERSION { ("0.1.2", 3) } else { ("0.1.1", 2) };
            warn!(
                "refused a member at {from} that runs version {release} or older, since this group is at level {level}: upgrade it"
            );
        }
    }
}
