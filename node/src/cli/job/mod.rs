//! `folkmoot run --on-leader`: a command that runs while this member holds the lease.
//!
//! The member passes the deadlines of its lease to a supervisor process, and keeps its guard until that reports
//! that nothing of the command is left. The guard also tells the group how the run has ended.

mod attendant;
mod ending;

use std::ffi::OsString;
use std::path::Path;
use std::time::{Duration, Instant};

use futures::{FutureExt as _, StreamExt as _, select_biased};
use tracing::warn;
use transport::runtime::sleep;

use self::attendant::{Attendant, End};
use self::ending::Ending;
use crate::cli::options::{CommandLine, Job};
use crate::cli::process::exit::Failure;
use crate::cli::process::signals::Signals;
use crate::platform;
use crate::platform::orders::{Cause, Line, Order, Report};
use crate::platform::socket::UnixStream;
use crate::text::escape;
use crate::{Leading, Node};

/// The pause before a job starts again.
const RESTART_PAUSE: Duration = Duration::from_secs(1);

/// A job, and the connection to its supervisor.
pub(crate) struct Supervised {
    job: Job,
    stream: UnixStream,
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
    /// The command cannot be started and is not to be tried again, it cannot be stopped, or the supervisor is gone.
    pub(crate) async fn run(
        self,
        node: Node,
        socket: Option<&Path>,
        signals: &mut Signals,
    ) -> Result<Option<u8>, Failure> {
        let (job, mut line) = (self.job, Line::<Report>::new(self.stream));
        let mut stopped_under = None;
        loop {
            let guard = select_biased! {
                () = signals.next() => return Ok(Some(0)),
                _ = line.heard.next() => return Err(Failure::Supervisor),
                guard = node.leading().fuse() => guard,
            };
            let Ok(guard) = guard else { return Ok(None) };
            if stopped_under == Some(guard.fence()) {
                // The job was stopped although its lease went on, as when this process is slow to extend the deadline.
                let _ = node.forfeit(guard).await;
                continue;
            }
            let began = Instant::now();
            line.send(&start(&job, &guard, &node, socket)).await;
            match Attendant::new(&node, &guard, job.stop_after).attend(&mut line, signals).await? {
                End::Signalled(code) => return Ok(Some(code)),
                End::Ended(_, Cause::Stopped) => {
                    stopped_under = Some(guard.fence());
                    continue;
                }
                End::Ended(code, cause) => {
                    if let Some(code) = conclude(guard, Ending::of(code, cause, began.elapsed(), job.restart)) {
                        return Ok(Some(code));
                    }
                    if code != 0 {
                        warn!("the command ended with {code}, and starts again here or on another member");
                    }
                }
                End::Unstartable(source) => {
                    let program = job.command.program.clone();
                    let source = platform::job::find(&program).err().unwrap_or(source);
                    let reason = format!("its job cannot start ({source})");
                    let failure = Failure::Command { program, source };
                    if conclude(guard, Ending::new(Some(reason), failure.code(), job.restart)).is_some() {
                        return Err(failure);
                    }
                    warn!("{}", escape(&failure.to_string()));
                }
            }
            select_biased! {
                () = signals.next() => return Ok(Some(0)),
                () = sleep(RESTART_PAUSE).fuse() => {}
            }
        }
    }
}

/// Tells the operator and the group how a run has ended. Returns the exit code if the member should leave.
fn conclude(guard: Leading, Ending { failure, advice, exit }: Ending) -> Option<u8> {
    if let Some(advice) = advice {
        warn!("{advice}");
    }
    if let Some(failure) = failure {
        guard.end_with(failure);
    }
    exit
}

fn start(job: &Job, guard: &Leading, node: &Node, socket: Option<&Path>) -> Order {
    let control = socket.and_then(|path| std::path::absolute(path).ok()).map_or("none".into(), OsString::from);
    let variables = [
        ("FOLKMOOT_NAME", node.name().as_str().into()),
        ("FOLKMOOT_GROUP", node.group().into()),
        ("FOLKMOOT_CONTROL", control),
    ];
    let CommandLine { program, arguments } = job.command.clone();
    let (variables, token) =
        (variables.map(|(name, value)| (name.to_owned(), value)).into(), guard.fence().to_string());
    Order::Start { program, arguments, variables, token, until: guard.deadline(), stop_after: job.stop_after }
}
