//! The founding of a group with fixed voters, such that one list of addresses founds one history.
//!
//! A member *pledges* itself, on disk, to a set of founders when the list leads to exactly these peers and none of them
//! is bound to another set. It never pledges again. The charter is *sealed* once all founders have pledged, so two sealed
//! charters share no member. While one listed address keeps its disk, the list therefore cannot seal a second one.

#[cfg(test)]
mod model;

use std::collections::{BTreeMap, BTreeSet};

use overlay::{Address, PeerId};
use serde::{Deserialize, Serialize};

use super::charter::{Charter, VoterCount};
use super::choice::{self, Offer};
use super::obstacle::Obstacle;
use super::resize::Counts;

/// What a member is bound to, as it tells the others.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Stance {
    /// It has a history without fixed voters.
    Unfixed,
    /// It has no history, and joins a group of either kind.
    Open,
    /// It has no history, and insists on this number of voters.
    Blank(VoterCount),
    /// It has stored this charter.
    Bound(Charter),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Bootstrap {
    me: PeerId,
    stance: Stance,
    /// The charter on its way to the disk.
    storing: Option<Charter>,
    /// Each address to join through, with the peer to which it has led. `None` until the driver has resolved them.
    listed: Option<Vec<(Address, Option<PeerId>)>>,
    /// The stances of the reachable peers that have reported one.
    reports: BTreeMap<PeerId, Stance>,
    /// What they have reported about the number of voters.
    counts: BTreeMap<PeerId, Counts>,
    may_found: bool,
    /// True if the operator has said that the group exists already.
    joins_only: bool,
    /// The addresses that this member has failed to dial while it was blank.
    failed: BTreeSet<Address>,
    search: Search,
}

/// How far a blank member is with finding an existing group.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Search {
    /// No peer has offered a charter.
    Idle,
    /// One has, but a listed address may still offer another.
    Waiting,
    /// The listed addresses have had their time.
    Overdue,
}

impl Stance {
    pub(crate) fn sealed(&self) -> Option<&Charter> {
        if let Self::Bound(charter @ Charter { is_sealed: true, .. }) = self { Some(charter) } else { None }
    }

    fn voters(&self) -> Option<usize> {
        match self {
            Self::Unfixed | Self::Open => None,
            Self::Blank(voters) => Some(voters.get()),
            Self::Bound(charter) => Some(charter.founders.len()),
        }
    }

    fn founders(&self) -> Option<&[PeerId]> {
        if let Self::Bound(charter) = self { Some(&charter.founders) } else { None }
    }
}

impl Bootstrap {
    pub(crate) fn new(me: PeerId, stance: Stance) -> Self {
        Self {
            me,
            stance,
            storing: None,
            listed: None,
            reports: BTreeMap::new(),
            counts: BTreeMap::new(),
            may_found: true,
            joins_only: false,
            failed: BTreeSet::new(),
            search: Search::Idle,
        }
    }

    /// Keeps a member that has lost its history from founding an empty one, which clients would take for the old.
    pub(crate) fn forbid_founding(&mut self) {
        self.may_found = false;
    }

    /// Lets this member, which has no history, wait for an existing group instead of founding one.
    pub(crate) fn join_only(&mut self) {
        self.joins_only = true;
    }

    pub(crate) fn joins_only(&self) -> bool {
        self.joins_only
    }

    pub(crate) fn handle_listed(&mut self, listed: Vec<(Address, Option<PeerId>)>) {
        self.listed = Some(listed);
    }

    pub(crate) fn handle_failed(&mut self, address: &Address) {
        if self.is_blank() {
            self.failed.insert(address.clone());
        }
    }

    /// Ends the wait for listed addresses that have neither answered nor failed.
    pub(crate) fn stop_waiting(&mut self) {
        self.search = Search::Overdue;
    }

