//! What follows from the gate for the other parts: the peers that they see, and the rules of fixed voters.

use overlay::{PeerId, Unreachable};

use super::Engine;
use crate::extension;
use crate::group::membership;
use crate::group::peers::run_of;
use crate::group::settings::Settings;
use crate::service::Service;
use crate::service::bootstrap::Stance;

/// Returns the stance with which a member starts. A driver that passes no [`Service`] could not store a charter.
pub(super) fn stance(settings: &Settings, service: Option<&Service>) -> Stance {
    let is_blank = settings.disk.as_ref().is_none_or(|disk| disk.log.is_empty());
    match service {
        Some(Service { charter: Some(charter), .. }) => Stance::Bound(charter.clone()),
        Some(Service { voters, .. }) if is_blank => voters.map_or(Stance::Open, Stance::Blank),
        _ => Stance::Unfixed,
    }
}

impl Engine {
    pub(crate) fn handle_stored(&mut self) {
        self.gate.handle_stored(&mut self.cx.outbox);
        if self.adopt_charter() {
            let has_history = self.cx.timeline.history().log().regime().is_some();
            if self.membership.begin_anew(has_history, self.cx.now.instant) {
                membership::found(&mut self.members, &self.cx);
            }
        }
        self.settle();
    }

    /// Puts the rules of fixed voters into force if the charter is sealed, and returns true if so.
    pub(super) fn adopt_charter(&mut self) -> bool {
        let Some(charter) = self.gate.bootstrap.stance().sealed() else { return false };
        let (history, me, now) = (self.cx.timeline.history_mut(), self.members.me(), self.cx.now.instant);
        history.log_mut().fix_voters(charter.founders(), now);
        history.repeat_only(extension::is_chat);
        if charter.founders().contains(&me.id) {
            history.begin(now);
        }
        self.voting.fix_voters();
        self.layers.leasing.fix_voters(PeerId::new(run_of(me).session().uuid()), self.stopping);
        true
    }

    /// Lets in the peers that have shown the charter. Returns false while this member may not join a group.
    pub(super) fn review_gate(&mut self) -> bool {
        let (was_strict, now) = (self.gate.bootstrap.is_strict(), self.cx.now.instant);
        if self.members.roster().is_some() {
            self.gate.bootstrap.handle_joined();
        }
        while let Some((peer, is_direct)) = self.gate.review(&mut self.cx.outbox, now) {
            self.meet(peer, is_direct);
        }
        if !was_strict && self.gate.bootstrap.is_strict() {
            for peer in self.members.peers().reachable().collect::<Vec<_>>() {
                let info = self.members.peers().info(peer).cloned();
                self.part(peer, Unreachable::Silent);
                info.into_iter().for_each(|info| self.gate.hold(info, true, &mut self.cx.outbox, now));
            }
        }
        if !self.membership.is_joining() {
            return true;
        }
        let is_hopeless = self.gate.obstacle().is_some_and(|(_, is_hopeless)| is_hopeless);
        let is_held_up = is_hopeless || self.gate.is_shut();
        // A group that this member could join may still answer, but another history will not turn into its own.
        if is_hopeless && (!self.gate.is_shut() || self.membership.is_overdue(now)) {
            self.membership.give_up(&mut self.cx);
        } else if is_held_up {
            self.membership.wait(now);
        }
        !is_held_up
    }
}
