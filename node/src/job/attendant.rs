//! Attends one run of a command that may run only while this process holds the leader's lease or a named lock.
//!
//! The command is the child of a separate supervisor process, which stops it at a deadline even if this process hangs.
//! So the [`Attendant`] passes on each later deadline as the [`Tenure`] is renewed, and orders a stop when the tenure
//! is lost or a signal comes. It returns only when nothing of the command is left, or when it has to give up.
//!
//! The supervisor can fail too. So the attendant follows the [`Stage`] of a stop by its own clock, kills the process
//! group itself when the time is over, and reports a command that survives even that. If the supervisor dies, it stops
//! the orphans.

use std::io;
use std::pin::pin;
use std::time::Duration;

use futures::future::OptionFuture;
use futures::{FutureExt as _, StreamExt as _, select_biased};
use group::service::Stoppability;
use tracing::{error, info};
use transport::clock::uptime;
use transport::runtime::{sleep, timeout};

use crate::platform;
use crate::platform::job::Terminal;
use crate::platform::orders::{Cause, Line, Order, Report};
use crate::process::exit::Failure;
use crate::process::signals::Signals;

const LOG_TARGET: &str = "node::cli::job::attendant";

/// The time in which a killed job must be gone. Freeing much memory on a busy host takes seconds.
const DYING: Duration = Duration::from_secs(15);

/// The longest wait for room on the line to the supervisor, which has none only if it has been paused for long.
const SEND_TIMEOUT: Duration = Duration::from_millis(100);

const NOT_PERMITTED: &str = "killing it is not permitted, as under sudo, so run the member as the job's user";

const HANGS: &str = "its end is not confirmed long after SIGKILL, so a process or the supervisor hangs";

/// The end of one run of a job.
pub(super) enum End {
    Ended(u8, Cause),
    /// A signal asked this process to end, and the job has ended with this code.
    Signalled(u8, Cause),
    Unstartable(io::Error),
}

/// How far the stopping of a job has come. Each time is an uptime at which the next stage begins.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Running,
    Terminating(Duration),
    Killing(Duration),
    Unstoppable,
}

/// What entitles a job to run: the lease, or a named lock.
pub(crate) trait Tenure {
    /// True if nobody else gets it while this process stays, and is not permitted to stop the job.
    const STAYS_WITH_JOB: bool = false;

    /// Returns its fencing token.
    fn token(&self) -> String;

    /// Returns its end as an uptime.
    fn deadline(&self) -> Duration;

    /// Waits until that may have changed. Returns false if it has ended.
    async fn nap(&mut self) -> bool;

    /// Tells the operator why the job is being stopped.
    async fn explain_loss(&self) {}

    /// Notes that this process has been asked to end, which it does once the job has stopped.
    async fn prepare_to_leave(&self) {}

    /// Notes whether the system permits this process to stop the job.
    async fn set_stoppability(&self, _: Stoppability) {}

    /// Notes that the job cannot be stopped for whatever reason, or has ended after all.
    async fn set_stuck(&self, _is_stuck: bool) {}
}

enum Happening {
    Report(Option<Report>),
    Signal,
    Renewed(bool),
    Overdue,
}

pub(super) struct Attendant<'a, T> {
    tenure: &'a mut T,
    stop_after: Duration,
    head: Option<u32>,
    /// The last deadline that the supervisor was given.
    until: Duration,
    stage: Stage,
    /// What the supervisor has last reported.
    stoppability: Stoppability,
    is_signalled: bool,
    terminal: Option<&'a mut Terminal>,
    /// True if the job is being stopped because it cannot have the terminal.
    lacks_terminal: bool,
}

impl<'a, T: Tenure> Attendant<'a, T> {
    pub(super) fn new(tenure: &'a mut T, stop_after: Duration, terminal: Option<&'a mut Terminal>) -> Self {
        Self {
            until: tenure.deadline(),
            tenure,
            stop_after,
            head: None,
            stage: Stage::Running,
            stoppability: Stoppability::Stoppable,
            is_signalled: false,
            terminal,
            lacks_terminal: false,
        }
    }

    /// Keeps the supervisor informed until nothing of the command is left.
    ///
    /// # Errors
    ///
    /// The supervisor is gone, or this process should end and the command cannot be stopped.
    pub(super) async fn attend(mut self, line: &mut Line<Report>, signals: &mut Signals) -> Result<End, Failure> {
        while !(self.is_signalled && self.stage == Stage::Unstoppable) {
            match self.next(line, signals).await {
                Happening::Report(None) => return Err(self.stop_orphans().await),
                Happening::Report(Some(report)) => {
                    if let Some(end) = self.handle_report(report, line).await {
                        return Ok(end);
                    }
                }
                Happening::Signal => {
                    self.is_signalled = true;
                    self.stop(line).await;
                    self.tenure.prepare_to_leave().await;
                }
                Happening::Renewed(true) => {
                    self.until = self.tenure.deadline();
                    timeout(SEND_TIMEOUT, line.send(&Order::Extend(self.until))).await;
                }
                Happening::Renewed(false) => {
                    info!(target: LOG_TARGET, id = self.head, "stopping the command, whose right to run has ended");
                    self.stop(line).await;
                    self.tenure.explain_loss().await;
                }
                Happening::Overdue => self.escalate().await,
            }
        }
        Err(Failure::Unstoppable)
    }