    pub(crate) fn handle_report(&mut self, from: PeerId, stance: Stance) {
        // Reports may overtake each other on a relay, and a charter that is sealed stays so.
        let is_stale = self.reports.get(&from).is_some_and(|known| known.sealed().is_some());
        if !is_stale && !matches!(&stance, Stance::Bound(charter) if !charter.is_sound()) {
            self.reports.insert(from, stance);
        }
    }

    pub(crate) fn handle_counts(&mut self, from: PeerId, counts: Counts) {
        self.counts.insert(from, counts);
    }

    pub(crate) fn handle_unreachable(&mut self, peer: PeerId) {
        self.reports.remove(&peer);
        self.counts.remove(&peer);
    }

    /// Notes that this member has joined a group without fixed voters, or founded one.
    pub(crate) fn handle_joined(&mut self) {
        if !self.is_strict() {
            self.stance = Stance::Unfixed;
        }
    }

    /// Notes that the charter from [`poll_store`](Self::poll_store) is on disk.
    pub(crate) fn handle_stored(&mut self) {
        if let Some(charter) = self.storing.take() {
            self.stance = Stance::Bound(charter);
        }
    }

    /// Returns the next charter to put on the disk.
    pub(crate) fn poll_store(&mut self) -> Option<Charter> {
        if self.storing.is_some() || self.stance.sealed().is_some() || self.stance == Stance::Unfixed {
            return None;
        }
        if self.search == Search::Idle && self.is_choosing() {
            self.search = Search::Waiting;
        }
        self.storing = if self.is_choosing() { self.choice() } else { self.sealing().or_else(|| self.pledge()) };
        self.storing.clone()
    }

    pub(crate) fn stance(&self) -> &Stance {
        &self.stance
    }

    pub(crate) fn report_of(&self, peer: PeerId) -> Option<&Stance> {
        self.reports.get(&peer)
    }

    pub(crate) fn counts_of(&self, peer: PeerId) -> Option<Counts> {
        self.counts.get(&peer).copied()
    }

    /// Returns true if a peer of this member's group knows that it has, or has had, this number of voters.
    pub(crate) fn is_vouched_for(&self, voters: usize) -> bool {
        self.counts.keys().any(|peer| self.accepts(*peer) && self.vouches(*peer, voters))
    }

    fn vouches(&self, peer: PeerId, voters: usize) -> bool {
        self.counts_of(peer).is_some_and(|counts| counts.accepted.contains(voters))
    }

    /// Returns true if this member deals only with peers that have its sealed charter.
    pub(crate) fn is_strict(&self) -> bool {
        self.stance.voters().is_some() || self.search != Search::Idle
    }

    /// Returns true if this member is blank, and a peer in reach offers it a charter.
    pub(crate) fn is_choosing(&self) -> bool {
        !self.offers().is_empty()
    }

    /// Returns true if this member cannot found a group, and all that offered it one have gone.
    pub(crate) fn is_deserted(&self) -> bool {
        self.stance == Stance::Open && self.is_strict() && self.storing.is_none() && !self.is_choosing()
    }

    /// Returns the peers that offer this blank member a charter, by group.
    pub(crate) fn groups_on_offer(&self) -> Vec<(&Charter, Vec<PeerId>)> {
        let mut offers = self.offers();
        offers.sort_by_key(|offer| offer.charter.founders());
        let groups = offers.chunk_by(|a, b| a.charter == b.charter);
        groups.map(|group| (group[0].charter, group.iter().map(|offer| offer.from).collect())).collect()
    }

    /// Returns true if several groups answer, and nothing says which of them to join.
    pub(crate) fn is_torn(&self) -> bool {
        self.storing.is_none() && self.is_choosing() && choice::choose(&self.offers()).is_none()
    }

    /// Returns the listed addresses that lead to a peer.
    pub(crate) fn addresses_of(&self, peer: PeerId) -> impl Iterator<Item = &Address> {
        self.listed.iter().flatten().filter(move |(_, found)| *found == Some(peer)).map(|(address, _)| address)
    }

