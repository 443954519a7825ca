//! The methods of [`Group`] that show and raise its *level*, the version of the rules by which members read the log.
//!
//! Members are upgraded one at a time. If a new rule changed what an entry means, a and b on the new release would
//! compute other results than c on the old one, and might run a job twice. So new rules apply only after the operator
//! has raised the level of the group, which must have *fixed voters*, a set number of members that count towards a
//! quorum. Only such a group has a *charter*, the list of its founders. Raising the level shuts older programs out for
//! good, and so this module checks first that nobody would be left behind.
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

    /// Returns true if a reachable peer of a group with fixed voters runs version 0.1.1, which knows only level 1.
    pub fn is_older(&self, peer: PeerId) -> bool {
        self.charter().is_some() && peer != self.me().id && self.engine.gate.upgrade.is_older(peer)
    }

    /// Returns the index of the entry with which level 3 began, if it has. Every member changes its rules at that
    /// index, so that all apply each entry under the same ones.
    pub fn level_3_origin(&self) -> Option<u64> {
        self.engine.voting.fold().level_3_origin()
    }

    /// Returns the highest level that all members in reach understand.
    pub fn attainable_level(&self) -> Level {
        self.engine.gate.upgrade.common_level(self.engine.members.peers().reachable())
    }

    /// Begins to raise the group to the [attainable level](Self::attainable_level), but to no more than level 3. There
    /// is no way back. [`level`](Self::level) follows once a quorum has confirmed the change.
    ///
    /// # Errors
    ///
    /// A member that could never return is present, or may be among the absent voters.
    pub fn upgrade(&mut self, now: Now) -> Result<(), UpgradeError> {
        self.upgrade_to(self.default_upgrade_goal(), now)
    }

    /// Begins to raise the group to `goal`, unless it has reached that.
    #[doc(hidden)]
    pub fn upgrade_to(&mut self, goal: Level, now: Now) -> Result<(), UpgradeError> {
        self.check_upgrade_to(goal, now.instant)?;
        self.step(now, |engine| engine.gate.upgrade.bind(goal));
        Ok(())
    }

    /// Checks whether [`upgrade`](Self::upgrade) would begin.
    ///
    /// # Errors
    ///
    /// Those of [`upgrade`](Self::upgrade).
    pub fn check_upgrade(&self, now: Instant) -> Result<(), UpgradeError> {
        self.check_upgrade_to(self.default_upgrade_goal(), now)
    }

    /// Returns the goal of an upgrade that names none. It stops at level 3 for good, so that a playbook which repeats
    /// the command never ends the way back from a later release.
    #[doc(hidden)]
    pub fn default_upgrade_goal(&self) -> Level {
        // The goal is at least level 2, so that a member which knows only level 1 makes the check fail with its name.
        // With a goal of level 1, the upgrade would succeed and do nothing.
        self.attainable_level().clamp(Level::TWO, Level::THREE)
    }

    /// Checks that the group can move to `goal` without shutting out a member that it has or needs.
    fn check_upgrade_to(&self, goal: Level, now: Instant) -> Result<(), UpgradeError> {
        self.charter().ok_or(UpgradeError::NeedsVoters)?;
        if self.level() >= goal {
            return Ok(());
        }
        let peers = self.engine.members.peers();
        if Level::LATEST < goal {
            return Err(UpgradeError::Unsupported(goal, vec![peers.name_of(self.me().id)]));
        }
        let is_older = |id: &PeerId| self.engine.gate.upgrade.understood_by(*id) < goal;
        let older: Vec<Name> = peers.reachable().filter(is_older).map(|id| peers.name_of(id)).collect();
        if !older.is_empty() && goal == Level::TWO {
            return Err(UpgradeError::Older(older));
        } else if !older.is_empty() {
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
