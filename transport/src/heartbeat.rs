//! Decides how often links are pinged, and how long a link may be silent. `supervisor` runs the timer that acts on
//! both.
//!
//! By default each link is pinged every 250 ms (the *heartbeat*), and may go for a second (the *timeout*) without an
//! answer. [`Heartbeat::adaptive_timeout`] lengthens that timeout in a large mesh and on a busy machine.
//! `overlay::Liveness` lengthens it further for a single link that is slow.
//!
//! # One rhythm
//!
//! If every link had its own timer, a member with n links would wake 2n times a heartbeat: for the answers to its own
//! pings, and for the pings of others. Wake-ups are what an idle member costs (decision 29 in `docs/decisions`). So it
//! sends all its pings at once, on a *beat*. When host a's ping arrives at host b, and b's own ping is due within half
//! a heartbeat anyway, that is a beat for b. In this way the members fall into step. An urgent multicast is a beat too,
//! so the pings travel with a leader's heartbeats, and an idle member wakes once a heartbeat.
//!
//! # Large meshes
//!
//! A mesh of n members has n(n - 1) pings in each round. With more than [`FANOUT`] links a member therefore pings each
//! one more rarely, and lets it be silent for longer in proportion. Two members may disagree about the size of the
//! mesh. They still get along, because the one that pings more often gets an answer to each ping.

use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use overlay::FANOUT;

use crate::signal::Signal;

/// The time after its start during which a member of a large mesh *settles*, and tolerates as long a silence. Members
/// that start together on one machine are too busy with handshakes to answer pings. Giving them up would only cause
/// more handshakes.
const SETTLING: Duration = Duration::from_secs(30);

/// The most links that a settling member anticipates when it slows its pings.
const MAX_EXPECTED_LINKS: usize = 200;

/// How many times this machine's lag is added to the timeout. It is the number of times that a ping or its echo waits
/// for the turn of a task, with as much again to spare.
const TURNS: u32 = 8;

/// The timing of pings, which all links of a mesh share.
#[derive(Debug)]
pub(crate) struct Heartbeat {
    /// The configured heartbeat.
    interval: Duration,
    /// The end of the [`SETTLING`] time.
    settled_at: Instant,
    /// The number of links to which the intervals are scaled. While the member settles, it includes expected ones.
    links: AtomicU32,
    /// True if this member has more than [`FANOUT`] links, or knows of more peers than that.
    is_large: AtomicBool,
    /// The time that a task last had to wait for its turn, in microseconds.
    lag: AtomicU64,
    /// The signal of a beat, for which the supervisor waits.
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
        // While silence is tolerated anyway, a newcomer pings at the pace of the finished mesh. It stops that for the
        // last third of the settling time, so that a member which keeps few links can prove them at its own pace before
        // the short timeout applies.
        let is_early = peers > FANOUT && Instant::now() + SETTLING / 3 < self.settled_at;
        let expected = if is_early { links.max(peers.min(MAX_EXPECTED_LINKS)) } else { links };
        self.links.store(u32::try_from(expected).unwrap_or(u32::MAX), Ordering::Relaxed);
        self.is_large.store(links.max(peers) > FANOUT, Ordering::Relaxed);
    }

    /// Notes how long a task has just waited for its turn. On a busy machine, the other ends are most likely as slow.
    pub(crate) fn set_lag(&self, lag: Duration) {
        self.lag.store(u64::try_from(lag.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// Returns how long a link may go without a proof of life. On an idle machine with a few links this is `timeout`.
    pub(crate) fn adaptive_timeout(&self, timeout: Duration) -> Duration {
        let is_settling = self.is_large.load(Ordering::Relaxed) && Instant::now() < self.settled_at;
        let least = if is_settling { SETTLING } else { Duration::ZERO };
        let for_size = self.stretch(timeout).max(least);
        let lag = Duration::from_micros(self.lag.load(Ordering::Relaxed));
        for_size + lag * TURNS
    }

    /// Scales a time that suits up to [`FANOUT`] links in proportion to their actual number.
    pub(crate) fn stretch(&self, time: Duration) -> Duration {
        overlay::stretch(time, self.links.load(Ordering::Relaxed) as usize)
    }

    /// Returns the time between two pings on one link.
    pub(crate) fn ping_interval(&self) -> Duration {
        let heartbeats = self.links.load(Ordering::Relaxed).div_ceil(FANOUT as u32);
        if heartbeats <= 2 {
            // Rounding up so short an interval would use too much of the time for which the link may be silent.
            self.stretch(self.interval)
        } else {
            // A whole number of heartbeats lets the pings travel with those of a leader.
            self.interval.saturating_mul(heartbeats)
        }
    }

    /// Returns how old a link's last ping must be for a beat to send another. This is half a heartbeat less than the
    /// interval, so that a member can ping early to fall into step with the others.
    pub(crate) fn beat_age(&self) -> Duration {
        self.ping_interval() - self.answer_age()
    }

    /// Returns how old a link's last ping must be for a ping from the other end to get an answer.
    pub(crate) fn answer_age(&self) -> Duration {
        self.interval / 2
    }

    /// Signals a beat: the supervisor wakes, and sends the pings that are due or nearly due.
    pub(crate) fn signal_beat(&self) {
        self.struck.give();
    }

    /// Waits for the next beat. Only one task may wait at a time.
    pub(crate) async fn next_beat(&self) {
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
        assert_eq!(rhythm.adaptive_timeout(timeout), timeout);
        rhythm.set_lag(Duration::from_millis(50));
        assert_eq!(rhythm.adaptive_timeout(timeout), Duration::from_millis(1400));
        rhythm.set_lag(Duration::ZERO);
        assert_eq!(rhythm.adaptive_timeout(timeout), timeout);
    }

    #[test]
    fn a_new_member_of_a_large_mesh_lets_others_be_silent_until_the_mesh_has_settled() {
        let (mut rhythm, timeout) = (Heartbeat::new(Duration::from_millis(250)), Duration::from_secs(1));
        for (links, peers, new, old) in [(12, 12, 1, 1), (1, 99, 30, 1), (24, 24, 30, 2), (480, 480, 40, 40)] {
            rhythm.settled_at = Instant::now() + SETTLING;
            rhythm.set_size(links, peers);
            assert_eq!(rhythm.adaptive_timeout(timeout), Duration::from_secs(new));
            rhythm.settled_at = Instant::now();
            rhythm.set_size(links, peers);
            assert_eq!(rhythm.adaptive_timeout(timeout), Duration::from_secs(old));
        }
    }
}
