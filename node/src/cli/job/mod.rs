//! `folkmoot run --on-leader`: a command that runs while this member holds the lease.
//!
//! The member passes the deadlines of its lease to a supervisor process, and keeps its guard until that reports
//! that nothing of the command is left.

mod restarts;

use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::pin::pin;
use std::time::{Duration, Instant};

use futures::future::OptionFuture;
use futures::{FutureExt as _, StreamExt as _, select_biased};
use tracing::{info, warn};
use transport::runtime::sleep;

use self::restarts::{Next, RESTART_PAUSE, Restarts};
use crate::cli::logs::diagnostics;
use crate::cli::options::{CommandLine, Job};
use crate::cli::process::exit::Failure;
use crate::cli::process::signals::Signals;
use crate::platform;
use crate::platform::orders::{Line, Order, Report};
use crate::platform::socket::UnixStream;
use crate::{Ended, Leading, Node};

/// The time between two looks at the leader while this member waits for the lease.
const OUTSIDER_INTERVAL: Duration = Duration::from_secs(2);

/// A job, and the connection to its supervisor.
pub(crate) struct Supervised {
    job: Job,
    stream: UnixStream,
}

/// The end of one run of a job.
enum End {
    /// It ended by itself with this code.
    Own(u8),
    /// The lease was lost.
    Deposed,
    /// A signal asked this process to end.
    Signalled(u8),
}

impl Supervised {
    /// Starts the supervisor. The command inherits what this process has at that moment, such as its umask and limits.
    ///
    /// # Errors
    ///
    /// The command cannot be run, which had better show now than at a failover.
    pub(crate) fn prepare(job: Job) -> Result<Self, Failure> {
        let program = &job.command.program;
        platform::job::find(program).map_err(|source| Failure::Command { program: program.clone(), source })?;
        let stream = platform::job::start_supervisor();
        Ok(Self { job, stream: stream.map_err(|source| Failure::System { what: "start a supervisor", source })? })
    }

    /// Runs the job whenever the member leads. Returns the exit code when the member should leave, or `None` if it has left.
    ///
    /// # Errors
    ///
    /// The command cannot be started, or the supervisor is gone.
    pub(crate) async fn run(
        self,
        node: Node,
        socket: Option<&Path>,
        signals: &mut Signals,
    ) -> Result<Option<u8>, Failure> {
        let (job, mut line) = (self.job, Line::<Report>::new(self.stream));
        let mut restarts = Restarts::new(job.restart);
        loop {
            let guard = select_biased! {
                () = signals.next() => return Ok(Some(0)),
                _ = line.heard.next() => return Err(Failure::Supervisor),
                guard = node.leading().fuse() => guard,
                ended = watch_for_outsiders(&node).fuse() => Err(ended),
            };
            let Ok(guard) = guard else { return Ok(None) };
            let began = Instant::now();
            line.send(&start(&job, &guard, &node, socket)).await;
            let code = match attend(&job, guard, &mut line, signals).await? {
                End::Own(code) => code,
                End::Signalled(code) => return Ok(Some(code)),
                End::Deposed => continue,
            };
            match restarts.handle_end(code, began.elapsed()) {
                Next::Exit => return Ok(Some(code)),
                Next::Restart if code == 0 => {}
                Next::Restart => warn!("the command ended with {code}, and starts again"),
                Next::StepDown => {
                    warn!("the command ended with {code} and keeps failing, so this member steps down");
                    node.step_down(None).await.map_or_else(|error| warn!("{error}"), drop);
                }
            }
            select_biased! {
                () = signals.next() => return Ok(Some(0)),
                () = sleep(RESTART_PAUSE).fuse() => {}
            }
        }
    }
}

/// Warns when a member leads that probably has no job, such as somebody's chat. Returns when this member has left.
async fn watch_for_outsiders(node: &Node) -> Ended {
    let mut known = None;
    loop {
        sleep(OUTSIDER_INTERVAL).await;
        let Ok(outsider) = node.leading_outsider().await else { return Ended };
        if let Some(name) = outsider.as_ref().filter(|_| outsider != known) {
            warn!(
                "{name} leads and is no voter: unless it has this job too, the job runs nowhere, so give the members with the job a higher --priority"
            );
        }
        known = outsider;
    }
}

fn start(job: &Job, guard: &Leading, node: &Node, socket: Option<&Path>) -> Order {
    let control = socket.and_then(|path| std::path::absolute(path).ok()).map_or("none".into(), OsString::from);
    let variables = [
        ("FOLKMOOT_FENCE", guard.fence().to_string().into()),
        ("FOLKMOOT_NAME", node.name().as_str().into()),
        ("FOLKMOOT_GROUP", node.group().into()),
        ("FOLKMOOT_CONTROL", control),
    ];
    let CommandLine { program, arguments } = job.command.clone();
    let variables = variables.map(|(name, value)| (name.to_owned(), value)).into();
    Order::Start { program, arguments, variables, until: guard.deadline(), stop_after: job.stop_after }
}

/// Keeps the supervisor informed until nothing of the command is left, and only then drops the guard.
async fn attend(job: &Job, guard: Leading, line: &mut Line<Report>, signals: &mut Signals) -> Result<End, Failure> {
    let (mut head, mut until, mut is_signalled, mut is_stopping) = (None, guard.deadline(), false, false);
    loop {
        let mut renewed = pin!(OptionFuture::from((!is_stopping).then(|| guard.nap().fuse())));
        let order = select_biased! {
            report = line.heard.next() => match report {
                Some(Report::Started(id)) => {
                    info!(id, fence = %guard.fence(), "the command runs");
                    head = Some(id);
                    continue;
                }
                Some(Report::Ended { code, .. }) if is_signalled => return Ok(End::Signalled(code)),
                Some(Report::Ended { code, is_own: true }) => return Ok(End::Own(code)),
                Some(Report::Ended { .. }) => return Ok(End::Deposed),
                Some(Report::Failed(number)) => {
                    let source = io::Error::from_raw_os_error(number);
                    return Err(Failure::Command { program: job.command.program.clone(), source });
                }
                None => break,
            },
            () = signals.next() => {
                is_signalled = true;
                Order::Stop
            }
            is_valid = renewed => if is_valid == Some(true) { Order::Extend(guard.deadline()) } else {
                diagnostics::tell("the lease has ended, so the command is stopped");
                Order::Stop
            },
        };
        line.send(&order).await;
        match order {
            Order::Extend(later) => until = later,
            _ => is_stopping = true,
        }
    }
    // A successor counts the stopping time from the end of the lease, not from the supervisor's death.
    platform::job::stop_orphans(head, until.min(transport::clock::uptime()) + job.stop_after).await;
    Err(Failure::Supervisor)
}