    async fn next(&mut self, line: &mut Line<Report>, signals: &mut Signals) -> Happening {
        let mut renewed = pin!(OptionFuture::from((self.stage == Stage::Running).then(|| self.tenure.nap().fuse())));
        let due = if let Stage::Terminating(at) | Stage::Killing(at) = self.stage { Some(at) } else { None };
        let mut overdue = pin!(OptionFuture::from(due.map(|at| sleep(at.saturating_sub(uptime())).fuse())));
        select_biased! {
            report = line.heard.next() => Happening::Report(report),
            () = signals.next() => Happening::Signal,
            is_valid = renewed => Happening::Renewed(is_valid == Some(true)),
            _ = overdue => Happening::Overdue,
        }
    }

    async fn handle_report(&mut self, report: Report, line: &Line<Report>) -> Option<End> {
        match report {
            Report::Started(id) => {
                info!(target: LOG_TARGET, id, fence = self.tenure.token(), "the command runs");
                self.head = Some(id);
                if let Some(terminal) = &mut self.terminal {
                    terminal.handle_started(id);
                }
            }
            Report::Terminal(event) => {
                let is_served = self.terminal.as_mut().is_some_and(|terminal| terminal.handle_event(event));
                // After a suspension of this process, the report may be about a job whose time has run out since.
                if !is_served && uptime() < self.until {
                    self.lacks_terminal = true;
                    self.stop(line).await;
                }
            }
            Report::Stopping(kill_at) if self.stage == Stage::Running => self.stage = Stage::Terminating(kill_at),
            Report::Stopping(_) => {}
            Report::Stoppability(Stoppability::Unstoppable) => self.give_up(Stoppability::Unstoppable).await,
            // Once this process has given up, a late doubt is no news.
            Report::Stoppability(Stoppability::Uncertain) if self.stage == Stage::Unstoppable => {}
            Report::Stoppability(stoppability) => self.set_stoppability(stoppability).await,
            Report::Failed(number) => return Some(End::Unstartable(io::Error::from_raw_os_error(number))),
            Report::Ended { code, cause } => {
                info!(target: LOG_TARGET, id = self.head, code, ?cause, "the command has ended");
                // The bar goes first, or the member would hand over for it as soon as it may.
                if self.stage == Stage::Unstoppable {
                    self.tenure.set_stuck(false).await;
                }
                self.set_stoppability(Stoppability::Stoppable).await;
                let cause = if self.lacks_terminal && cause == Cause::Stopped { Cause::UsedTerminal } else { cause };
                return Some(if self.is_signalled { End::Signalled(code, cause) } else { End::Ended(code, cause) });
            }
        }
        None
    }

    async fn stop(&mut self, line: &Line<Report>) {
        if self.stage == Stage::Running {
            self.stage = Stage::Terminating(self.kill_at());
            timeout(SEND_TIMEOUT, line.send(&Order::Stop)).await;
        }
    }

    async fn escalate(&mut self) {
        if let Stage::Terminating(_) = self.stage {
            self.head.into_iter().for_each(platform::job::kill_group);
            info!(target: LOG_TARGET, id = self.head, "killed the command, whose stopping time is over");
            self.stage = Stage::Killing(uptime() + DYING);
            return;
        }
        // Without a refusal, the job may hang on a dead disk. Waiting for that would block every failover.
        let was_refused = self.stoppability != Stoppability::Stoppable;
        self.give_up(if was_refused { Stoppability::Unstoppable } else { Stoppability::Stoppable }).await;
    }

    /// Reports a job that has outlived SIGKILL, whether the system has refused that signal or not.
    async fn give_up(&mut self, stoppability: Stoppability) {
        self.stage = Stage::Unstoppable;
        self.set_stoppability(stoppability).await;
        self.tenure.set_stuck(true).await;

        let is_refused = stoppability == Stoppability::Unstoppable;
        let why = if is_refused { NOT_PERMITTED } else { HANGS };
        let outlook = if is_refused && T::STAYS_WITH_JOB && !self.is_signalled {
            "If this member still leads, it keeps the lease. Otherwise a successor starts anyway"
        } else {
            "A successor starts anyway"
        };
        let head = self.head.map(|head| format!(", in or below process group {head}")).unwrap_or_default();
        error!(target: LOG_TARGET, "cannot stop the command: {why}. {outlook}, so end its processes now{head}");
    }

    async fn set_stoppability(&mut self, stoppability: Stoppability) {
        if stoppability != self.stoppability {
            self.stoppability = stoppability;
            self.tenure.set_stoppability(stoppability).await;
        }
    }

    async fn stop_orphans(&self) -> Failure {
        let kill_at = self.kill_at();
        let stopping = platform::job::stop_orphans(self.head, kill_at);
        let stopped = timeout(kill_at.saturating_sub(uptime()) + DYING, stopping).await;
        if stopped == Some(true) { Failure::Supervisor } else { Failure::Unstoppable }
    }

    /// A successor counts the stopping time from the end of the lease, however late this member notices that.
    fn kill_at(&self) -> Duration {
        self.until.min(uptime()) + self.stop_after
    }
}
