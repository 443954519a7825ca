//! Founds a group with fixed voters, such that one list of addresses never founds two groups.
//!
//! Suppose that hosts a, b and c run a service with `--voters 3`, and that a restarts with an empty disk while it is
//! cut off. It cannot tell that its group exists. If it founded another, two leaders would hold the same lock. So
//! founding needs all three:
//!
//! 1. Each starts *blank*, without a log, and with the addresses of all founders as its seeds (`--leader`). Members
//!    tell each other their [`BootstrapState`], which says what they are bound to.
//! 2. Once its seeds lead to exactly three peers, none of them bound to another set, a member casts its *bootstrap
//!    vote* for these by storing an [`InitialConfig`] with their ids. It tells the others only once that is on disk,
//!    and never votes again.
//! 3. A member that hears the same vote from all founders *seals* the initial configuration, and stores that. The group
//!    now exists.
//!
//! Two sealed initial configurations thus share no founder. A host with an empty disk has a new id, but as long as one
//! listed host keeps its disk, the list cannot seal a second initial configuration. A majority of the list would not
//! do: two emptied hosts would found a second group beside the third. The price is that a disk lost during the founding
//! needs an operator's help.
//!
//! A sole founder has nobody to remember its bootstrap vote. So it first *listens* for the members of an earlier group
//! that were no voters, which keep dialling its address.
//!
//! A blank member that meets a peer with a sealed initial configuration adopts that instead. It is said to be *offered*
//! the initial configuration. It adopts the [`Origin`] of a restored group without fixed voters in the same way.
//!
//! `diagnosis` explains a founding that is stuck, and `model.rs` checks the protocol exhaustively. The decision is
//! recorded in `docs/decisions/021-initial-configuration.md`.

mod diagnosis;
#[cfg(test)]
mod model;

use std::collections::{BTreeMap, BTreeSet};

use overlay::{Address, PeerId};
use serde::{Deserialize, Serialize};

use super::choice::{self, Offer};
use super::initial_config::{InitialConfig, VoterCount};
use super::origin::{self, Origin};
use super::resize::Counts;

/// What a member is bound to, as it tells the others.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum BootstrapState {
    /// It has a history without fixed voters, which no restore has founded.
    Unfixed,
    /// It has no history, and joins a group of either kind.
    Open,
    /// It has no history, and insists on this number of voters.
    Blank(VoterCount),
    /// It has stored this initial configuration, which is a bootstrap vote until it is sealed.
    Bound(InitialConfig),
    /// It belongs to a group without fixed voters that a restore has founded.
    Restored(Origin),
}

/// One member's way to a sealed initial configuration.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Bootstrap {
    me: PeerId,
    /// What this member is bound to. An initial configuration appears here only once it is on disk.
    bootstrap_state: BootstrapState,
    /// The next bootstrap state, whose initial configuration or origin is on its way to the disk.
    storing: Option<BootstrapState>,
    /// `None` until the driver, the code that does the I/O, has resolved the addresses.
    seeds: Option<Vec<Seed>>,
    /// The bootstrap states of the reachable peers that have reported one.
    reports: BTreeMap<PeerId, BootstrapState>,
    /// What the reachable peers have reported about their group's number of voters.
    counts: BTreeMap<PeerId, Counts>,
    /// False if this member has lost a history to damage.
    may_found: bool,
    /// True if the operator has said that the group exists already.
    joins_only: bool,
    /// True while this member listens for spares, and so makes no bootstrap vote.
    is_listening: bool,
    /// The addresses that this member has failed to dial while it was blank.
    failed: BTreeSet<Address>,
    search: Search,
}

/// A group that a blank member could join.
#[derive(Debug)]
pub(crate) struct GroupOnOffer<'a> {
    pub(crate) initial_config: &'a InitialConfig,
    /// The peers that offer this initial configuration.
    pub(crate) peers: Vec<PeerId>,
}

/// An address to join through.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Seed {
    address: Address,
    /// The peer that has answered there, which may be this member itself.
    peer: Option<PeerId>,
}

/// How far a blank member is with finding an existing group.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Search {
    /// No peer has offered an initial configuration.
    Idle,
    /// A peer has offered an initial configuration, but a seed may still offer another.
    Waiting,
    /// The seeds have had their time to answer.
    Overdue,
}

impl BootstrapState {
    /// Returns the initial configuration, if it is sealed.
    pub(crate) fn sealed(&self) -> Option<&InitialConfig> {
        if let Self::Bound(initial_config @ InitialConfig { is_sealed: true, .. }) = self {
            Some(initial_config)
        } else {
            None
        }
    }

