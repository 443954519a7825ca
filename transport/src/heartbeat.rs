//! One rhythm of pings for the whole mesh.
//!
//! Each member proves its links each heartbeat. If every pair had its own rhythm, a member with n links would wake 2n
//! times a heartbeat. One half is for answers to its own pings, the other for the pings of others. Therefore a ping is
//! a *beat* if the receiver's own last ping is half a heartbeat old. On a beat the receiver sends all its pings at
//! once, so the members' rhythms fall into one. The urgent messages of the layers above are beats too, so pings travel
//! together with the leader's heartbeats. An idle member then wakes once a heartbeat.
//!
//! A mesh of n members has n(n - 1) pings. In a large mesh each link therefore has fewer of them, and may be silent for
//! longer. Members of different opinions about the size still get along, because each ping has its answer.

use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use overlay::FANOUT;

use crate::signal::Signal;

/// The time for which a member of a large mesh settles after its start. Members that start together on one machine are
/// too busy with handshakes to answer pings. A peer that gave them up would only cause more handshakes.
const SETTLING: Duration = Duration::from_secs(30);

/// The most links for which a settling member slows its pings before it has them.
const MAX_EXPECTED_LINKS: usize = 200;

/// The number of times that a ping or its echo waits for the turn of a task, with as much again to spare.
const TURNS: u32 = 8;

/// The rhythm. The reader of a link strikes a beat, and the pulse hears it.
#[derive(Debug)]
pub(crate) struct Heartbeat {
    interval: Duration,
    settled_at: Instant,
    links: AtomicU32,
    /// True if the mesh has more peers than a member pings each heartbeat.
    is_large: AtomicBool,
    /// The time that a task waits for its turn, in microseconds.
    lag: AtomicU64,
    struck: Signal,
}

impl Heartbeat {
    pub(crate) fn new(interval: Duration) -> Self {
        Self {
            interval,
            settled_at: Instant::now() + SETTLING,
            links: AtomicU32::new(0),
            is_large: AtomicBool::new(false),
            lag: AtomicU64::new(0),
            struck: Signal::default(),
        }
    }

    /// Notes the number of links, and that of other peers in the mesh. A newcomer soon knows more peers than it has
    /// links.
    pub(crate) fn set_size(&self, links: usize, peers: usize) {
        // While silence is forgiven anyway, it pings at the pace of the finished mesh. That ends in time for a member
        // which keeps few links to prove them at its own pace.
        let is_early = peers > FANOUT && Instant::now() + SETTLING / 3 < self.settled_at;
        let expected = if is_early { links.max(peers.min(MAX_EXPECTED_LINKS)) } else { links };
        self.links.store(u32::try_from(expected).unwrap_or(u32::MAX), Ordering::Relaxed);
        self.is_large.store(links.max(peers) > FANOUT, Ordering::Relaxed);
    }

    /// Notes how long a task has just waited for its turn. On a busy machine, the other ends are most likely as slow.
    pub(crate) fn set_lag(&self, lag: Duration) {
        self.lag.store(u64::try_from(lag.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// Returns the silence that ends a link. On an idle machine with a few links it is the `timeout`.
    pub(crate) fn patience(&self, timeout: Duration) -> Duration {
        let settles = self.is_large.load(Ordering::Relaxed) && Instant::now() < self.settled_at;
        let least = if settles { SETTLING } else { Duration::ZERO };
        self.stretch(timeout).max(least) + Duration::from_micros(self.lag.load(Ordering::Relaxed)) * TURNS
    }

    /// Returns a time that is right for a few links, stretched for as many as there are.
    pub(crate) fn stretch(&self, time: Duration) -> Duration {
        overlay::stretch(time, self.links.load(Ordering::Relaxed) as usize)
    }

    /// Returns the time between two pings of a link. They travel with a leader's heartbeats, so a long one is rounded up
    /// to a whole number of those. Rounding a short one would take too much of the link's patience.
    pub(crate) fn ping_interval(&self) -> Duration {
        match self.links.load(Ordering::Relaxed).div_ceil(FANOUT as u32) {
            ..=2 => self.stretch(self.interval),
            heartbeats => self.interval.saturating_mul(heartbeats),
        }
    }

    /// Returns the least age of the last ping on a link at which a beat causes another one.
    pub(crate) fn beat_age(&self) -> Duration {
        self.ping_interval() - self.answer_age()
    }

    /// Returns the least age of the last ping on a link at which a ping from the other end gets an answer.
    pub(crate) fn answer_age(&self) -> Duration {
        self.interval / 2
    }

    pub(crate) fn tick(&self) {
        self.struck.give();
    }

    /// Waits for the next beat. Only one task may wait at a time.
    pub(crate) async fn heard(&self) {
        self.struck.given().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_sends_no_more_pings_a_second_however_many_links_it_has() {
        let heartbeat = Duration::from_millis(240);
        let rhythm = Heartbeat::new(heartbeat);
        for (links, pause) in [(0, 240), (4, 240), (12, 240), (24, 480), (29, 720), (99, 2160)] {
            rhythm.set_size(links, links);
            assert_eq!(rhythm.ping_interval(), Duration::from_millis(pause));
            assert_eq!(rhythm.beat_age() + rhythm.answer_age(), Duration::from_millis(pause));
        }
    }

    #[test]
    fn a_member_that_lags_is_more_patient_with_others() {
        let (rhythm, timeout) = (Heartbeat::new(Duration::from_millis(250)), Duration::from_secs(1));
        assert_eq!(rhythm.patience(timeout), timeout);
        rhythm.set_lag(Duration::from_millis(50));
        assert_eq!(rhythm.patience(timeout), Duration::from_millis(1400));
        rhythm.set_lag(Duration::ZERO);
        assert_eq!(rhythm.patience(timeout), timeout);
    }

    #[test]
    fn a_new_member_of_a_large_mesh_lets_others_be_silent_until_the_mesh_has_settled() {
        let (mut rhythm, timeout) = (Heartbeat::new(Duration::from_millis(250)), Duration::from_secs(1));
        for (links, peers, new, old) in [(12, 12, 1, 1), (1, 99, 30, 1), (24, 24, 30, 2), (480, 480, 40, 40)] {
            rhythm.settled_at = Instant::now() + SETTLING;
            rhythm.set_size(links, peers);
            assert_eq!(rhythm.patience(timeout), Duration::from_secs(new));
            rhythm.settled_at = Instant::now();
            rhythm.set_size(links, peers);
            assert_eq!(rhythm.patience(timeout), Duration::from_secs(old));
        }
    }
}
