//! Keeps the peers that this one can reach, and a name for every peer that may have to be mentioned.
//!
//! Any process that the network reports as reachable is kept here, whether or not the leader's roster lists it as a
//! member.
//!
//! The replicated log knows its voters only by id. If carol's host dies, she soon drops off the roster, but she may
//! remain a voter, and the operator should read "carol is missing" instead of an id. So names outlast both reachability
//! and membership here.

use std::collections::BTreeMap;
use std::time::Instant;

use history::{Author, Session};
use overlay::{Incarnation, PeerId, PeerInfo};

use crate::name::Name;
use crate::roster::Roster;

/// The most names of peers that are out of reach. Strangers may come and go for weeks, and must not fill the memory. A
/// peer whose name finds no room is shown by its id.
const MAX_NAMES: usize = 4_096;

/// Returns the present run of a peer, as the author of its messages.
pub(super) fn run_of(peer: &PeerInfo) -> Author {
    Author::new(peer.id.uuid(), peer.incarnation.0)
}

/// The way that messages take to a reachable peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Path {
    /// There is a link to the peer itself.
    Direct,
    /// Other peers relay the messages.
    Relayed,
}

/// A reachable peer.
#[derive(Clone, Debug)]
struct Reached {
    info: PeerInfo,
    /// The time at which it became reachable.
    since: Instant,
}

/// The reachable peers, members or not, and all known names.
#[derive(Clone, Debug, Default)]
pub(super) struct Peers {
    reachable: BTreeMap<PeerId, Reached>,
    /// The names of the members, of the voters, and of the peers that were lost since the roster last changed.
    names: BTreeMap<PeerId, Name>,
    /// Names from the disk and from other members, for voters that this process has never met.
    remembered: BTreeMap<PeerId, Name>,
}

impl Peers {
    pub(super) fn handle_reachable(&mut self, info: PeerInfo, now: Instant) {
        self.reachable.insert(info.id, Reached { info, since: now });
    }

    /// Removes a peer from the reachable ones, and returns its run. Its name stays: the peer may turn out to be a
    /// voter.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) -> Option<Incarnation> {
        let Reached { info, .. } = self.reachable.remove(&peer)?;
        if self.names.len() < MAX_NAMES
            && let Ok(name) = info.name.parse()
        {
            // A name from the roster stays, because the leader may have given the peer another than it asked for.
            self.names.entry(peer).or_insert(name);
        }
        Some(info.incarnation)
    }

    /// Takes the names from a changed roster. A member that the roster has dropped keeps its name here while it is a
    /// voter.
    pub(super) fn note_names(&mut self, roster: &Roster, voters: &[PeerId]) {
        self.names.retain(|peer, _| voters.contains(peer));
        // This makes room before the limit is reached, at which `remember` would drop new names.
        if self.remembered.len() > MAX_NAMES / 2 {
            self.remembered.retain(|peer, _| voters.contains(peer));
        }
        self.names.extend(roster.members().map(|(peer, home)| (peer, home.own.name.clone())));
    }

    /// Takes names from the disk or from another member, as far as there is room.
    pub(super) fn remember(&mut self, names: Vec<(PeerId, Name)>) {
        let room = MAX_NAMES - self.remembered.len();
        self.remembered.extend(names.into_iter().take(room));
    }

    /// Returns true if a reachable peer has a disk, and so may have a history, that is, a log from an earlier run.
    pub(super) fn reaches_a_disk(&self) -> bool {
        // A peer without a disk cannot come back under its id, and shows that by a run number derived from the id.
        self.reachable.values().any(|Reached { info, .. }| info.incarnation != Incarnation::only(info.id))
    }

    pub(super) fn reaches(&self, peer: PeerId) -> bool {
        self.reachable.contains_key(&peer)
    }

    /// Returns the reachable peers, sorted by id.
    pub(super) fn reachable(&self) -> impl ExactSizeIterator<Item = PeerId> {
        self.reachable.keys().copied()
    }

    /// Returns a reachable peer, as it described itself when it connected.
    pub(super) fn info(&self, peer: PeerId) -> Option<&PeerInfo> {
        self.reachable.get(&peer).map(|reached| &reached.info)
    }

    pub(super) fn info_mut(&mut self, peer: PeerId) -> Option<&mut PeerInfo> {
        self.reachable.get_mut(&peer).map(|reached| &mut reached.info)
    }

    /// Returns the run of a reachable peer.
    pub(super) fn run(&self, peer: PeerId) -> Option<Incarnation> {
        self.info(peer).map(|info| info.incarnation)
    }

    /// Returns true if a reachable peer may send private messages in this session. The session, which is part of each
    /// message's id, derives from the sender's id and run, so nobody can use that of another.
    pub(super) fn is_private_session(&self, peer: PeerId, session: Session) -> bool {
        self.info(peer).is_some_and(|peer| run_of(peer).private_session() == session)
    }

    /// Returns the time since which a peer is reachable.
    pub(super) fn since(&self, peer: PeerId) -> Option<Instant> {
        self.reachable.get(&peer).map(|reached| reached.since)
    }

    /// Returns the best name for a peer: the one that the group knows it by, or else the one that it asks for, or else
    /// a remembered one.
    pub(super) fn known_name(&self, peer: PeerId) -> Option<Name> {
        let asked = || self.reachable.get(&peer)?.info.name.parse().ok();
        self.names.get(&peer).cloned().or_else(asked).or_else(|| self.remembered.get(&peer).cloned())
    }

    /// Returns the name of a peer, or the beginning of its id if the name is unknown.
    pub(super) fn name_of(&self, peer: PeerId) -> Name {
        self.known_name(peer).unwrap_or_else(|| Name::of_stranger(peer))
    }
}
