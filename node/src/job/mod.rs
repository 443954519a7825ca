//! A command that runs while this member holds the lease (`folkmoot run --on-leader`), or once under a named lock.
//!
//! The member passes the deadlines of its lease to a supervisor process, and keeps its guard until that reports
//! that nothing of the command is left. The guard also tells the group how the run has ended.
//!
//! For example, three hosts run `folkmoot run --on-leader -- ./job.sh`, and the script must never run on two of them at
//! once. A member that hangs loses its lease, but could not stop the script, which is why the supervisor is a separate
//! process. In an orderly handover, the next leader waits for the guard, and so for the end of the script.
//!
//! [`Supervised::run()`] is the loop that waits for the lease, starts the command, and decides what follows its end.
//! [`Supervised::run_once()`] serves `folkmoot lock`.

mod attendant;
mod ending;
pub(crate) mod unused;

use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use folkmoot::text::escape;
use folkmoot::{Fence, Leading, Node};
use futures::{FutureExt as _, StreamExt as _, select_biased};
use group::service::Stoppability;
use tracing::{info, warn};
use transport::runtime::sleep;

pub(crate) use self::attendant::Tenure;
use self::attendant::{Attendant, End};
use self::ending::{Ending, Next};
use crate::logs::diagnostics::{self, PROGRESS};
use crate::options::{CommandLine, Job};
use crate::platform;
use crate::platform::job::Terminal;
use crate::platform::orders::{Cause, Line, Order, Report};
use crate::platform::socket::UnixStream;
use crate::process::exit::Failure;
use crate::process::signals::Signals;

const LOG_TARGET: &str = "node::cli::job";

/// The pause before a job starts again.
const RESTART_PAUSE: Duration = Duration::from_secs(1);

/// Brief successes are no failures, since a job may poll. A service that does nothing looks the same, though.
const ENDS_AT_ONCE: &str = "the command ended at once with 0, which counts as success, so it starts again here: if it \
                            should keep running, check its arguments";

/// A service that has ended with 0 looks like a batch that is done, and each host that it passes is one standby less.
const FINISHED: &str = "the command ended with 0, so this member stays without work until `step-down` names it: give a \
                        service --restart always, and run a batch with --once";

/// The exit code in place of 0 when the remaining processes of a command under a named lock had to be stopped.
const INCOMPLETE: u8 = 77;

const CUT_SHORT: &str = "the command ended and left processes behind, which were stopped, so its output may be incomplete: \
                         make it wait for them, raise --stop-after, or allow a daemon with --leave-running";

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
    pub(crate) fn prepare(job: Job, passes_stdin: bool) -> Result<Self, Failure> {
        let program = &job.command.program;
        platform::job::find(program).map_err(|source| Failure::Command { program: program.clone(), source })?;
        let stream = platform::job::start_supervisor(passes_stdin);
        Ok(Self { job, stream: stream.map_err(|source| Failure::System { what: "start a supervisor", source })? })
    }

    pub(crate) fn command(&self) -> &CommandLine {
        &self.job.command
    }

    /// Runs the job once. Returns its exit code, or `None` if it was stopped because its tenure ended.
    ///
    /// # Errors
    ///
    /// The command cannot be started or stopped, or the supervisor is gone.
    pub(crate) async fn run_once(
        self,
        tenure: &mut impl Tenure,
        mut terminal: Option<&mut Terminal>,
        signals: &mut Signals,
    ) -> Result<Option<u8>, Failure> {
        let job = self.job;
        let mut line = Line::<Report>::new(self.stream);
        line.send(&start(&job, tenure, Vec::new(), terminal.is_some())).await;
        let end = Attendant::new(tenure, job.stop_after, terminal.as_deref_mut()).attend(&mut line, signals).await;
        if let Some(terminal) = terminal {
            terminal.reclaim(!matches!(end, Ok(End::Ended(..=128, Cause::Exited))));
        }
        match end? {
            End::Ended(code, Cause::LeftProcesses) | End::Signalled(code, Cause::LeftProcesses) => {
                diagnostics::tell(CUT_SHORT);
                Ok(Some(if code == 0 { INCOMPLETE } else { code }))
            }
            End::Signalled(code, _) => Ok(Some(code)),
            End::Ended(_, Cause::Stopped) => Ok(None),
            End::Ended(code, cause) => {
                let Ending { advice, next, .. } = Ending::of(code, cause, Duration::ZERO, job.restart);
                advice.into_iter().for_each(diagnostics::tell);
                Ok(if let Next::Exit(code) = next { Some(code) } else { None })
            }
            End::Unstartable(source) => Err(Failure::Command { program: job.command.program, source }),
        }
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
        let job = self.job;
        let mut line = Line::<Report>::new(self.stream);
        let mut stopped_under = None;
        let mut repeats = Repeats::default();
        loop {
            let guard = select_biased! {
                () = signals.next() => return Ok(Some(0)),
                _ = line.heard.next() => return Err(Failure::Supervisor),
                guard = node.leading().fuse() => guard,
            };
            let Ok(guard) = guard else { return Ok(None) };
            if stopped_under == Some(guard.fence()) {
                warn!(
                    target: LOG_TARGET,
                    "the command was stopped because its supervisor heard too late that the lease went on"
                );
                let _ = node.jobs().forfeit(guard).await;
                continue;
            }
            repeats.log_start(guard.fence());
            let began = Instant::now();
            let mut lease = Lease(&node, &guard);
            line.send(&start(&job, &lease, variables(&node, socket), false)).await;
            let next = match Attendant::new(&mut lease, job.stop_after, None).attend(&mut line, signals).await? {
                End::Signalled(code, _) => return Ok(Some(code)),
                End::Ended(_, Cause::Stopped) => {
                    stopped_under = Some(guard.fence());
                    continue;
                }
                End::Ended(code, cause) => {
                    let ending = Ending::of(code, cause, began.elapsed(), job.restart);
                    let is_brief_success = ending.failure.is_none() && began.elapsed() < RESTART_PAUSE;
                    let next = conclude(guard, ending);
                    if next == Next::Restart {
                        repeats.log_restart(code, is_brief_success);
                    }
                    next
                }
                End::Unstartable(source) => conclude_unstartable(guard, &job, source)?,
            };
            match next {
                Next::Exit(code) => return Ok(Some(code)),
                Next::Restart => select_biased! {
                    () = signals.next() => return Ok(Some(0)),
                    () = sleep(RESTART_PAUSE).fuse() => {}
                },
                Next::Finish if node.jobs().is_only_member().await == Ok(true) => return Ok(Some(0)),
                Next::Finish => {
                    warn!(target: LOG_TARGET, "{FINISHED}");
                    repeats = Repeats::default();
                    // If the member leaves meanwhile, the next wait for a guard finds that out.
                    select_biased! {
                        () = signals.next() => return Ok(Some(0)),
                        _ = line.heard.next() => return Err(Failure::Supervisor),
                        _ = node.jobs().finish_and_await_rerun().fuse() => {}
                    }
                }
            }
        }
    }
}

