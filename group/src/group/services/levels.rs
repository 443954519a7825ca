//! The methods of [`Group`] that show and raise its *level*, the version of the rules by which members read the log.
//!
//! Members are upgraded one at a time. If a new rule changed what an entry means, a and b on the new release would
//! compute other results than c on the old one, and might run a job twice. So new rules apply only after the level of
//! the group has risen. Only a group with *fixed voters* has a level, and it reaches level 3 by itself. A higher one
//! shuts older programs out for good, so this module checks first that nobody would be left behind.
//!
//! A member is *bound* to a level once it has asked for it, or has stored the entry that raises it. From then on it
//! deals only with peers that understand that level. Any leader that meets a bound member appends that entry, so an
//! upgrade that has begun always completes. Decision 24 in `docs/decisions` has the alternatives.

use std::time::Instant;

use overlay::PeerId;

use crate::group::{Group, Now};
use crate::name::Name;
use crate::service::{Level, UpgradeError};

impl Group {
    /// Returns the level of the confirmed log. A group without fixed voters stays at the first.
    pub fn level(&self) -> Level {
        self.engine.voting.fold().level()
    }

    /// Returns true if this member has bound itself to a higher level than that of the confirmed log.
    pub fn is_upgrading(&self) -> bool {
        self.level() < self.engine.gate.upgrade.own().bound
    }

    /// Returns the index of the entry with which level 3 began, if it has. Every member changes its rules at that
    /// index, so that all apply each entry under the same ones.
    pub fn level_3_origin(&self) -> Option<u64> {
        self.engine.voting.fold().level_3_origin()
    }

    /// Returns the index of the entry with which level 4 began, if it has.
    pub fn level_4_origin(&self) -> Option<u64> {
        self.engine.voting.fold().level_4_origin()
    }

    /// Begins to raise the group to `goal`, unless it has reached that. There is no way back. [`level`](Self::level)
    /// follows once a quorum has confirmed the change.
    ///
    /// # Errors
    ///
    /// A member that could never return is present, or may be among the absent voters.
    pub fn upgrade_to(&mut self, goal: Level, now: Now) -> Result<(), UpgradeError> {
        self.check_upgrade_to(goal, now.instant)?;
        self.step(now, |engine| engine.gate.upgrade.bind(goal));
        Ok(())
    }

    /// Returns true if the group is below the latest level, and [`upgrade_to`](Self::upgrade_to) would raise it now.
    pub fn can_upgrade(&self, now: Instant) -> bool {
        self.engine.gate.upgrade.own().bound < Level::LATEST && self.check_upgrade_to(Level::LATEST, now).is_ok()
    }

    /// Checks that the group can move to `goal` without shutting out a member that it has or needs.
    fn check_upgrade_to(&self, goal: Level, now: Instant) -> Result<(), UpgradeError> {
        self.charter().ok_or(UpgradeError::NeedsVoters)?;
        if goal <= self.engine.gate.upgrade.own().bound {
            return Ok(());
        }
        let peers = self.engine.members.peers();
        if Level::LATEST < goal {
            return Err(UpgradeError::Unsupported(goal, vec![peers.name_of(self.me().id)]));
        }
        let is_older = |id: &PeerId| self.engine.gate.upgrade.understood_by(*id) < goal;
        let older: Vec<Name> = peers.reachable().filter(is_older).map(|id| peers.name_of(id)).collect();
        if !older.is_empty() {
            return Err(UpgradeError::Unsupported(goal, older));
        }
        // An absent voter may run an older version, and could then never return.
        let absent = self.missing_voters();
        if !absent.is_empty() {
            return Err(UpgradeError::Absent(absent));
        }
        // A member that has not caught up may not know all voters, and so cannot trust the check above.
        self.readiness(now).map_err(|_| UpgradeError::Behind)
    }
}
