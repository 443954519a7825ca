//! The wait until the group has switched to a newer version of its rules, which is called its level.
//!
//! Members of different releases must read the log alike, so new rules apply only once the group raises its level.
//! After updating all hosts, an operator runs `upgrade --to 4`, for example. The command succeeds when this member sees
//! that level in force, and is reported as unconfirmed if the deadline comes first.

use std::time::Instant;

use group::service::{Level, UpgradeError};
use group::{Group, Now};
use services::once::confirm_timeout;

#[derive(Clone, Debug)]
pub(crate) struct Upgrade {
    goal: Level,
    deadline: Instant,
}

impl Upgrade {
    pub(crate) fn begin(goal: Level, group: &mut Group, now: Now) -> Result<Self, UpgradeError> {
        group.upgrade_to(goal, now)?;
        Ok(Self { goal, deadline: now.instant + confirm_timeout(group) })
    }

    pub(super) fn verdict(&self, group: &Group, now: Instant) -> Option<Result<Level, UpgradeError>> {
        if group.level() >= self.goal {
            return Some(Ok(group.level()));
        }
        (self.deadline <= now).then_some(Err(UpgradeError::Unconfirmed))
    }

    pub(super) fn deadline(&self) -> Instant {
        self.deadline
    }
}
