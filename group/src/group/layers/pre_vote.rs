//! A leader raises no ballot before it has heard from a quorum, as with Raft's pre-vote.
//!
//! A member that is cut off elects itself. Its promise to itself could never be taken back, and on its return would force
//! the healthy leader to take a new fencing token. No message is added: every follower writes to a new leader anyway.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use overlay::PeerId;

use crate::group::context::Context;
use crate::group::members::Members;

/// The time of this member's election, and the reachable peers that it has heard since.
#[derive(Clone, Debug, Default)]
pub(crate) struct PreVote(Option<(Instant, BTreeSet<PeerId>)>);

impl PreVote {
    pub(crate) fn handle_contact(&mut self, peer: PeerId) {
        self.0.iter_mut().for_each(|(_, heard)| _ = heard.insert(peer));
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.0.iter_mut().for_each(|(_, heard)| _ = heard.remove(&peer));
    }

    /// Tells the log whether it may raise a ballot. A peer that has come into reach since the election counts only after
    /// a `pause`, in which the election finds any leader that it has. `must_wait` is true if something else forbids it.
    pub(super) fn review(&mut self, must_wait: bool, pause: Duration, members: &Members, cx: &mut Context) {
        let (log, now) = (cx.timeline.history_mut().log_mut(), cx.now.instant);
        self.0 = members.election().is_leader().then(|| self.0.take().unwrap_or((now, BTreeSet::new())));
        let may_prepare = self.0.as_ref().filter(|_| log.established().is_none()).is_some_and(|(elected, heard)| {
            let is_settled = |since: Instant| since <= *elected || since + pause <= now;
            log.could_lead_with(|voter| heard.contains(&voter) && members.peers().since(voter).is_some_and(is_settled))
        });
        log.hold_back(must_wait || !may_prepare, now);
    }
}
