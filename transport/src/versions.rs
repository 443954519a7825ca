//! Keeps releases that are too old out of a group that has been upgraded, and warns when it may have met one.
//!
//! An upgrade raises the group's level, and with it the features that all members must understand. The first bytes of a
//! handshake, its preamble, name a version of the protocol. A group above level 1 demands a higher version there, which
//! earlier releases cannot name.
//!
//! Suppose that host a is at level 2, and a new host b dials it. Host b does not know the level yet, names the lowest
//! version, and is turned away. If b is a current release, it dials again at once with the version that a asked for.
//! Its first dial looks exactly like that of an old release, so a never knows which it has refused. It only warns of a
//! dialler that has not come back, and says what that may mean.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use overlay::{LEVEL_2_VERSION, LEVEL_4_VERSION, PROTOCOL_VERSION};
use secure::{PREAMBLE_BYTES, Preamble, PreambleError};
use tracing::warn;

use crate::lock::lock;
use crate::runtime;

/// The time in which a current release dials again after it was turned away. That takes two round trips, and a link on
/// which those take longer is too slow to join through.
const SECOND_DIAL: Duration = Duration::from_secs(7);

/// The most diallers whose return is awaited at once. Further ones are turned away without a report.
const MAX_AWAITED: usize = 64;

/// The least time between two warnings. Anybody can cause one, since the version comes before any proof.
const WARN_INTERVAL: Duration = Duration::from_secs(60);

/// The version that this peer demands, and the diallers that it has turned away for theirs.
#[derive(Debug, Default)]
pub(crate) struct Versions {
    /// The version of the group's level, or 0 at level 1.
    required: AtomicU16,
    /// The addresses that were turned away and have not come back, each with the time of that.
    awaited: Mutex<BTreeMap<IpAddr, Instant>>,
    /// The time before which there is no further warning.
    quiet_until: Mutex<Option<Instant>>,
}

impl Versions {
    /// Demands at least this version from now on. The demand never falls.
    pub(crate) fn require(&self, version: u16) {
        self.required.fetch_max(version, Ordering::Relaxed);
    }

    /// Returns the version that this peer names when it dials, which is also the lowest that it accepts.
    pub(crate) fn own(&self) -> u16 {
        self.required.load(Ordering::Relaxed).max(PROTOCOL_VERSION)
    }

    /// Reads the preamble of a dialler, which may name this peer's own version or that of a higher level.
    pub(crate) fn read(&self, bytes: &[u8; PREAMBLE_BYTES], from: Option<IpAddr>) -> Result<Preamble, PreambleError> {
        let mut of_levels = self.own().max(LEVEL_2_VERSION)..=LEVEL_4_VERSION;
        let Some(preamble) = of_levels.find_map(|version| Preamble::read(bytes, version).ok()) else {
            return Preamble::read(bytes, self.own());
        };
        // If this dialler was turned away before, it has come back, and there is nothing to warn of.
        if let Some(from) = from {
            lock(&self.awaited).remove(&from);
        }
        Ok(preamble)
    }

    /// Notes a dialler that is about to be turned away for its version, and warns later unless it has come back by
    /// then.
    pub(crate) fn await_return(self: &Arc<Self>, from: IpAddr) {
        let refused_at = Instant::now();
        let mut awaited = lock(&self.awaited);
        if awaited.len() >= MAX_AWAITED || awaited.contains_key(&from) {
            return;
        }
        awaited.insert(from, refused_at);
        let versions = self.clone();
        runtime::spawn_on_event_loop(async move {
            runtime::sleep(SECOND_DIAL).await;
            versions.warn_unless_back(from, refused_at);
        });
    }

    fn warn_unless_back(&self, from: IpAddr, refused_at: Instant) {
        let mut awaited = lock(&self.awaited);
        // Another time belongs to a later dialler at the same address, which still has time to come back.
        if awaited.get(&from) != Some(&refused_at) {
            return;
        }
        awaited.remove(&from);

        let now = Instant::now();
        let mut quiet_until = lock(&self.quiet_until);
        if quiet_until.is_some_and(|until| now < until) {
            return;
        }
        *quiet_until = Some(now + WARN_INTERVAL);
        let reason = if self.own() < LEVEL_4_VERSION {
            "version 0.1.2 or older, and this version works only beside 0.1.6 or later"
        } else {
            "version 0.1.6 or older, and this group's level needs 0.2.0"
        };
        warn!(
            "a member at {from} was asked for a newer protocol, and has not dialled again; it may run {reason}: \
             upgrade that member"
        );
    }
}
