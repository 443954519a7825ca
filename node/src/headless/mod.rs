//! A member without console and input. It runs until SIGINT or SIGTERM, and prints nothing on stdout.
//!
//! This is the front end of a service, such as `folkmoot --headless` under systemd. It runs the same session as the
//! console, but nobody reads the chat there. So it logs only what an operator must know, such as a failed disk or a
//! lost quorum.
//!
//! With `folkmoot run --on-leader`, a job runs beside the session. A signal then goes to the job, and the member leaves
//! its group only once that has ended, so that a successor does not start while it still runs.

mod state;

use async_channel::Sender;
use folkmoot::text::escape;
use folkmoot::{Event, Node, Update};
use futures::future::join;
use futures::{FutureExt as _, StreamExt as _, stream};

use crate::command::plain;
use crate::command::text::notices;
use crate::job::Supervised;
use crate::logs::diagnostics;
use crate::options::Options;
use crate::platform::process::is_managed;
use crate::process::exit::{ExitReason, Failure};
use crate::process::signals::Signals;
use crate::session::tasks::Tasks;
use crate::session::{self, FrontEnd, Start};
use crate::stdio::stdin::Input;
use crate::stdio::stdout::Output;

const LOG_TARGET: &str = "node::cli::headless";

/// Joins the group, stays, and leaves.
pub(crate) async fn run(start: Start, options: Options, mut signals: Signals) -> Result<(), Failure> {
    let output = Output::nowhere();
    let wanted = options.wanted()?;
    let Some(member) = session::admit(start, wanted, &mut signals, &output).await? else { return Ok(()) };
    // The output of a service goes to a journal, which must not get the secret.
    if member.has_new_secret() && !is_managed() {
        plain::invite(&member.node).lines().for_each(diagnostics::tell);
    }
    let mut face = Silent::watching(&member.node);
    session::run(member, stream::pending().boxed(), signals, output, &mut face).await
}

/// Does the same, and runs a job while the member leads. Signals go to the job first. Returns the exit code.
pub(crate) async fn run_job(
    start: Start,
    options: Options,
    job: Supervised,
    mut signals: Signals,
) -> Result<u8, Failure> {
    let output = Output::nowhere();
    let wanted = options.wanted()?;
    let Some(member) = session::admit(start, wanted, &mut signals, &output).await? else { return Ok(0) };
    let node = member.node.clone();
    let socket = member.socket.clone();
    let (end, ended) = async_channel::bounded(1);
    let running = job.run(node, socket.as_deref(), &mut signals).inspect(|ended| {
        // A member that has left already must get to say why.
        if !matches!(ended, Ok(None)) {
            let _ = end.try_send(());
        }
    });
    let mut face = Silent::watching(&member.node);
    let session = session::run(member, stream::pending().boxed(), Signals::of(ended), output, &mut face);
    let (code, left) = join(running, session).await;
    left.and(code).map(Option::unwrap_or_default)
}

/// An interface that takes no input, and shows only what an operator must know.
struct Silent {
    /// Wakes the task that reports the state, which ends when this is dropped.
    changes: Sender<()>,
}

impl Silent {
    fn watching(node: &Node) -> Self {
        tracing::info!(target: diagnostics::PROGRESS, "joined the group {} as {}", escape(node.group()), node.name());
        let (changes, changed) = async_channel::bounded(1);
        transport::runtime::spawn_on_event_loop(state::report(node.clone(), changed));
        Self { changes }
    }
}

impl FrontEnd for Silent {
    fn show(&mut self, update: Update) {
        match update {
            Update::Report(report) => tracing::warn!(target: LOG_TARGET, "{report}"),
            Update::Healed(voters) => tracing::warn!(target: LOG_TARGET, "{}", notices::healed(&voters)),
            Update::Event(Event::Disk { trouble: Some(trouble) }) => {
                tracing::warn!(target: LOG_TARGET, "{}", notices::disk_trouble(&trouble));
            }
            Update::Event(Event::Disk { trouble: None }) => state::notice(notices::DISK_WORKS),
            Update::Event(Event::Alarm(detail)) => {
                tracing::error!(target: LOG_TARGET, "the history is inconsistent: {}", escape(&detail))
            }
            Update::Event(Event::Leader(_) | Event::Quorum { .. } | Event::Joined { .. } | Event::Left { .. })
            | Update::Lease { .. } => _ = self.changes.try_send(()),
            // A log must not get their text.
            Update::Event(Event::Private(private)) => {
                tracing::debug!(target: LOG_TARGET, id = %private.id, "a private message")
            }
            Update::Kept(kept) => {
                tracing::debug!(target: LOG_TARGET, id = %kept.id, state = ?kept.state, "a waiting message")
            }
            update => tracing::debug!(target: LOG_TARGET, ?update, "event"),
        }
    }

    async fn act(&mut self, _: Input, _: &mut Tasks) -> Option<ExitReason> {
        None
    }

    fn bye(&mut self, _: &ExitReason) {}
}
