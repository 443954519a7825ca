//! The methods of [`Group`] that show and raise its level, the version of the rules by which members read the log.
//!
//! Members are upgraded one at a time. If a new rule changed what an entry means, a and b on the new release would
//! compute other results than c on the old one, and might run a job twice. So new rules apply only after the level of
//! the group has risen. A group with fixed voters reaches level 3 by itself. A higher one shuts older programs out for
//! good, so this module checks first that nobody would be left behind. Any other group rises to level 4 once that is
//! [wanted](Group::want_level_4).
//!
//! A member is bound to a level once it has asked for it, or has stored the entry that raises it. From then on it deals
//! only with peers that understand that level. Any leader that meets a bound member appends that entry, so an upgrade
//! that has begun always completes. Decision 24 in `docs/decisions` has the alternatives.

use std::time::Instant;

use overlay::PeerId;

use crate::group::engine::Engine;
use crate::group::{Group, Now};
use crate::name::Name;
use crate::service::auto_upgrade::KnownMember;
use crate::service::{Level, LevelObstacles, UpgradeError, UpgradeRecord};

impl Group {
    /// Returns the level of the confirmed log. Without fixed voters, it is the level to which this member is bound,
    /// which is 1 or 4.
    pub fn level(&self) -> Level {
        let gate = &self.engine.gate;
        if gate.is_unfixed() { gate.upgrade.own().bound } else { self.engine.voting.fold().level() }
    }

    /// Has a group without fixed voters rise to level 4, now or as soon as no [obstacle](Self::level_obstacles) is left.
    /// There is no way back, so call it only when a person has done something that needs the level.
    pub fn want_level_4(&mut self, now: Now) {
        self.step(now, Engine::want_level_4);
    }

    /// Does the same after the leader has confirmed the removal of a member at this one's request.
    pub fn want_level_4_without(&mut self, removed: PeerId, now: Now) {
        self.at(now).handle_removal(removed);
        self.want_level_4(now);
    }

    /// Returns true for a member with a disk that keeps a group without fixed voters below level 4 while it is away.
    pub fn holds_level_back(&self, peer: PeerId) -> bool {
        self.engine.auto_upgrade.doubtful().any(|(doubtful, _)| doubtful == peer)
    }

    /// Returns what keeps the group below level 4, or `None` once it is there.
    pub fn level_obstacles(&self, now: Instant) -> Option<LevelObstacles> {
        if Level::FOUR <= self.level() {
            return None;
        }
        if self.initial_config().is_none() {
            return Some(self.engine.obstacles_to_rising(now));
        }
        let older = self.older_peers(Level::FOUR);
        let missing = self.missing_voters().into_iter().filter(|voter| !older.contains(voter));
        let unheard = missing.map(|voter| voter.to_string()).collect();
        Some(LevelObstacles { older, unheard, needs_operator: true, ..LevelObstacles::default() })
    }

    /// Takes the members with a disk that a higher layer remembers from earlier runs, which may have been those of
    /// 0.1.6. A group without fixed voters does not rise before it knows their versions.
    pub fn remember_members(&mut self, members: Vec<(PeerId, Name)>) {
        let me = self.me().id;
        for (peer, name) in members.into_iter().filter(|(peer, _)| *peer != me) {
            self.engine.auto_upgrade.learn(peer, KnownMember { name: Some(name), sighting: None });
        }
    }

    /// Returns the record for a [`DriverAction::StoreUpgrade`](crate::service::DriverAction::StoreUpgrade), if it has
    /// changed. Poll it before each output, so that no disk gets anything of level 4 while version 0.1.6 could still
    /// open it.
    pub fn poll_upgrade_record(&mut self) -> Option<UpgradeRecord> {
        self.engine.take(
            |Engine { gate, auto_upgrade, .. }| {
                if gate.is_unfixed() { auto_upgrade.poll_record(gate.upgrade.own().bound) } else { None }
            },
        )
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
        self.initial_config().ok_or(UpgradeError::NeedsVoters)?;
        if goal <= self.engine.gate.upgrade.own().bound {
            return Ok(());
        }
        let peers = self.engine.members.peers();
        if Level::LATEST < goal {
            return Err(UpgradeError::Unsupported(goal, vec![peers.name_of(self.me().id)]));
        }
        let older = self.older_peers(goal);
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

    /// Returns the names of the reachable peers that are not known to understand a level.
    fn older_peers(&self, level: Level) -> Vec<Name> {
        let peers = self.engine.members.peers();
        let is_older = |id: &PeerId| self.engine.gate.upgrade.understood_by(*id) < level;
        peers.reachable().filter(is_older).map(|id| peers.name_of(id)).collect()
    }
}