    /// Returns true if this member may exchange more than stances with a peer.
    pub(crate) fn accepts(&self, peer: PeerId) -> bool {
        !self.is_strict() || self.stance.sealed().is_some() && self.reports.get(&peer) == Some(&self.stance)
    }

    /// Returns true if one of the two has fixed voters, and both have histories that differ.
    pub(crate) fn is_foreign(&self, theirs: &Stance) -> bool {
        let has_history = |stance: &Stance| *stance == Stance::Unfixed || stance.sealed().is_some();
        has_history(&self.stance) && has_history(theirs) && self.stance != *theirs
    }

    /// Returns the addresses of the other members, if each of them leads to one of these peers.
    pub(crate) fn leads_only_to(&self, peers: impl Fn(PeerId) -> bool) -> Option<Vec<Address>> {
        let others = self.listed.as_ref()?.iter().filter(|(_, peer)| *peer != Some(self.me));
        let addresses: Option<Vec<_>> = others.map(|(at, peer)| peer.is_some_and(&peers).then(|| at.clone())).collect();
        addresses.filter(|addresses| !addresses.is_empty())
    }

    /// Returns why a member that insists on fixed voters has no sealed charter, and true if waiting will not help.
    pub(crate) fn obstacle(&self) -> Option<(Obstacle, bool)> {
        let (voters, listed) =
            (self.stance.voters().filter(|_| self.stance.sealed().is_none())?, self.listed.as_ref()?);
        if self.is_choosing() {
            return None;
        }
        if !self.may_found && self.pledging().is_some() {
            return Some((Obstacle::LostHistory, true));
        }
        let others = || listed.iter().filter(|(_, peer)| *peer != Some(self.me));
        let reported = || others().filter_map(|(at, peer)| Some((at, (*peer)?, self.reports.get(peer.as_ref()?)?)));
        for (address, peer, theirs) in reported() {
            match theirs.voters() {
                None => return Some((Obstacle::Unfixed(address.clone()), *theirs == Stance::Unfixed)),
                Some(_) if self.stance.founders().is_none() && self.vouches(peer, voters) => return None,
                Some(other) if other != voters => {
                    let current = self.counts_of(peer).map_or(other, |counts| counts.current.get());
                    return Some((Obstacle::Voters(address.clone(), current), true));
                }
                Some(_) => {}
            }
        }
        if self.joins_only && self.is_blank() {
            return None;
        }
        // Only this member's disk stands between it and a sealed charter.
        if self.sealing().is_some() {
            return None;
        }
        let known: BTreeSet<_> = listed.iter().filter_map(|(_, peer)| *peer).collect();
        let is_whole = listed.iter().all(|(_, peer)| peer.is_some());
        let differs = |founders: &[PeerId], peer| !founders.contains(&peer) || is_whole && !known.iter().eq(founders);
        let strangers = reported().filter(|(_, peer, theirs)| {
            let (mine, theirs) = (self.stance.founders(), theirs.founders());
            mine.or(theirs)
                .is_some_and(|founders| differs(founders, *peer) || theirs.is_some_and(|set| set != founders))
        });
        let strangers: Vec<_> = strangers.map(|(address, ..)| address.clone()).collect();
        let count = known.len() + listed.iter().filter(|(_, peer)| peer.is_none()).count();
        if count != voters && !(listed.is_empty() && voters == 1) && self.stance.founders().is_none() {
            // A name may gain addresses as more machines come up.
            let is_final = count > voters || listed.iter().all(|(address, _)| address.is_of_one_machine());
            return Some((Obstacle::Count { listed: count, voters }, is_final));
        }
        if !strangers.is_empty() {
            return Some((Obstacle::Interrupted(strangers), false));
        }
        let is_silent = |peer: &Option<PeerId>| peer.is_none_or(|peer| !self.reports.contains_key(&peer));
        let absent: Vec<_> = others().filter(|(_, peer)| is_silent(peer)).map(|(at, _)| at.clone()).collect();
        (!absent.is_empty()).then_some((Obstacle::Absent(absent), false))
    }

