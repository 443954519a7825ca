//! A rise of the group's level, from the request to its confirmation.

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
