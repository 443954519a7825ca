//! How long a member that was unfit must keep up before it may displace a leader.
//!
//! Suppose that host a has the highest rank, and gives up the lead because its disk is slow. As a follower it may soon
//! look fit again. If it took the lead back at once, the trouble could return, and each such turn interrupts the
//! leader's work twice. So a waits for ten timeouts after it was last unfit, and four times as long for each further
//! loss of the lead, up to an hour.
//!
//! If its link was the cause, waiting proves nothing, because a follower's link has less to carry. It then also owes a
//! trial, a burst of data that shows its bandwidth.

use std::time::{Duration, Instant};

use election::Backoff;

use crate::delay::Delay;

/// The first probation, in timeouts.
const PROBATION_TIMEOUTS: u32 = 10;

/// The factor for each further loss of the lead. Each relapse interrupts the work twice, so doubling would be too gentle.
const GROWTH: u32 = 4;

/// The longest probation. After twice as long without a relapse, earlier ones are forgotten.
const MAX_PROBATION: Duration = Duration::from_secs(3_600);

/// How long after the end of its lead a member's trouble still counts as the cause. Heartbeats on a congested link can be
/// so late that the others replace a leader before it has reached a verdict on itself.
const AFTERMATH: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Default)]
pub(crate) struct Probation {
    /// When this member was last unfit.
    unfit_at: Option<Instant>,
    led_at: Option<Instant>,
    /// How often it has lost the lead for being unfit.
    falls: u32,
    /// True from a fall until it is fit again, since one handover may take several attempts.
    has_fallen: bool,
    /// True if its link was the reason. A follower's link has less to carry, so its calm proves nothing.
    owes_trial: bool,
}

impl Probation {
    /// Notes that this member leads. Call it first in each review.
    pub(crate) fn handle_leading(&mut self, now: Instant) {
        self.led_at = Some(now);
    }

    pub(crate) fn handle_unfit(&mut self, is_congested: bool, now: Instant) {
        if !self.was_unfit_within(MAX_PROBATION * 2, now) {
            self.falls = 0;
        }
        // A debt that has lapsed must not come back with this new date.
        self.owes_trial = self.owes_trial(now);
        self.unfit_at = Some(now);
        if self.led_at.is_some_and(|at| at < now && now < at + AFTERMATH) {
            self.falls = self.falls.saturating_add(u32::from(!self.has_fallen));
            self.has_fallen = true;
            self.owes_trial |= is_congested;
        }
    }

    pub(crate) fn handle_fit(&mut self) {
        self.has_fallen = false;
    }

    pub(crate) fn handle_trial_passed(&mut self) {
        self.owes_trial = false;
    }

    /// The debt lapses, because a healthy link that is merely long never passes.
    pub(crate) fn owes_trial(&self, now: Instant) -> bool {
        self.owes_trial && self.was_unfit_within(MAX_PROBATION, now)
    }

    pub(crate) fn is_running(&self, timeout: Duration, now: Instant) -> bool {
        Some(now) < self.ends(timeout)
    }

    pub(crate) fn delay(&self, timeout: Duration, now: Instant) -> Option<Delay> {
        let reason = "its disk or link has been slow, so it displaces no leader for now";
        Delay::until(self.ends(timeout)?, reason, now).or_else(|| Delay::as_long_as(self.owes_trial(now), reason))
    }

    fn ends(&self, timeout: Duration) -> Option<Instant> {
        let backoff = Backoff { first: timeout * PROBATION_TIMEOUTS, factor: GROWTH, most: MAX_PROBATION };
        Some(self.unfit_at? + backoff.after(self.falls.max(1)))
    }

    fn was_unfit_within(&self, time: Duration, now: Instant) -> bool {
        self.unfit_at.is_some_and(|at| now < at + time)
    }
}