    /// Returns the origin, if the member belongs to a group without fixed voters.
    pub(crate) fn origin(&self) -> Option<&Origin> {
        match self {
            Self::Unfixed => Some(&origin::FIRST),
            Self::Restored(origin) => Some(origin),
            Self::Open | Self::Blank(_) | Self::Bound(_) => None,
        }
    }

    /// Returns what identifies the member's group, if it has one: the sealed initial configuration, or the origin in
    /// that form.
    pub(crate) fn group(&self) -> Option<&InitialConfig> {
        self.sealed().or(self.origin().map(|origin| &origin.0))
    }

    /// Returns true if the member's group refuses all peers that do not show this same bootstrap state.
    fn is_exclusive(&self) -> bool {
        self.sealed().is_some() || matches!(self, Self::Restored(_))
    }

    /// Returns the number of voters that the member insists on, or the number of founders in its initial configuration.
    fn voters(&self) -> Option<usize> {
        match self {
            Self::Unfixed | Self::Open | Self::Restored(_) => None,
            Self::Blank(voters) => Some(voters.get()),
            Self::Bound(initial_config) => Some(initial_config.founders.len()),
        }
    }

    /// Returns the founders of the initial configuration, whether or not that is sealed.
    fn founders(&self) -> Option<&[PeerId]> {
        if let Self::Bound(initial_config) = self { Some(&initial_config.founders) } else { None }
    }
}

impl Bootstrap {
    pub(crate) fn new(me: PeerId, bootstrap_state: BootstrapState) -> Self {
        Self {
            me,
            bootstrap_state,
            storing: None,
            seeds: None,
            reports: BTreeMap::new(),
            counts: BTreeMap::new(),
            may_found: true,
            joins_only: false,
            is_listening: false,
            failed: BTreeSet::new(),
            search: Search::Idle,
        }
    }

