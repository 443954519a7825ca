//! Works out why a member has not got into a group with fixed voters, so that its operator can be told.
//!
//! Suppose that hosts a, b and c are to found a group of three voters. Each has the seeds given with `--leader`, and
//! must store a bootstrap vote for the same three founders. That initial configuration is sealed once all have done so,
//! and only then does the group exist ([`super`] has the protocol).
//!
//! Until then, a would wait in silence. If c is merely not up yet, waiting is right. If c was started with `--voters
//! 5`, waiting will never help, and a should give up. This module tells such cases apart. It changes no state.
//!
//! `reports` has the bootstrap states that the peers in reach have told. A member is blank if it has neither a
//! bootstrap vote nor the history of a group. It is *unfixed* if its history is that of an ordinary group, whose number
//! of voters follows its members. A peer *offers* its sealed initial configuration to blank members.

use std::collections::BTreeSet;

use overlay::{Address, PeerId};

use super::{Bootstrap, BootstrapState, Seed};
use crate::service::obstacle::{Diagnosis, Obstacle};

impl Bootstrap {
    /// Returns why a member that insists on fixed voters has no sealed initial configuration, and whether waiting can
    /// help.
    pub(crate) fn obstacle(&self) -> Option<Diagnosis> {
        let voters = self.bootstrap_state.voters()?;
        let seeds = self.seeds.as_ref()?;
        // A member that has a group, or has been offered one, needs no founding.
        if self.bootstrap_state.sealed().is_some() || self.is_choosing() {
            return None;
        }
        // This member has lost its history to damage, and may not found an empty one, which clients would take for the
        // old. That is hopeless only once all founders are in reach and none of them has a history to offer.
        if !self.may_found && self.founders_to_vote().is_some() {
            return Some(Diagnosis::hopeless(Obstacle::LostHistory));
        }
        let has_voted = self.bootstrap_state.founders().is_some();

        for Seed { address, peer } in self.other_seeds() {
            let Some(peer) = *peer else { continue };
            let Some(theirs) = self.reports.get(&peer) else { continue };
            let Some(their_voters) = theirs.voters() else {
                // A peer without any history may still adopt an initial configuration. One with an ordinary group's
                // history never will.
                let is_hopeless = theirs.origin().is_some();
                return Some(Diagnosis { obstacle: Obstacle::Unfixed(address.clone()), is_hopeless });
            };
            // A bootstrap state gives the number of founders, but the group may have been resized to this member's
            // number since. If the peer vouches for that number, nothing is in the way, unless a bootstrap vote keeps
            // this member from adopting an initial configuration.
            if !has_voted && self.vouches(peer, voters) {
                return None;
            }
            if their_voters != voters {
                let current = self.counts_of(peer).map_or(their_voters, |counts| counts.current.get());
                return Some(Diagnosis::hopeless(Obstacle::Voters(address.clone(), current)));
            }
        }
        // The remaining obstacles concern a founding, in which this member takes no part.
        if self.joins_only && self.is_blank() {
            return None;
        }
        if self.is_listening && self.founders_to_vote().is_some() {
            return Some(Diagnosis::worth_waiting(Obstacle::Listening));
        }
        // Only a write to this member's disk is missing. A slow disk must not pass for an interrupted founding, for
        // which the advice is to empty the data directories.
        if self.sealed_vote().is_some() {
            return None;
        }

        // Several seeds may lead to one peer. Each seed that has not answered is taken for a further one.
        let found: BTreeSet<_> = seeds.iter().filter_map(|seed| seed.peer).collect();
        let count = found.len() + seeds.iter().filter(|seed| seed.peer.is_none()).count();
        let founds_alone = seeds.is_empty() && voters == 1;
        // A sole voter needs no seeds. After a bootstrap vote, the founders are settled, so the number of seeds does
        // not matter.
        if count != voters && !founds_alone && !has_voted {
            // A host name may gain addresses as more machines come up. That cannot help if there are too many already,
            // or if each seed stands for a single machine, as an IP address does.
            let is_hopeless = count > voters || seeds.iter().all(|seed| seed.address.is_of_one_machine());
            return Some(Diagnosis { obstacle: Obstacle::Count { listed: count, voters }, is_hopeless });
        }
        let conflicting = self.addresses_where(|seed| self.conflicts_with_vote(seed, &found));
        if !conflicting.is_empty() {
            return Some(Diagnosis::worth_waiting(Obstacle::Interrupted(conflicting)));
        }
        let absent = self.addresses_where(|seed| seed.peer.is_none_or(|peer| !self.reports.contains_key(&peer)));
        if !absent.is_empty() {
            return Some(Diagnosis::worth_waiting(Obstacle::Absent(absent)));
        }
        // All founders are in reach, so their votes should follow at once. One that may only join never votes, but
        // its bootstrap state does not tell it from a founder with a slow disk.
        let is_blank = |peer| matches!(self.reports.get(&peer), Some(BootstrapState::Blank(_)));
        let not_voted = self.addresses_where(|seed| seed.peer.is_some_and(is_blank));
        if has_voted && !not_voted.is_empty() {
            return Some(Diagnosis::worth_waiting(Obstacle::NotVoted(not_voted)));
        }
        None
    }

    /// Returns the addresses at which a member that may only join waits for its group, unless a group with fixed voters
    /// has answered.
    pub(crate) fn awaited_addresses(&self) -> Option<Vec<Address>> {
        let has_answered = self.reports.values().any(|theirs| theirs.sealed().is_some());
        if !self.joins_only || has_answered {
            return None;
        }
        let mut awaited = self.addresses_where(|_| true);
        if awaited.is_empty() {
            // A host name that leads only to this member may lead to the group later.
            awaited.extend(self.seeds.iter().flatten().map(|seed| seed.address.clone()));
        }
        if awaited.is_empty() { None } else { Some(awaited) }
    }

    /// Returns the addresses of the seeds other than this member, if there are any and each leads to one of these
    /// `peers`.
    pub(crate) fn leads_only_to(&self, peers: impl Fn(PeerId) -> bool) -> Option<Vec<Address>> {
        if !self.other_seeds().all(|seed| seed.peer.is_some_and(&peers)) {
            return None;
        }
        let addresses = self.addresses_where(|_| true);
        if addresses.is_empty() { None } else { Some(addresses) }
    }

    /// Returns true if the peer at a seed does not fit a bootstrap vote that it or this member has made. That happens
    /// when a founder loses its disk during the founding, and comes back with another id. `found` are the peers at all
    /// seeds.
    fn conflicts_with_vote(&self, seed: &Seed, found: &BTreeSet<PeerId>) -> bool {
        let Some(peer) = seed.peer else { return false };
        let Some(theirs) = self.reports.get(&peer) else { return false };
        let Some(founders) = self.bootstrap_state.founders().or(theirs.founders()) else { return false };
        let has_found_all = self.seeds.iter().flatten().all(|seed| seed.peer.is_some());
        let seeds_lead_to_others = has_found_all && !found.iter().eq(founders);
        let has_other_vote = theirs.founders().is_some_and(|voted| voted != founders);
        !founders.contains(&peer) || seeds_lead_to_others || has_other_vote
    }

    /// Returns the addresses of the matching seeds, without those that lead to this member itself.
    fn addresses_where(&self, matches: impl Fn(&Seed) -> bool) -> Vec<Address> {
        self.other_seeds().filter(|seed| matches(seed)).map(|seed| seed.address.clone()).collect()
    }

    fn other_seeds(&self) -> impl Iterator<Item = &Seed> {
        self.seeds.iter().flatten().filter(|seed| seed.peer != Some(self.me))
    }
}
