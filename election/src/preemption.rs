//! The *hold*: how long a peer that outranks its leader waits before it asks for the lead.
//!
//! In the original bully algorithm, such a peer takes over as soon as it is back. Suppose that Ada has the highest rank
//! and a loose cable. She would take the lead at each return and be lost again soon after, and all members would elect
//! twice each time. So she waits first. Each time that she stops leading is a *fall*, and a fall within a minute of the
//! end of her last hold doubles the next one.

use std::time::{Duration, Instant};

use crate::Config;
use crate::backoff::Backoff;
use crate::config::FLAP_WINDOW;

/// The hold of this peer, and its recent falls.
///
/// A peer counts its own falls, so the others need to know nothing. A restart forgets them, but a peer that restarts
/// with a new id is a newcomer of low seniority.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Preemption {
    running: Option<Running>,
    /// The time of the latest fall.
    fall: Option<Instant>,
    /// How many falls in a row have come soon after the one before.
    doublings: u32,
    /// True from a voluntary end of this peer's lead until its next.
    pub(crate) abstains: bool,
}

/// A wait that has begun.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Running {
    since: Instant,
    length: Duration,
    ask_again_at: Option<Instant>,
}

impl Preemption {
    pub(crate) fn new() -> Self {
        Self { running: None, fall: None, doublings: 0, abstains: false }
    }

    /// Notes a fall: this peer stopped leading against its will.
    pub(crate) fn fell(&mut self, config: &Config, now: Instant) {
        self.doublings = if self.fell_lately(config, now) { self.doublings.saturating_add(1) } else { 0 };
        self.fall = Some(now);
    }

    /// Begins the wait, unless it is already running.
    pub(crate) fn start(&mut self, config: &Config, now: Instant) {
        if self.running.is_none() {
            let length = self.length(config, now);
            self.running = Some(Running { since: now, length, ask_again_at: None });
        }
    }

    /// Ends the wait, because this peer does not outrank its leader or may not lead.
    pub(crate) fn stop(&mut self) {
        self.running = None;
    }

    /// Notes that this peer has asked the leader, and is to ask again at `at`.
    pub(crate) fn ask_again(&mut self, at: Instant) {
        if let Some(running) = &mut self.running {
            running.ask_again_at = Some(at);
        }
    }

    /// Notes that the leader has changed since this peer asked.
    pub(crate) fn forget_asking(&mut self) {
        if let Some(running) = &mut self.running {
            running.ask_again_at = None;
        }
    }

    /// Returns the time to ask a leader that has been reachable since `contact`.
    pub(crate) fn ends(&self, contact: Instant) -> Option<Instant> {
        let running = self.running.as_ref()?;
        let held = running.since.max(contact) + running.length;
        Some(running.ask_again_at.map_or(held, |again| held.max(again)))
    }

    /// Returns true once the wait is over, and the answer is up to the leader.
    pub(crate) fn has_asked(&self) -> bool {
        self.running.as_ref().is_some_and(|running| running.ask_again_at.is_some())
    }

    fn length(&self, config: &Config, now: Instant) -> Duration {
        Self::doubled(config, if self.fell_lately(config, now) { self.doublings } else { 0 })
    }

    /// Returns true if the latest fall still counts against this peer.
    fn fell_lately(&self, config: &Config, now: Instant) -> bool {
        // The hold is added, because a peer that does not lead cannot fall. Otherwise the longest hold would outlast
        // the window, and the next fall would always count as the first.
        let window = FLAP_WINDOW.saturating_add(Self::doubled(config, self.doublings));
        self.fall.is_some_and(|fall| now.saturating_duration_since(fall) < window)
    }

    fn doubled(config: &Config, doublings: u32) -> Duration {
        Backoff { first: config.hold, factor: 2, most: config.hold_max }.after(doublings.saturating_add(1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_fall_within_a_minute_doubles_the_hold_up_to_its_bound() {
        let config = Config::default();
        let mut now = testkit::start();
        let mut hold = Preemption::new();
        let mut lengths = Vec::new();
        for _ in 0..8 {
            hold.fell(&config, now);
            lengths.push(hold.length(&config, now).as_secs());
            now += Duration::from_secs(59);
        }
        assert_eq!(lengths, [2, 4, 8, 16, 32, 60, 60, 60]);

        now += Duration::from_secs(5);
        hold.fell(&config, now);
        assert_eq!(hold.length(&config, now).as_secs(), 60, "it fell again as soon as its wait was over");

        now += Duration::from_secs(120);
        assert_eq!(hold.length(&config, now).as_secs(), 2, "a minute of peace");
    }

    #[test]
    fn the_hold_counts_from_the_leaders_contact_if_that_is_younger() {
        let config = Config::default();
        let start = testkit::start();
        let mut hold = Preemption::new();
        assert_eq!(hold.ends(start), None);
        hold.start(&config, start);
        let contact = start + Duration::from_secs(1);
        assert_eq!(hold.ends(start), Some(start + config.hold));
        assert_eq!(hold.ends(contact), Some(contact + config.hold));
    }
}