    /// Returns the addresses at which a member that only joins waits for its group, unless a group with fixed voters
    /// has answered.
    pub(crate) fn awaited_addresses(&self) -> Option<Vec<Address>> {
        let has_answered = self.reports.values().any(|theirs| theirs.sealed().is_some());
        if !self.joins_only || has_answered {
            return None;
        }
        let listed = self.listed.as_ref()?;
        // A name that leads only to this member may lead to the group later.
        let is_alone = listed.iter().all(|(_, peer)| *peer == Some(self.me));
        let awaited = listed.iter().filter(|(_, peer)| is_alone || *peer != Some(self.me));
        let addresses: Vec<_> = awaited.map(|(address, _)| address.clone()).collect();
        (!addresses.is_empty()).then_some(addresses)
    }

    fn is_blank(&self) -> bool {
        matches!(self.stance, Stance::Open | Stance::Blank(_))
    }

    /// Returns the charters that a blank member may adopt.
    fn offers(&self) -> Vec<Offer<'_>> {
        if !self.is_blank() {
            return Vec::new();
        }
        let offers = self.reports.iter().filter_map(|(&from, theirs)| {
            let charter = theirs.sealed()?;
            let founders = charter.founders.len();
            let voters = self.counts_of(from).map_or(founders, |counts| counts.current.get());
            let fits = self.stance.voters().is_none_or(|wanted| wanted == founders || self.vouches(from, wanted));
            fits.then(|| Offer { from, charter, voters, is_listed: self.addresses_of(from).next().is_some() })
        });
        offers.collect()
    }

    /// Returns the charter to adopt, once each listed address has answered or failed. If none of them offers one, they
    /// get their whole time, because the member that does may be starting just now.
    fn choice(&self) -> Option<Charter> {
        let offers = self.offers();
        let is_settled = |(address, peer): &(Address, Option<PeerId>)| match peer {
            Some(peer) => *peer == self.me || self.reports.contains_key(peer),
            None => self.failed.contains(address),
        };
        let has_heard_all = offers.iter().any(|offer| offer.is_listed) && self.listed.iter().flatten().all(is_settled);
        choice::choose(&offers).filter(|_| has_heard_all || self.search == Search::Overdue).cloned()
    }

    /// Returns the sealed form of this member's pledge, once all founders have made it or a peer has sealed it.
    fn sealing(&self) -> Option<Charter> {
        let founders = self.stance.founders()?;
        let sealed = Charter { founders: founders.to_vec(), is_sealed: true };
        let is_unanimous = founders.iter().all(|peer| *peer == self.me || self.reports.get(peer) == Some(&self.stance));
        (is_unanimous || self.reports.values().any(|theirs| theirs.sealed() == Some(&sealed))).then_some(sealed)
    }

    /// Returns the pledge that this member should make now, if any.
    fn pledge(&self) -> Option<Charter> {
        if !self.may_found || self.joins_only {
            return None;
        }
        Some(Charter { founders: self.pledging()?, is_sealed: false })
    }

    /// Returns the founders to which a blank member may pledge itself: those of its list, or of another founder's.
    fn pledging(&self) -> Option<Vec<PeerId>> {
        let Stance::Blank(voters) = self.stance else { return None };
        let listed: Option<BTreeSet<_>> = self.listed.as_ref()?.iter().map(|(_, peer)| *peer).collect();
        let listed = listed.map(|peers| if peers.is_empty() { vec![self.me] } else { Vec::from_iter(peers) });
        let is_free = |founders: &Vec<PeerId>| {
            let agrees = |theirs: &Stance| *theirs == self.stance || theirs.founders() == Some(founders);
            founders.len() == voters.get()
                && founders.contains(&self.me)
                && founders.iter().all(|peer| *peer == self.me || self.reports.get(peer).is_some_and(agrees))
        };
        let pledged = self.reports.values().filter_map(Stance::founders).map(<[_]>::to_vec);
        listed.into_iter().chain(pledged).find(is_free)
    }
}