    /// Takes the origin that the disk has kept. A member that insists on fixed voters has no use for it.
    pub(crate) fn recover(&mut self, origin: Origin) {
        if matches!(self.bootstrap_state, BootstrapState::Open | BootstrapState::Unfixed) {
            self.bootstrap_state =
                if origin == *origin::FIRST { BootstrapState::Unfixed } else { BootstrapState::Restored(origin) };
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

    /// Holds this member's vote back while it listens for the spares of an earlier group, or ends that.
    pub(crate) fn set_listening(&mut self, is_listening: bool) {
        self.is_listening = is_listening;
    }

    /// Takes the addresses of the seeds, each with the peer to which it has led.
    pub(crate) fn handle_listed(&mut self, listed: Vec<(Address, Option<PeerId>)>) {
        self.seeds = Some(listed.into_iter().map(|(address, peer)| Seed { address, peer }).collect());
    }

    /// Records that a seed could not be dialled, so that the choice of a group need not wait for it.
    pub(crate) fn handle_failed(&mut self, address: &Address) {
        if self.is_blank() {
            self.failed.insert(address.clone());
        }
    }

    /// Ends the wait for seeds that have neither answered nor failed.
    pub(crate) fn stop_waiting(&mut self) {
        self.search = Search::Overdue;
    }

    /// Takes the bootstrap state that a peer has reported.
    pub(crate) fn handle_report(&mut self, from: PeerId, bootstrap_state: BootstrapState) {
        // Reports may overtake each other on a relay, and a sealed initial configuration or a new origin is for good.
        let is_stale = self.reports.get(&from).is_some_and(BootstrapState::is_exclusive);
        let is_malformed = match &bootstrap_state {
            BootstrapState::Bound(initial_config) => !initial_config.is_sound(),
            BootstrapState::Restored(origin) => !origin.0.is_restored(),
            BootstrapState::Unfixed | BootstrapState::Open | BootstrapState::Blank(_) => false,
        };
        if !is_stale && !is_malformed {
            self.reports.insert(from, bootstrap_state);
        }
    }

    pub(crate) fn handle_counts(&mut self, from: PeerId, counts: Counts) {
        self.counts.insert(from, counts);
    }

    pub(crate) fn handle_unreachable(&mut self, peer: PeerId) {
        self.reports.remove(&peer);
        self.counts.remove(&peer);
    }

    /// Notes that this member has joined or founded a group. Unless the member is strict, that group has no fixed
    /// voters.
    pub(crate) fn handle_joined(&mut self) {
        if !self.is_strict() {
            self.bootstrap_state = BootstrapState::Unfixed;
        }
    }

    /// Records that the bootstrap state from [`poll_store`](Self::poll_store) is on disk. The others must not hear of
    /// it earlier: if a crash undid a bootstrap vote that they had counted, this member could vote again, and help to
    /// seal a second initial configuration.
    pub(crate) fn handle_stored(&mut self) {
        if let Some(bootstrap_state) = self.storing.take() {
            self.bootstrap_state = bootstrap_state;
        }
    }

    /// Returns the next bootstrap state to put on the disk: an adopted one, a bootstrap vote, or the sealed form of a
    /// bootstrap vote.
    pub(crate) fn poll_store(&mut self) -> Option<BootstrapState> {
        // One write at a time, or a second vote could follow the first. A member with a history has nothing to store.
        if self.storing.is_some() || self.bootstrap_state.group().is_some() {
            return None;
        }
        if self.search == Search::Idle && self.is_choosing() {
            self.search = Search::Waiting;
        }
        // While an existing group is on offer, this member founds none, even if it cannot choose yet.
        self.storing = if self.is_choosing() {
            self.choice()
        } else {
            self.sealed_vote().or_else(|| self.vote()).map(BootstrapState::Bound)
        };
        self.storing.clone()
    }

    pub(crate) fn me(&self) -> PeerId {
        self.me
    }

    pub(crate) fn bootstrap_state(&self) -> &BootstrapState {
        &self.bootstrap_state
    }

    pub(crate) fn counts_of(&self, peer: PeerId) -> Option<Counts> {
        self.counts.get(&peer).copied()
    }

    /// Returns true if a peer of this member's group knows that it has, or has had, this number of voters.
    pub(crate) fn is_vouched_for(&self, voters: usize) -> bool {
        self.counts.keys().any(|peer| self.accepts(*peer) && self.vouches(*peer, voters))
    }

    /// Returns true if a peer has said that its group has, or has had, this number of voters.
    fn vouches(&self, peer: PeerId, voters: usize) -> bool {
        self.counts_of(peer).is_some_and(|counts| counts.accepted.contains(voters))
    }

    /// Returns true if this member deals only with peers that have its sealed initial configuration or its origin. Such
    /// a member is called *strict*.
    pub(crate) fn is_strict(&self) -> bool {
        match self.bootstrap_state {
            BootstrapState::Unfixed => false,
            BootstrapState::Open => self.search != Search::Idle,
            BootstrapState::Blank(_) | BootstrapState::Bound(_) | BootstrapState::Restored(_) => true,
        }
    }

    /// Returns true if this member is blank, and a peer in reach offers it an initial configuration.
    pub(crate) fn is_choosing(&self) -> bool {
        !self.offers().is_empty()
    }

    /// Returns true if this member has no number of voters with which to found a group, and all peers that offered it
    /// an initial configuration have gone.
    pub(crate) fn is_deserted(&self) -> bool {
        // An open member is strict only after an offer. While it stores an initial configuration, it has chosen and
        // needs no offer.
        self.bootstrap_state == BootstrapState::Open
            && self.is_strict()
            && self.storing.is_none()
            && !self.is_choosing()
    }

    /// Returns the peers that offer this blank member an initial configuration, by group.
    pub(crate) fn groups_on_offer(&self) -> Vec<GroupOnOffer<'_>> {
        let mut offers = self.offers();
        offers.sort_by_key(|offer| offer.initial_config.founders());
        let groups = offers.chunk_by(|a, b| a.initial_config == b.initial_config).map(|group| {
            let peers = group.iter().map(|offer| offer.from).collect();
            GroupOnOffer { initial_config: group[0].initial_config, peers }
        });
        groups.collect()
    }

    /// Returns true if several groups answer, and nothing says which of them to join.
    pub(crate) fn is_torn(&self) -> bool {
        // A member that is storing an initial configuration has chosen already.
        self.storing.is_none() && self.is_choosing() && choice::choose(&self.offers()).is_none()
    }

    /// Returns the addresses of the seeds that lead to a peer.
    pub(crate) fn addresses_of(&self, peer: PeerId) -> impl Iterator<Item = &Address> {
        self.seeds.iter().flatten().filter(move |seed| seed.peer == Some(peer)).map(|seed| &seed.address)
    }

    /// Returns true if this member may exchange more than bootstrap states with a peer.
    pub(crate) fn accepts(&self, peer: PeerId) -> bool {
        // Any other peer may belong to another history, which must never mix with this one.
        !self.is_strict()
            || (self.bootstrap_state.is_exclusive() && self.reports.get(&peer) == Some(&self.bootstrap_state))
    }

    /// Returns true if this member and a peer both have a history, and these can never be merged: their initial
    /// configurations or origins differ, or only one of them has fixed voters.
    pub(crate) fn is_foreign(&self, theirs: &BootstrapState) -> bool {
        self.bootstrap_state.group().is_some() && theirs.group().is_some() && self.bootstrap_state != *theirs
    }

    fn is_blank(&self) -> bool {
        matches!(self.bootstrap_state, BootstrapState::Open | BootstrapState::Blank(_))
    }

    /// Returns the initial configurations that a blank member may adopt. These are the sealed ones whose groups have,
    /// or have had, the number of voters that it insists on. If it insists on none, origins count too.
    fn offers(&self) -> Vec<Offer<'_>> {
        if !self.is_blank() {
            return Vec::new();
        }
        // A member joins an ordinary group without adopting anything. But if a restored one answers too, that may be a
        // drill, so it has to choose between the two.
        let weighs_origins = self.bootstrap_state == BootstrapState::Open
            && self.reports.values().any(|theirs| matches!(theirs, BootstrapState::Restored(_)));
        let mut offers = Vec::new();
        for (&from, theirs) in &self.reports {
            let on_offer = if weighs_origins { theirs.group() } else { theirs.sealed() };
            let Some(initial_config) = on_offer else { continue };
            // An initial configuration shows only the number of founders. If the group was resized since, the peer says
            // so separately.
            let founders = initial_config.founders.len();
            if self.bootstrap_state.voters().is_none_or(|wanted| wanted == founders || self.vouches(from, wanted)) {
                let voters = self.counts_of(from).map_or(founders, |counts| counts.current.get());
                offers.push(Offer {
                    from,
                    initial_config,
                    voters,
                    is_listed: self.addresses_of(from).next().is_some(),
                });
            }
        }
        offers
    }

