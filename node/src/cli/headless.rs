//! A member without console and input. It runs until SIGINT or SIGTERM, and prints nothing on stdout.

use futures::future::join;
use futures::{FutureExt as _, StreamExt as _, stream};

use crate::cli::job::Supervised;
use crate::cli::options::Options;
use crate::cli::process::exit::{ExitReason, Failure};
use crate::cli::process::signals::Signals;
use crate::cli::session::tasks::Tasks;
use crate::cli::session::{self, FrontEnd, Start};
use crate::cli::stdio::stdin::Input;
use crate::cli::stdio::stdout::Output;
use crate::{Event, Update};

/// Joins the group, stays, and leaves.
pub(crate) async fn run(start: Start, options: Options, mut signals: Signals) -> Result<(), Failure> {
    let output = Output::nowhere();
    let wanted = options.wanted()?;
    let Some(member) = session::admit(start, wanted, &mut signals, &output).await? else { return Ok(()) };
    session::run(member, stream::pending().boxed(), signals, output, &mut Silent).await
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
    let (node, socket, (end, ended)) = (member.node.clone(), member.socket.clone(), async_channel::bounded(1));
    let running = job.run(node, socket.as_deref(), &mut signals).inspect(|ended| {
        // A member that has left already must get to say why.
        if !matches!(ended, Ok(None)) {
            let _ = end.try_send(());
        }
    });
    let mut face = Silent;
    let session = session::run(member, stream::pending().boxed(), Signals::of(ended), output, &mut face);
    let (code, left) = join(running, session).await;
    left.and(code).map(Option::unwrap_or_default)
}

/// An interface that shows nothing and takes no input.
struct Silent;

impl FrontEnd for Silent {
    fn show(&mut self, update: Update) {
        match update {
            Update::Report(report) => tracing::warn!("{report}"),
            Update::Event(Event::Disk { trouble: Some(trouble) }) => {
                tracing::warn!(trouble, "the disk takes nothing: lines are not kept");
            }
            update => tracing::debug!(?update, "event"),
        }
    }

    async fn act(&mut self, _: Input, _: &mut Tasks) -> Option<ExitReason> {
        None
    }

    fn bye(&mut self, _: &ExitReason) {}
}
