//! The methods of [`Group`] by which an application keeps its work in step with the lease, and passes the lead on.
//!
//! The application holds a guard for as long as it works under the leader's lease. Suppose that a runs a job, and the
//! operator wants b to lead. If b began at once, the job would run twice for a moment. So [`Group::step_down`] only
//! begins a handover: a waits until [`Group::handle_guards`] reports that its last guard is gone, releases the lease in
//! the log, and then yields to b. A lease is identified by the leader's ballot, which also serves as the fencing token.
//!
//! The rules themselves are in `crate::lease` and in `layers::handover`.

use history::Ballot;
use overlay::PeerId;

use crate::group::layers::Cause;
use crate::group::{Group, Now};
use crate::service::{StepDownError, Stoppability};

impl Group {
    /// Notes whether the application holds any guards of the [lease](Self::lease) with this ballot. A handover waits
    /// for them, at most until the lease and the [stopping time](crate::service::Service::stopping), the time that the
    /// work is given to stop in, are over.
    pub fn handle_guards(&mut self, ballot: Ballot<PeerId>, has_any: bool, now: Now) {
        self.step(now, |engine| {
            if has_any {
                engine.layers.leasing.handle_guards_held(ballot);
            } else {
                engine.layers.leasing.handle_guards_dropped(ballot);
            }
        });
    }

    /// Notes whether the application is permitted to stop its work. Unless it is, no handover but that of a departure
    /// goes ahead, even after the guards have expired.
    pub fn handle_stoppability(&mut self, stoppability: Stoppability, now: Now) {
        self.step(now, |engine| engine.layers.stoppability = stoppability);
    }

    /// Returns true while work runs here that the application has failed to stop, because it is not permitted to.
    pub fn has_unstoppable_work(&self) -> bool {
        self.engine.layers.stoppability == Stoppability::Unstoppable
    }

    /// Gives up a lease that the application has seen lapse. The next one has a greater ballot.
    pub fn forfeit_lease(&mut self, now: Now) {
        self.step(now, |engine| engine.layers.leasing.forfeit());
    }

    /// Begins to hand the lead over to the member called `heir`, or to the highest-ranked other one.
    ///
    /// # Errors
    ///
    /// This member does not lead, or there is no such successor.
    pub fn step_down(&mut self, heir: Option<&str>, now: Now) -> Result<(), StepDownError> {
        let members = &self.engine.members;
        if !members.election().is_leader() {
            return Err(StepDownError::NotLeader(members.leader().map(|leader| leader.name.clone())));
        }
        let to = self.successor(heir)?;
        // A successor that a person has named keeps the lead even against the members of higher rank that are present.
        let cause = Cause::StepDown { heir: to, is_named: heir.is_some() };
        self.step(now, |engine| engine.layers.begin_handover(cause, now.instant));
        Ok(())
    }

    /// Returns the reachable member with this name, or without a name the reachable one of the highest rank.
    fn successor(&self, name: Option<&str>) -> Result<PeerId, StepDownError> {
        let members = &self.engine.members;
        let is_partner = |peer: &PeerId| members.partners().contains(peer);
        let Some(name) = name else {
            let ranks = self.roster().map(|member| member.rank).filter(|rank| is_partner(&rank.peer));
            return ranks.max().map(|rank| rank.peer).ok_or(StepDownError::Alone);
        };
        match members.find(name).map(|id| id.user) {
            Some(peer) if peer == members.me().id => Err(StepDownError::Oneself(members.name().clone())),
            Some(peer) if is_partner(&peer) => Ok(peer),
            // The name may also be that of a user, who chats through a member without being one, and cannot lead.
            _ => Err(StepDownError::Unknown(name.into())),
        }
    }

    /// Returns true while a handover waits for the release of the lease.
    pub fn is_releasing(&self) -> bool {
        self.engine.layers.handover.is_pending()
    }
}