    /// Returns the bootstrap state to adopt, once it is time to choose.
    ///
    /// The choice is final, and the first offer may come from the wrong group, such as a host that a restore from a
    /// backup has left behind. So this member waits until each seed has answered or failed. If no seed offers a
    /// initial configuration, they get their whole time, because the one that does may be starting just now.
    fn choice(&self) -> Option<BootstrapState> {
        let offers = self.offers();
        let is_settled = |seed: &Seed| match seed.peer {
            Some(peer) => peer == self.me || self.reports.contains_key(&peer),
            None => self.failed.contains(&seed.address),
        };
        let has_heard_all = offers.iter().any(|offer| offer.is_listed) && self.seeds.iter().flatten().all(is_settled);
        if !has_heard_all && self.search != Search::Overdue {
            return None;
        }
        let chosen = choice::choose(&offers)?;
        self.reports.values().find(|theirs| theirs.group() == Some(chosen)).cloned()
    }

    /// Returns the sealed form of this member's vote, once all founders are known to have made it.
    fn sealed_vote(&self) -> Option<InitialConfig> {
        let founders = self.bootstrap_state.founders()?;
        let sealed = InitialConfig { founders: founders.to_vec(), is_sealed: true };
        let is_unanimous =
            founders.iter().all(|peer| *peer == self.me || self.reports.get(peer) == Some(&self.bootstrap_state));
        // A founder that has sealed the initial configuration reports that instead of its bootstrap vote. Its seal
        // proves all the votes.
        let is_sealed_elsewhere = self.reports.values().any(|theirs| theirs.sealed() == Some(&sealed));
        if is_unanimous || is_sealed_elsewhere { Some(sealed) } else { None }
    }

    /// Returns the bootstrap vote that this member should make now, if any.
    fn vote(&self) -> Option<InitialConfig> {
        if !self.may_found || self.joins_only || self.is_listening {
            return None;
        }
        Some(InitialConfig { founders: self.founders_to_vote()?, is_sealed: false })
    }

    /// Returns the founders for which this member could vote: the peers at its own seeds, or else those of a peer's
    /// vote.
    fn founders_to_vote(&self) -> Option<Vec<PeerId>> {
        // Only a blank member votes, so nobody votes twice. The whole protocol rests on that.
        let BootstrapState::Blank(voters) = self.bootstrap_state else { return None };
        // This is `None` until every seed has answered. A member without any seeds is its own only founder.
        let found: Option<BTreeSet<_>> = self.seeds.as_ref()?.iter().map(|seed| seed.peer).collect();
        let own_set = found.map(|peers| if peers.is_empty() { vec![self.me] } else { Vec::from_iter(peers) });
        let voted_sets = self.reports.values().filter_map(BootstrapState::founders).map(<[_]>::to_vec);

        // The set must have the wanted size, and include this member. A bootstrap vote cannot be taken back, so it is
        // made only if each founder is in reach, and either has made the same one or is still blank and wants the same
        // number of voters.
        let can_be_sealed = |founders: &Vec<PeerId>| {
            let agrees =
                |theirs: &BootstrapState| *theirs == self.bootstrap_state || theirs.founders() == Some(founders);
            founders.len() == voters.get()
                && founders.contains(&self.me)
                && founders.iter().all(|peer| *peer == self.me || self.reports.get(peer).is_some_and(agrees))
        };
        own_set.into_iter().chain(voted_sets).find(can_be_sealed)
    }
}
