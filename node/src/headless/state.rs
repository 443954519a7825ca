//! The leader, the quorum and the work, as a service manager's status and in the log.
//!
//! A member that runs as a service has no console, so `systemctl status` and the log are where an operator sees lines
//! such as `leader: ana`, `quorum: yes` and `work: on ana`. The work is the job that only the leader runs.
//!
//! One failover causes several events. So [`report()`] does not log events, but waits until they have settled, reads
//! the state, and logs the parts that differ from last time. Trouble is a warning, and its end is logged at any level,
//! so that a warning is never left as the last word.

use std::time::Duration;

use async_channel::Receiver;
use folkmoot::text::escape;
use folkmoot::{Ended, Node, WorkStatus};
use tracing::{info, warn};
use transport::runtime::{sleep, timeout};

use crate::command::text::format;
use crate::display::clock;
use crate::logs::diagnostics::{PROGRESS, tell};
use crate::platform::process::{is_managed, report_ready};
use crate::stdio::journal::{self, Priority};
use crate::stdio::stderr;

const LOG_TARGET: &str = "node::cli::headless::state";

/// The wait after a change, in which those that follow from it arrive.
const SETTLING: Duration = Duration::from_millis(300);

/// The time between two looks without a known change. The work moves without an event.
const INTERVAL: Duration = Duration::from_secs(2);

/// One part of the state, in words that change only when it does.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Aspect {
    text: String,
    is_trouble: bool,
}

/// Reports each change of the state, until `changes` ends or the member has left.
pub(super) async fn report(node: Node, changes: Receiver<()>) {
    let mut reported = <[Aspect; 3]>::default();
    loop {
        sleep(SETTLING).await;
        let _ = changes.try_recv();
        let Ok(state) = look(&node).await else { return };
        for (before, now) in reported.iter().zip(&state).filter(|(before, now)| before != now) {
            match (before.is_trouble, now.is_trouble) {
                (_, true) => warn!(target: LOG_TARGET, "{}", now.text),
                _ if now.text.is_empty() => {}
                (true, false) => notice(&now.text),
                (false, false) if is_managed() || *journal::IS_STDERR => notice(&now.text),
                (false, false) => info!(target: PROGRESS, "{}", now.text),
            }
        }
        if state != reported {
            let texts: Vec<_> = state.iter().map(|aspect| &*aspect.text).filter(|text| !text.is_empty()).collect();
            report_ready(&format!("a member of the group {}; {}", escape(node.group()), texts.join("; ")));
            reported = state;
        }
        if let Some(Err(_)) = timeout(INTERVAL, changes.recv()).await {
            return;
        }
    }
}

/// Logs good news whatever the level, such as the end of a trouble that was warned of.
pub(super) fn notice(text: &str) {
    stderr::forget_repeats();
    tell(&if *journal::IS_STDERR { Priority::Notice.mark(text) } else { format!("{}  INFO {text}", clock::now()) });
}

async fn look(node: &Node) -> Result<[Aspect; 3], Ended> {
    let status = node.status().await?;
    let details = &status.details;
    let leader = match &status.leader {
        Some(leader) if leader.me => format!("{} (this member)", leader.name),
        Some(leader) => leader.name.to_string(),
        None => "nobody".into(),
    };
    Ok([
        Aspect { text: format!("leader: {leader}"), is_trouble: false },
        Aspect { text: format!("quorum: {}", format::quorum(&status, details)), is_trouble: !status.quorum },
        work(&node.work().await?),
    ])
}

/// The member itself warns of the reason for a stall.
fn work(work: &WorkStatus) -> Aspect {
    let place = match &work.at {
        Some(name) if work.why.is_some() => format!("on {name}, not known to be well"),
        Some(name) => format!("on {name}"),
        None if work.stalled => "stalled".into(),
        None if work.expected && work.down_s == 0 => "not known to run".into(),
        None if work.expected => "nowhere".into(),
        None => return Aspect::default(),
    };
    Aspect { text: format!("work: {place}"), is_trouble: work.stalled }
}