/// What the log has said already, so that a job which polls does not fill it.
#[derive(Default)]
struct Repeats {
    /// The lease under which a start was last logged.
    started_under: Option<Fence>,
    has_warned_of_brief_success: bool,
}

impl Repeats {
    fn log_start(&mut self, fence: Fence) {
        if self.started_under != Some(fence) {
            self.started_under = Some(fence);
            info!(target: PROGRESS, "this member holds the lease, and starts the job");
        }
    }

    fn log_restart(&mut self, code: u8, is_brief_success: bool) {
        if code != 0 {
            warn!(target: LOG_TARGET, "the command ended with {code}, and starts again here or on another member");
        } else if is_brief_success && !self.has_warned_of_brief_success {
            self.has_warned_of_brief_success = true;
            warn!(target: LOG_TARGET, "{ENDS_AT_ONCE}");
        }
    }
}

/// Tells the operator and the group how a run has ended, and returns what follows.
fn conclude(guard: Leading, Ending { failure, advice, next }: Ending) -> Next {
    if let Some(advice) = advice {
        warn!(target: LOG_TARGET, "{advice}");
    }
    if let Some(failure) = failure {
        guard.end_with(failure);
    }
    next
}

/// Does the same for a command that could not be started. That is an error unless it is to be tried again.
fn conclude_unstartable(guard: Leading, job: &Job, source: io::Error) -> Result<Next, Failure> {
    let program = job.command.program.clone();
    let source = platform::job::find(&program).err().unwrap_or(source);
    let reason = format!("its job cannot start ({source})");
    let failure = Failure::Command { program, source };
    let next = conclude(guard, Ending::new(Some(reason), failure.code(), job.restart));
    if next != Next::Restart {
        return Err(failure);
    }
    warn!(target: LOG_TARGET, "{}", escape(&failure.to_string()));
    Ok(next)
}

fn start(job: &Job, tenure: &impl Tenure, variables: Vec<(String, OsString)>, has_terminal: bool) -> Order {
    let CommandLine { program, arguments } = job.command.clone();
    let token = tenure.token();
    let until = tenure.deadline();
    Order::Start {
        program,
        arguments,
        variables,
        token,
        until,
        stop_after: job.stop_after,
        leftovers: job.leftovers,
        has_terminal,
    }
}

fn variables(node: &Node, socket: Option<&Path>) -> Vec<(String, OsString)> {
    let control = socket.and_then(|path| std::path::absolute(path).ok()).map_or("none".into(), OsString::from);
    vec![
        ("FOLKMOOT_NAME".into(), node.name().as_str().into()),
        ("FOLKMOOT_GROUP".into(), node.group().into()),
        ("FOLKMOOT_CONTROL".into(), control),
    ]
}

/// The lease of this process's member.
struct Lease<'a>(&'a Node, &'a Leading);

impl Tenure for Lease<'_> {
    const STAYS_WITH_JOB: bool = true;

    fn token(&self) -> String {
        self.1.fence().to_string()
    }

    fn deadline(&self) -> Duration {
        self.1.term().deadline()
    }

    async fn nap(&mut self) -> bool {
        self.1.term().nap().await
    }

    async fn explain_loss(&self) {
        let members = self.0.work().await.map(|work| work.members).unwrap_or_default();
        let own = members.into_iter().find(|member| member.is_faulty && member.name == *self.0.name());
        let why = own.map_or("the lease has ended".into(), |own| own.to_string());
        diagnostics::tell(&format!("{}, so the command is stopped", escape(&why)));
    }

    async fn prepare_to_leave(&self) {
        // This fails only if the member has left already.
        let _ = self.0.jobs().give_up_seat().await;
    }

    async fn set_stoppability(&self, stoppability: Stoppability) {
        let _ = self.0.jobs().set_stoppability(stoppability).await;
    }

    async fn set_stuck(&self, is_stuck: bool) {
        if !is_stuck {
            diagnostics::tell("the command has ended at last, so this member may work again");
        }
        let reason = "it cannot stop its last job, which may still be running beside the next";
        let _ = self.0.jobs().set_obstruction(is_stuck.then(|| reason.into())).await;
    }
}
