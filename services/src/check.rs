//! When a health check runs, and the verdict that its results add up to.
//!
//! The operator can give two checks: one of whether the host is fit to lead, and one of whether the running job is
//! well. Suppose that a job serves HTTP and hangs. Its process lives, so only its check shows the trouble. [`Check`]
//! asks the driver for a run at each interval, and three failures in a row make the verdict. A job needs time to start,
//! so its failures do not count until it has passed once or its start period is over.

use std::time::{Duration, Instant};

/// The number of failures in a row that make a verdict. One success lifts it.
const MAX_FAILURES: u8 = 3;

/// The time in which a job may start up: until it has passed its check once, failures count only after this.
const START_PERIOD: Duration = Duration::from_secs(60);

/// The least of it that a job gets which has failed its check before.
const MIN_START_PERIOD: Duration = Duration::from_secs(5);

/// The kinds of check.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum CheckKind {
    /// Whether this member may lead. It runs always.
    Host,
    /// Whether the running work is well. It runs only while that does.
    Job,
}

/// One run of a check. The driver must end it, and report a failure, once its time is up.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CheckRun {
    /// The check to run.
    pub kind: CheckKind,
    /// How long it may take.
    pub limit: Duration,
    began: Instant,
}

/// The runs of one check, which never overlap. So a pause of the process costs one failure at most.
#[derive(Clone, Debug)]
pub(crate) struct Check {
    kind: CheckKind,
    interval: Duration,
    /// The start of the run under way, or of the next.
    at: Instant,
    is_running: bool,
    started: Instant,
    /// Until the check first passes, failures count only after this time.
    start_period: Duration,
    /// The time until it first passed.
    startup: Option<Duration>,
    failures: u8,
    /// The last failure.
    reason: Option<String>,
}

impl Check {
    pub(crate) fn new(kind: CheckKind, interval: Duration, now: Instant) -> Self {
        let (at, start_period) = match kind {
            CheckKind::Host => (now, Duration::ZERO),
            CheckKind::Job => (now + interval.min(START_PERIOD), START_PERIOD),
        };
        Self {
            kind,
            interval,
            at,
            is_running: false,
            started: now,
            start_period,
            startup: None,
            failures: 0,
            reason: None,
        }
    }

    /// Gives a job only twice the time in which it has started before, or without that, the whole start period.
    pub(crate) fn expect_startup(&mut self, startup: Option<Duration>) {
        self.start_period = startup.map_or(START_PERIOD, |time| (time * 2).clamp(MIN_START_PERIOD, START_PERIOD));
    }

    pub(crate) fn poll(&mut self, now: Instant) -> Option<CheckRun> {
        self.poll_timeout().filter(|due| *due <= now)?;
        self.at = now;
        self.is_running = true;
        Some(CheckRun { kind: self.kind, limit: self.interval, began: now })
    }

    pub(crate) fn handle_result(&mut self, run: CheckRun, result: Result<(), String>, now: Instant) {
        // The run may belong to an earlier start of the job.
        if !self.is_running || run.began != self.at {
            return;
        }
        self.at += self.interval;
        self.is_running = false;
        if result.is_ok() {
            self.startup.get_or_insert(now - self.started);
        }
        let counts = result.is_err() && (self.has_passed() || self.started + self.start_period <= now);
        self.failures = if counts { self.failures.saturating_add(1) } else { 0 };
        // A verdict keeps its first reason, so that one which varies is not announced again and again.
        if self.failures <= MAX_FAILURES {
            self.reason = result.err();
        }
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        (!self.is_running).then_some(self.at)
    }

    pub(crate) fn has_passed(&self) -> bool {
        self.startup.is_some()
    }

    pub(crate) fn startup(&self) -> Option<Duration> {
        self.startup
    }

    pub(crate) fn has_verdict(&self) -> bool {
        self.failures >= MAX_FAILURES
    }

    /// Returns why the check does not count as passing, if it does not.
    pub(crate) fn objection(&self) -> Option<String> {
        let kind = if self.kind == CheckKind::Host { "host" } else { "job" };
        (self.has_verdict() || !self.has_passed()).then(|| match &self.reason {
            Some(reason) => format!("its {kind} check fails ({reason})"),
            None => format!("its {kind} check has not passed yet"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: Duration = Duration::from_secs(2);

    /// Runs a check with these results (`+` or `-`), and returns for each whether it objects (`x`) or not (`.`), or has a
    /// verdict (`X`).
    fn outcomes(kind: CheckKind, results: &str) -> String {
        let mut check = Check::new(kind, INTERVAL, testkit::start());
        let outcome = |result| {
            let now = check.poll_timeout().unwrap();
            let run = check.poll(now).unwrap();
            assert_eq!(check.poll(now + INTERVAL * 9), None, "runs overlap");
            check.handle_result(run, if result == '+' { Ok(()) } else { Err("no".into()) }, now);
            if check.has_verdict() { 'X' } else { check.objection().map_or('.', |_| 'x') }
        };
        results.chars().map(outcome).collect()
    }

    #[test]
    fn a_host_must_pass_once_and_then_three_failures_in_a_row_make_a_verdict() {
        assert_eq!(outcomes(CheckKind::Host, "-+--+----+"), "x......XX.");
    }

    #[test]
    fn a_job_that_has_never_passed_gets_a_minute() {
        assert_eq!(outcomes(CheckKind::Job, &"-".repeat(32)), "x".repeat(31) + "X");
        assert_eq!(outcomes(CheckKind::Job, "----+---"), "xxxx...X");
    }
}
