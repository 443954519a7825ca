//! The member's side of one run of a job: it passes deadlines to the supervisor, and watches that the job really ends.

use std::io;
use std::pin::pin;
use std::time::Duration;

use futures::future::OptionFuture;
use futures::{FutureExt as _, StreamExt as _, select_biased};
use tracing::{error, info};
use transport::clock::uptime;
use transport::runtime::{sleep, timeout};

use crate::cli::logs::diagnostics;
use crate::cli::process::exit::Failure;
use crate::cli::process::signals::Signals;
use crate::platform::orders::{Cause, Line, Order, Report};
use crate::text::escape;
use crate::{Leading, Node, platform};

/// The time in which a killed job must be gone. Freeing much memory on a busy host takes seconds.
const DYING: Duration = Duration::from_secs(15);

/// The longest wait for room on the line to the supervisor, which has none only if it has been paused for long.
const SEND_TIMEOUT: Duration = Duration::from_millis(100);

/// The end of one run of a job.
pub(super) enum End {
    Ended(u8, Cause),
    /// A signal asked this process to end, and the job has ended with this code.
    Signalled(u8),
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

pub(super) struct Attendant<'a> {
    node: &'a Node,
    guard: &'a Leading,
    stop_after: Duration,
    head: Option<u32>,
    /// The last deadline that the supervisor was given.
    until: Duration,
    stage: Stage,
    is_signalled: bool,
}

impl<'a> Attendant<'a> {
    pub(super) fn new(node: &'a Node, guard: &'a Leading, stop_after: Duration) -> Self {
        Self {
            node,
            guard,
            stop_after,
            head: None,
            until: guard.deadline(),
            stage: Stage::Running,
            is_signalled: false,
        }
    }

    /// Keeps the supervisor informed until nothing of the command is left.
    ///
    /// # Errors
    ///
    /// The supervisor is gone, or this process should end and the command cannot be stopped.
    pub(super) async fn attend(mut self, line: &mut Line<Report>, signals: &mut Signals) -> Result<End, Failure> {
        while !(self.is_signalled && self.stage == Stage::Unstoppable) {
            let guard = self.guard;
            let mut renewed = pin!(OptionFuture::from((self.stage == Stage::Running).then(|| guard.nap().fuse())));
            let due = if let Stage::Terminating(at) | Stage::Killing(at) = self.stage { Some(at) } else { None };
            let mut overdue = pin!(OptionFuture::from(due.map(|at| sleep(at.saturating_sub(uptime())).fuse())));
            select_biased! {
                report = line.heard.next() => {
                    let Some(report) = report else { return Err(self.stop_orphans().await) };
                    if let Some(end) = self.handle_report(report).await {
                        return Ok(end);
                    }
                }
                () = signals.next() => {
                    self.is_signalled = true;
                    self.stop(line).await;
                }
                is_valid = renewed => if is_valid == Some(true) {
                    self.until = guard.deadline();
                    timeout(SEND_TIMEOUT, line.send(&Order::Extend(self.until))).await;
                } else {
                    self.stop(line).await;
                    self.tell_why().await;
                },
                _ = overdue => self.escalate().await,
            }
        }
        Err(Failure::Unstoppable)
    }

    async fn handle_report(&mut self, report: Report) -> Option<End> {
        match report {
            Report::Started(id) => {
                info!(id, fence = %self.guard.fence(), "the command runs");
                self.head = Some(id);
            }
            Report::Stopping(kill_at) if self.stage == Stage::Running => self.stage = Stage::Terminating(kill_at),
            Report::Stopping(_) => {}
            Report::Unstoppable => {
                self.give_up("killing it is not permitted, as under sudo, so run the member as the job's user").await;
            }
            Report::Failed(number) => return Some(End::Unstartable(io::Error::from_raw_os_error(number))),
            Report::Ended { code, cause } => {
                if self.stage == Stage::Unstoppable {
                    diagnostics::tell("the command has ended at last, so this member may work again");
                    let _ = self.node.set_obstruction(None).await;
                }
                return Some(if self.is_signalled { End::Signalled(code) } else { End::Ended(code, cause) });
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
            self.stage = Stage::Killing(uptime() + DYING);
            return;
        }
        self.give_up("its end is not confirmed long after SIGKILL, so a process or the supervisor hangs").await;
    }

    async fn give_up(&mut self, why: &str) {
        self.stage = Stage::Unstoppable;
        let head = self.head.map(|head| format!(", in or below process group {head}")).unwrap_or_default();
        error!("cannot stop the command: {why}. A successor starts anyway, so end its processes now{head}");
        let reason = "it cannot stop its last job, which may still be running beside the next";
        let _ = self.node.set_obstruction(Some(reason.into())).await;
    }

    async fn tell_why(&self) {
        let members = self.node.work().await.map(|work| work.members).unwrap_or_default();
        let own = members.into_iter().find(|member| member.is_faulty && member.name == *self.node.name());
        let why = own.map_or("the lease has ended".into(), |own| own.to_string());
        diagnostics::tell(&format!("{}, so the command is stopped", escape(&why)));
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
