//! A group of one, for the tests of a single part of the member.

use std::time::{Duration, Instant};

use group::{Group, Memory, Now, Settings, Timestamp};
use overlay::{Incarnation, PeerId, PeerInfo};
use uuid::Uuid;

pub(crate) const SECOND: Duration = Duration::from_secs(1);

/// A member without a disk that has founded its group, and so leads it.
pub(crate) struct Alone {
    pub(crate) group: Group,
    pub(crate) now: Now,
}

impl Alone {
    pub(crate) fn new() -> Self {
        let id = PeerId::new(Uuid::from_u128(1));
        let address = "127.0.0.1:8000".parse().unwrap();
        let settings = Settings {
            me: PeerInfo { id, incarnation: Incarnation(1), name: "ada".into(), address, priority: 0 },
            name: "ada".parse().unwrap(),
            seeds: Vec::new(),
            fallbacks: Vec::new(),
            join_timeout: 10 * SECOND,
            heartbeat: SECOND / 4,
            timeout: SECOND,
            seed: 1,
            memory: Memory::default(),
            disk: None,
        };
        let now = Now { instant: start(), wall: Timestamp::from_millis(0) };
        let mut alone = Self { group: Group::new(settings, now), now };
        alone.run_for(SECOND);
        alone
    }

    /// Lets time pass for the group, and drops its outputs.
    pub(crate) fn run_for(&mut self, duration: Duration) {
        let end = self.now.instant + duration;
        while self.now.instant < end {
            self.now.instant += Duration::from_millis(10);
            self.group.handle_timeout(self.now);
            while self.group.poll_output().is_some() {}
        }
    }
}

/// Returns a time at which a test begins.
#[expect(clippy::disallowed_methods, reason = "an `Instant` has no other constructor")]
pub(crate) fn start() -> Instant {
    Instant::now()
}
