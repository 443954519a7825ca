//! Remembers the members of other groups that this member has met lately, so that it can name them to its operator.
//!
//! A group with a fixed number of voters is identified by its initial configuration, the ids of its founders. It
//! refuses each foreigner, a peer that shows another. Suppose that Ana has restored a backup on new hosts, which founds
//! a new group, and that the old hosts b and c come back. They are kept out, but Ana has to learn that they exist.
//! Above all, two of three are a quorum, so they may be running the same job as the restored group. This module only
//! keeps the list, and `group/gate.rs` does the refusing. Among groups without fixed voters, the origin stands for the
//! initial configuration.

use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};

use overlay::{Address, PeerId, PeerInfo};

use super::initial_config::{InitialConfig, Relation};
use crate::text;

/// How long a foreigner counts as in reach. Its connections are refused for 30 s, and one that still runs is met again
/// within seconds after that.
pub(super) const MEMORY: Duration = Duration::from_secs(45);

/// The most foreigners that are remembered. Further ones are refused without being named.
pub(super) const MAX_FOREIGNERS: usize = 1_024;

/// A member of another group.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Foreigner {
    /// The name that it was started with.
    pub name: String,
    /// The address that it advertises.
    pub address: Address,
}

/// What is in reach of another group, which has fixed voters if this member's has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ForeignGroup {
    /// What it is to this member's group.
    pub relation: Relation,
    /// Its members, sorted by name.
    pub members: Vec<Foreigner>,
    /// True if they suffice for a quorum of fixed voters. A member that has not said whether it votes counts as a voter.
    pub may_have_quorum: bool,
}

/// The last meeting with each foreigner.
#[derive(Clone, Debug, Default)]
pub(crate) struct Foreigners(BTreeMap<PeerId, Meeting>);

#[derive(Clone, Debug)]
struct Meeting {
    foreigner: Foreigner,
    initial_config: InitialConfig,
    /// The number of voters in its group, if that is fixed.
    voters: Option<usize>,
    /// True unless it has said that it has no vote.
    may_vote: bool,
    expires_at: Instant,
}

impl Foreigners {
    /// Notes that a peer has shown another initial configuration. Returns true if that is news. `voters` is the number
    /// of voters in the peer's group, if that is fixed.
    pub(crate) fn meet(
        &mut self,
        peer: &PeerInfo,
        initial_config: &InitialConfig,
        voters: Option<usize>,
        now: Instant,
    ) -> bool {
        self.0.retain(|_, meeting| now < meeting.expires_at);
        // The old entry goes first, so that a known foreigner is refreshed even when the list is full.
        let earlier = self.0.remove(&peer.id);
        if self.0.len() < MAX_FOREIGNERS {
            // A foreigner says in a separate message whether it votes, so a new meeting keeps what it has said before.
            let may_vote = earlier.as_ref().is_none_or(|meeting| meeting.may_vote);
            let meeting = Meeting {
                foreigner: peer.into(),
                initial_config: initial_config.clone(),
                voters,
                may_vote,
                expires_at: now + MEMORY,
            };
            self.0.insert(peer.id, meeting);
        }
        earlier.is_none()
    }

    /// Records whether a foreigner is one of the voters of its group.
    pub(crate) fn handle_role(&mut self, peer: PeerId, votes: bool) {
        self.0.entry(peer).and_modify(|meeting| meeting.may_vote = votes);
    }

    /// Forgets a foreigner whose address another peer has taken, as when it comes back with an empty directory.
    pub(crate) fn handle_reachable(&mut self, peer: &PeerInfo) {
        self.0.retain(|id, meeting| *id == peer.id || meeting.foreigner.address != peer.address);
    }

    pub(crate) fn initial_config_of(&self, peer: PeerId) -> Option<&InitialConfig> {
        self.0.get(&peer).map(|meeting| &meeting.initial_config)
    }

    pub(crate) fn addresses(&self) -> impl Iterator<Item = (PeerId, &Address)> {
        self.0.iter().map(|(peer, meeting)| (*peer, &meeting.foreigner.address))
    }

    /// Returns the groups of the foreigners that were met lately. `own` is this member's initial configuration.
    pub(crate) fn groups(&self, own: &InitialConfig, now: Instant) -> Vec<ForeignGroup> {
        let mut meetings: Vec<_> = self.0.values().filter(|meeting| now < meeting.expires_at).collect();
        // Sorting brings the members of each group together, as `chunk_by` needs.
        meetings.sort_by_key(|meeting| (meeting.initial_config.founders(), &meeting.foreigner));
        let describe = |group: &[&Meeting]| {
            let voting = group.iter().filter(|meeting| meeting.may_vote).count();
            ForeignGroup {
                relation: own.relation_of(&group[0].initial_config),
                members: group.iter().map(|meeting| meeting.foreigner.clone()).collect(),
                // They may disagree about their group's number of voters. A majority by any one's number deserves a
                // warning.
                may_have_quorum: group.iter().filter_map(|meeting| meeting.voters).any(|voters| voting > voters / 2),
            }
        };
        meetings.chunk_by(|a, b| a.initial_config == b.initial_config).map(describe).collect()
    }
}

impl From<&PeerInfo> for Foreigner {
    fn from(peer: &PeerInfo) -> Self {
        Self { name: peer.name.clone(), address: peer.address.clone() }
    }
}

impl fmt::Display for Foreigner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", text::quote(&self.name), self.address)
    }
}
