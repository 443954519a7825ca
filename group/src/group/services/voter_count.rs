//! The methods of [`Group`] that change the number of fixed voters.
//!
//! Suppose that a has run a service alone, and the operator wants three voters. Founding a new group would start the
//! fencing tokens again. Instead, b and c join as spares, which keep the history but do not vote, and
//! [`Group::set_voters`] puts a request into the log. Whoever leads then moves to the new voters in one step. This
//! module only decides whether the request may be made (decision 27 in `docs/decisions`).
//!
//! Growing from one voter has a danger of its own. If a has no seed that leads to another member, then after the loss
//! of its disk it would found a second, empty group, and hold a lease beside the real leader. So the group grows only
//! if its founder and its voter are known to have a seed.

use history::MessageId;
use overlay::PeerId;

use crate::group::engine::Engine;
use crate::group::{Group, Now};
use crate::name::Name;
use crate::service::resize::Request;
use crate::service::{Level, VoterCount, VotersError};

impl Group {
    /// Notes whether any address to join through leads elsewhere than to this member. Call it about once a second.
    pub fn handle_seeds(&mut self, has_seed: bool, now: Now) {
        // Only growth from one voter depends on seeds. Any member may request it, so all of them are told.
        if self.history().log().fixed_voters() == Some(1) {
            self.step(now, |engine| engine.gate.resize.has_seed = has_seed);
            let Engine { gate, members, cx, .. } = &mut *self.engine;
            gate.send_counts(members.peers().reachable().collect(), &mut cx.outbox);
        }
    }

    /// Begins to change the number of voters, and returns the request, or `None` if that number is already the goal. It
    /// has succeeded once it is [confirmed](Self::has_confirmed), and [`voter_goal`](Self::voter_goal) has been
    /// reached.
    ///
    /// This member judges by its own log, so pass a [barrier](Self::request_barrier) first, which makes sure that this
    /// log has all that the group has confirmed.
    ///
    /// # Errors
    ///
    /// See [`VotersError`]. Nothing has changed then.
    pub fn set_voters(&mut self, count: VoterCount, now: Now) -> Result<Option<MessageId>, VotersError> {
        let (goal, is_reached) = self.voter_goal().ok_or(VotersError::NeedsVoters)?;
        let current = self.history().log().fixed_voters().ok_or(VotersError::NeedsVoters)?;
        // The request is an entry of level 2, which the older members of a group at level 1 could not read.
        if self.level() < Level::TWO {
            return Err(VotersError::NeedsUpgrade);
        }
        if count == goal {
            return Ok(None);
        }
        if !self.has_quorum() {
            return Err(VotersError::NoQuorum);
        }
        // Only one change runs at a time. But one whose spares have gone may be called off, by asking for the present
        // number, or it would block all others.
        let calls_off = count.get() == current && self.spares_lacking(goal) > 0;
        if !is_reached && !calls_off {
            return Err(VotersError::Busy(goal));
        }
        let lacking = self.spares_lacking(count);
        if lacking > 0 {
            return Err(VotersError::TooFewSpares { lacking, current });
        }
        if current == 1 && count.get() > 1 {
            if let Some(name) = self.seedless_founder() {
                return Err(VotersError::WouldFoundAgain(name));
            }
            // Only a member in reach can be checked for a seed.
            if let Some(name) = self.absent_founder() {
                return Err(VotersError::FounderAbsent(name));
            }
        }
        // A request names the one before it, so that only the first of two concurrent requests counts.
        let request = Request { after: self.engine.voting.fold().resizes().latest_id(), count };
        self.put(request.to_body(), now).map(Some).map_err(|_| VotersError::NoQuorum)
    }

    /// Returns the number of fixed voters that was requested last, and true once the group has moved to it.
    pub fn voter_goal(&self) -> Option<(VoterCount, bool)> {
        let resizes = self.engine.voting.fold().resizes();
        let current = self.history().log().fixed_voters()?;
        match resizes.latest {
            // A change is complete only once the new voters have confirmed an entry, which proves that they can go on
            // without the old ones.
            Some((_, goal)) => Some((goal, resizes.is_complete && goal.get() == current)),
            None => Some((current.try_into().ok()?, true)),
        }
    }

    /// Returns the number of voters that this member was started with.
    pub fn configured_voters(&self) -> Option<VoterCount> {
        self.engine.gate.resize.configured
    }

    /// Returns how many more spares it takes to grow to `count` voters. Missing voters use up spares too.
    pub fn spares_lacking(&self, count: VoterCount) -> usize {
        let log = self.history().log();
        let Some((_, config)) = log.config() else { return 0 };
        if count.get() <= config.voters.len() {
            return 0;
        }
        let missing = log.missing_voters();
        let present = config.voters.iter().filter(|voter| !missing.contains(voter)).count();
        count.get().saturating_sub(present + log.spares().len())
    }

    /// Returns a founder or voter in reach that is not known to have another member to join through. A peer that has
    /// not announced its counts yet is among those.
    fn seedless_founder(&self) -> Option<Name> {
        let Engine { gate, members, .. } = &*self.engine;
        let lacks_seed = |peer: &PeerId| {
            if *peer == self.me().id {
                return !gate.resize.has_seed;
            }
            members.peers().reaches(*peer) && gate.bootstrap.counts_of(*peer).is_none_or(|counts| !counts.has_seed)
        };
        let mut suspects = self.initial_config()?.founders().iter().copied().chain(self.history().log().voters());
        suspects.find(lacks_seed).map(|peer| self.name_of(peer))
    }

    /// Returns the sole founder if it is out of reach and may come back. One that was removed, or whose name another
    /// member has taken over, is not expected to.
    fn absent_founder(&self) -> Option<Name> {
        let &[founder] = self.initial_config()?.founders() else { return None };
        let is_here = founder == self.me().id || self.engine.members.peers().reaches(founder);
        // The register knows who last had each name, and which peers are removed.
        let may_return = self.register().is_last_holder(founder) && !self.register().is_barred(founder);
        if !is_here && may_return { Some(self.name_of(founder)) } else { None }
    }
}
