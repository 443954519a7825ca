//! Notices a state machine that blocks. Its member keeps sending heartbeats, so nobody else would.
//!
//! It needs no timer, because other parts wake the member every second.

use std::time::{Duration, Instant};

use group::Group;
use tracing::{info, warn};

use crate::output::task::Task;

const LOG_TARGET: &str = "member::state::watchdog";

/// The time after which one batch of entries counts as blocked. Its writers have given up by then.
const APPLY_LIMIT: Duration = Duration::from_secs(10);

/// The same for a snapshot, which rightly takes long if the state is large.
const SAVE_LIMIT: Duration = Duration::from_secs(300);

/// How much longer a leader waits. If an entry blocks every machine, it then knows that nobody would do better.
const LEADER_MARGIN: Duration = Duration::from_secs(3);

#[derive(Clone, Debug, Default)]
pub(super) struct Watchdog {
    /// The time limit of the current task, if it has one.
    limit: Option<Duration>,
    /// The first review during that task.
    since: Option<Instant>,
}

impl Watchdog {
    pub(super) fn handle_task(&mut self, task: &Task) {
        let limit = match task {
            Task::Apply(_) => Some(APPLY_LIMIT),
            Task::Save => Some(SAVE_LIMIT),
            _ => None,
        };
        *self = Self { limit, since: None };
    }

    pub(super) fn handle_outcome(&mut self) {
        *self = Self::default();
    }

    pub(super) fn review(&mut self, group: &mut Group, now: Instant) {
        let was_blocked = group.is_machine_blocked();
        let margin = if group.believes_to_lead() && !was_blocked { LEADER_MARGIN } else { Duration::ZERO };
        let is_overdue = self.limit.is_some_and(|limit| *self.since.get_or_insert(now) + limit + margin <= now);
        let has_failed = group.machine_fault().is_some();
        let is_blocked = is_overdue && !has_failed;
        match (was_blocked, is_blocked) {
            (false, true) => {
                warn!(target: LOG_TARGET, "the state machine is blocked, so this member leaves the lead to the others")
            }
            // A machine that has failed has not recovered. Its fault is reported instead.
            (true, false) if has_failed => {}
            (true, false) => info!(target: LOG_TARGET, "the state machine is no longer blocked"),
            _ => return,
        }
        group.set_machine_blocked(is_blocked);
    }
}
