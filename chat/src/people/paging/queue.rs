//! Decides what one person's queue of pages sends next, and how long it backs off after a failure.
//!
//! Each person has two queues, so that the page about a colleague's message never waits behind a storm of alerts.
//! Normally a queue sends its oldest call. With `--notify-repeat`, the queue of alerts sends all that waits as one
//! *bundle* instead, and then rests for the bundle interval.
//!
//! A failure pauses the whole queue: for 2 s, then 10 s, and so on up to a minute. If the oldest call fails again,
//! another is tried at once as a *probe*. For example, if Ana's page about `DiskFull` fails twice and the probe about
//! `HighLoad` gets through, the push service works and refuses only that text. The scheduler then quarantines its call,
//! which is retried apart from the queue. If the text is somewhere in a bundle, the queue *splits*: it sends one topic
//! at a time until the text is found.

use std::time::{Duration, Instant};

use super::open_call::{OpenCall, Position};
use crate::call::Call;
use crate::id::Person;

/// The pause after a first failure. Each further one is five times as long, up to [`MAX_PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_secs(2);

/// The longest pause after a failure.
const MAX_PAUSE: Duration = Duration::from_secs(60);

/// The longest pause while a queue has an urgent or untried call. ntfy's default limit admits one page as often.
const URGENT_PAUSE: Duration = Duration::from_secs(5);

/// How long a call from a person is urgent after it falls due. An alert never is.
const URGENT_FOR: Duration = Duration::from_secs(60);

/// The longest that failed alerts wait for failing urgent calls. Those to somebody without an address never
/// stop failing.
const MAX_DEFERRAL: Duration = Duration::from_secs(120);

/// Names one of a person's two queues.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct QueueId {
    pub(super) person: Person,
    pub(super) is_alert: bool,
}

/// What a queue remembers of its runs of the paging command. The calls that wait in it are passed in as a list.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Queue {
    /// When its latest run began.
    pub(super) served_at: Option<Instant>,
    /// When its pause began, unless a run has succeeded since.
    pub(super) failed_at: Option<Instant>,
    /// True if the next run should be a probe.
    pub(super) wants_probe: bool,
    /// True while a refused bundle is searched for the text that is to blame.
    pub(super) is_splitting: bool,
    /// When its latest bundle went out, from any pager.
    pub(super) bundled_at: Option<Instant>,
    /// The position of the newest call that was paged. A page for an older one is marked as late.
    pub(super) newest_paged: Option<Position>,
}

/// What the scheduler asks of a queue at one moment.
#[derive(Clone, Copy)]
pub(super) struct Policy {
    /// The least time between two bundles, or `None` if this queue sends each call as a page of its own.
    pub(super) bundle_interval: Option<Duration>,
    /// True if this queue should hold back its retries, so that a rate limit leaves room for the urgent calls
    /// of others.
    pub(super) defers_retries: bool,
}

impl QueueId {
    pub(super) fn of(call: &Call) -> Self {
        Self { person: call.id.person, is_alert: call.is_alert() }
    }
}

impl Queue {
    /// Picks the calls for the next run, or none if the queue must wait. Both lists have the oldest call first.
    ///
    /// The calls in `waiting` are either all quarantined, or none is.
    pub(super) fn choose<'a>(&self, mut waiting: Vec<&'a OpenCall>, policy: Policy, now: Instant) -> Vec<&'a OpenCall> {
        let is_failing = has_failing_call(&waiting);
        // A suspect text must go out alone, or it would make the other alerts fail with it.
        let is_quarantine = waiting.iter().any(|open| open.is_quarantined);
        let mut sends_one_topic = is_quarantine || (self.is_splitting && is_failing);
        if !sends_one_topic && self.is_between_bundles(&waiting, policy, now) {
            return Vec::new();
        }

        if is_failing && let Some(failed_at) = self.failed_at {
            if policy.defers_retries && now < failed_at + MAX_DEFERRAL {
                return Vec::new();
            }
            // A probe that comes later says nothing about the text, because the service may have recovered meanwhile.
            let is_probe = self.wants_probe && now < failed_at + URGENT_PAUSE;
            // A call that has fallen due since the failure ends the pause.
            let has_fresh_call = waiting.iter().any(|open| open.due > failed_at);
            if is_probe {
                // The call that has failed least on its own is the likeliest to get through.
                waiting.sort_by_key(|open| open.solo_failures);
                sends_one_topic = true;
            } else if !has_fresh_call && now < failed_at + pause_after_failure(&waiting, now) {
                return Vec::new();
            }
        }

        if policy.bundle_interval.is_none() {
            waiting.truncate(1);
        } else if sends_one_topic && let Some(first) = waiting.first() {
            let topic = first.topic();
            waiting.retain(|open| open.topic() == topic);
            // Choosing a probe has changed the order.
            waiting.sort_by_key(|open| open.position());
        }
        waiting
    }

    /// Returns true if the last bundle is so recent that the next must wait.
    fn is_between_bundles(&self, waiting: &[&OpenCall], policy: Policy, now: Instant) -> bool {
        let Some(interval) = policy.bundle_interval else { return false };
        let Some(bundled_at) = self.bundled_at else { return false };
        // Another pager's bundles renew the wait again and again, so a call that they leave out must not obey it.
        now < bundled_at + interval && !waiting.iter().any(|open| is_starved(open, interval, now))
    }
}

/// Returns true if any of these calls has failed, and is not quarantined.
pub(super) fn has_failing_call(waiting: &[&OpenCall]) -> bool {
    waiting.iter().any(|open| open.is_failing())
}

/// Returns true if any of these calls is from a person, has recently fallen due, and is not quarantined.
pub(super) fn has_urgent_call(waiting: &[&OpenCall], now: Instant) -> bool {
    waiting.iter().any(|open| !open.call.is_alert() && !open.is_quarantined && now < open.due + URGENT_FOR)
}

/// Returns true for a call that several bundles have left out, because the pager that sends them does not have it.
pub(super) fn is_starved(open: &OpenCall, bundle_interval: Duration, now: Instant) -> bool {
    open.failures == 0 && open.due + MAX_PAUSE + 2 * bundle_interval < now
}

/// Returns the usual pause after a number of failures.
pub(super) fn back_off(failures: u32) -> Duration {
    election::Backoff { first: FIRST_PAUSE, factor: 5, most: MAX_PAUSE }.after(failures.max(1))
}

/// Returns how long a queue with these calls pauses after a failure.
fn pause_after_failure(waiting: &[&OpenCall], now: Instant) -> Duration {
    let most_failures = waiting.iter().map(|open| open.failures).max().unwrap_or_default();
    let usual = back_off(most_failures);
    // A call that has never failed on its own might get through, so it should not wait long for its turn as a probe.
    let has_untried_call = waiting.iter().any(|open| open.solo_failures == 0);
    if has_untried_call || has_urgent_call(waiting, now) { usual.min(URGENT_PAUSE) } else { usual }
}
