//! Runs the application's health checks, each on a thread of its own and within its time.
//!
//! A check is the application's code, and may block. Suppose that it asks a database which hangs. The member must go on
//! sending heartbeats, and must learn in time that the check has not passed. So the check counts as failed at its
//! deadline, although its thread cannot be stopped.
//!
//! The member decides when to run a check, and what follows from its result.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::lock::Mutex;
use services::work::{CheckKind, CheckRun};
use transport::runtime;

/// A function that gets its deadline, and may block.
type Function = dyn Fn(Instant) -> Result<(), String> + Send + Sync;

/// One check. It is locked while it runs, so one that hangs costs one thread however long that lasts.
#[derive(Clone)]
pub struct Check(Arc<Mutex<Box<Function>>>);

/// A member's checks.
#[derive(Clone, Debug, Default)]
pub struct Checks {
    /// Tells whether this host could do the work.
    pub host: Option<Check>,
    /// Tells whether the running work is healthy.
    pub job: Option<Check>,
}

impl Check {
    /// Wraps a function, which is given its deadline.
    pub fn new(function: impl Fn(Instant) -> Result<(), String> + Send + Sync + 'static) -> Self {
        Self(Arc::new(Mutex::new(Box::new(function))))
    }

    /// Runs the function once. `limit` includes the wait for an earlier run that still hangs.
    async fn run(self, limit: Duration) -> Result<(), String> {
        let deadline = Instant::now() + limit;
        let running = async {
            let function = self.0.lock_owned().await;
            let ended = runtime::spawn_blocking(move || function(deadline)).await;
            ended.unwrap_or_else(|error| Err(format!("it could not run: {error}")))
        };
        // An error that comes at the deadline is reported as a timeout too.
        match runtime::timeout(limit, running).await {
            Some(Ok(())) => Ok(()),
            Some(Err(error)) if Instant::now() < deadline => Err(error),
            _ => Err(format!("it took longer than {limit:?}")),
        }
    }
}

impl Checks {
    /// Returns the future of the run that the member asks for, or `None` if there is no check of that kind.
    pub(crate) fn run(&self, run: CheckRun) -> Option<impl Future<Output = Result<(), String>> + use<>> {
        let check = if run.kind == CheckKind::Host { &self.host } else { &self.job };
        check.clone().map(|check| check.run(run.limit))
    }
}

impl fmt::Debug for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Check")
    }
}
