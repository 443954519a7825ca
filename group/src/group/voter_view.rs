//! What a member knows about the voters of its group, and above all about the missing ones.
//!
//! A quorum is more than half of the voters. Without fixed voters, exactly half will do if it includes the tie-breaking
//! voter. The layers above the group use this view to tell a person who is missing, and to check a takeover, which
//! gives up the missing votes and begins a new history. For example, if a and b of three voters are down,
//! [`VoterView::awaited`] names both, and says that one of them is needed.
//!
//! A group that was founded with `--voters` has an initial configuration, and a set number of seats for voters. An
//! observer never takes one, because closing a laptop could otherwise stop the group. In this file, a *laptop* is a
//! member that was started with `folkmoot open`.

use std::collections::BTreeSet;
use std::time::Instant;

use overlay::PeerId;

use super::Group;
use crate::awaited::{Awaited, AwaitedVoter};
use crate::name::Name;
use crate::service::{ForeignGroup, Level};

/// The voters as one member sees them.
#[derive(Clone, Copy, Debug)]
pub struct VoterView<'a> {
    group: &'a Group,
}

impl Group {
    /// Returns what this member knows about the voters.
    pub fn voter_view(&self) -> VoterView<'_> {
        VoterView { group: self }
    }
}

impl VoterView<'_> {
    /// Returns the voters that the group lacks for a quorum.
    pub fn awaited(self) -> Awaited {
        if self.group.has_quorum() {
            return Awaited::default();
        }
        let voters = self.missing();
        let seats = self.group.history().log().config().map_or(0, |(_, config)| config.voters.len());
        // A majority can do without one voter of three, or two of five.
        let dispensable = seats.saturating_sub(1) / 2;
        // There is no quorum, so the answer is never that nobody is needed.
        Awaited { needed: voters.len().saturating_sub(dispensable).max(1), voters }
    }

    /// Returns the voters whose votes are missing, sorted by name, even if the others are a quorum.
    pub fn missing(self) -> Vec<AwaitedVoter> {
        let missing = self.group.engine.cx.timeline.missing_voters().into_iter();
        let mut voters: Vec<_> = missing.map(|id| self.describe(id, self.group.name_of(id))).collect();
        voters.sort_by_key(|voter| voter.name.key());
        voters
    }

    /// Returns a fixed voter that refuses this member as removed. This member does none of a leader's work meanwhile,
    /// such as running a job.
    pub fn refused_by(self) -> Option<PeerId> {
        self.group.engine.layers.suspension.refused_by()
    }

    /// Returns the voters of a later history that a reachable peer has entered. A takeover here would overrule them.
    pub fn voters_ahead(self, peer: PeerId) -> Vec<AwaitedVoter> {
        let log = self.group.history().log();
        // Each takeover begins a history with a greater id. A peer's history is known from the last status that it has
        // reported of its log.
        let later = log.log_status_of(peer).filter(|theirs| log.history_id() < theirs.lineage.history_id());
        let Some(config) = later.and_then(|theirs| theirs.config.as_ref()) else { return Vec::new() };
        config.voters.iter().map(|&id| self.describe(id, self.group.name_of(id))).collect()
    }

    /// Returns what this member knows about a missing voter.
    pub fn describe(self, id: PeerId, name: Name) -> AwaitedVoter {
        let members = &self.group.engine.members;
        let is_here = |peer: PeerId| peer == self.group.me().id || members.peers().reaches(peer);
        // A member that restarts without its data directory comes back under its name, but with another id. The person
        // would see that name both as present and as missing, unless the two are told apart. So this looks for another
        // holder of the name in the roster, the leader's list of who is in the group.
        let mut others = self.group.roster().filter(|listed| listed.rank.peer != id && is_here(listed.rank.peer));
        let has_namesake = others.any(|listed| listed.name.key() == name.key());
        AwaitedVoter {
            id,
            name,
            is_reachable: is_here(id),
            is_removed: self.group.register().is_barred(id),
            has_namesake,
            has_disk: self.has_disk(id),
        }
    }

    /// Returns true if a voter is known to have a data directory, even if it is away.
    pub fn has_disk(self, voter: PeerId) -> bool {
        // The register keeps a name for a member that can return, and also for one that was removed.
        self.group.register().is_last_holder(voter) && !self.group.register().is_barred(voter)
    }

    /// Returns true if a laptop that is away may hold a shared file which no member in reach has. `senders` are the
    /// members that have shared the file.
    pub fn may_be_on_absent_laptop(self, senders: &[PeerId]) -> bool {
        let is_away = |peer: PeerId| self.has_disk(peer) && !self.group.engine.members.is_reached(peer);
        // Without fixed voters, any member may be a laptop, and any may have been chosen to keep a copy.
        if self.group.initial_config().is_none() {
            return self.group.register().holders().any(is_away);
        }
        // With them, a voter gets a copy of each file, unless its sender has closed the lid too soon. If any closed laptop
        // were an excuse, it would hide every file that the servers have lost.
        let voters = self.group.history().log().voters();
        senders.iter().any(|sender| is_away(*sender) && !voters.contains(sender))
    }

    /// Returns true for a fixed voter, a spare or a headless observer. Only an observer in reach says that it is headless.
    pub fn is_server(self, peer: PeerId) -> bool {
        self.group.engine.is_voter_or_spare(peer) || (self.group.is_observer(peer) && self.group.is_headless(peer))
    }

    /// Returns true for a peer that was an observer among fixed voters when this member last met it.
    pub fn was_observer(self, peer: PeerId) -> bool {
        let Self { group } = self;
        let has_said_so = group.initial_config().is_some() && group.engine.layers.observers.contains(peer);
        has_said_so && !group.history().log().voters().contains(&peer)
    }

    /// Returns true for the member of `folkmoot open` in a group without fixed voters, where people come and go.
    pub fn is_among_laptops(self) -> bool {
        self.group.engine.gate.is_laptop && self.group.initial_config().is_none()
    }

    /// Returns true for a group of laptops at level 4 in which every member in reach is a laptop. The one that is being
    /// `removed` may be anything, except this member.
    pub fn has_only_laptops(self, removed: PeerId) -> bool {
        let Self { group } = self;
        let me = group.me().id;
        let is_server = |peer| peer != me && group.has_hello_of(peer) && !group.engine.layers.observers.contains(peer);
        let has_server = group.roster().any(|member| member.rank.peer != removed && is_server(member.rank.peer));
        self.is_among_laptops() && group.level() >= Level::FOUR && removed != me && !has_server
    }

    /// Returns the members that are here, the voters, and the last holder of each name. Some may have been removed.
    pub fn known_members(self) -> BTreeSet<PeerId> {
        let Self { group } = self;
        let present = group.roster().map(|member| member.rank.peer).chain([group.me().id]);
        present.chain(group.register().holders()).chain(group.history().log().voters()).collect()
    }

    /// Returns true for the member of `folkmoot open` in a group with fixed voters, unless it is one of those voters.
    pub fn is_observing_laptop(self) -> bool {
        self.group.engine.gate.is_laptop && self.group.is_observer(self.group.me().id)
    }

    /// Returns true if this member was started as an observer, but still has the seat that it had before. It stays a
    /// voter until it has handed that over, or the group could lose its quorum.
    pub fn is_seated_observer(self) -> bool {
        let wants_no_seat = self.group.engine.layers.versions.is_observer && self.group.initial_config().is_some();
        wants_no_seat && !self.group.is_observer(self.group.me().id)
    }

    /// Returns true if this member votes, or reaches one that does.
    pub fn reaches_one(self) -> bool {
        self.group.history().log().voters().into_iter().any(|voter| self.group.engine.members.is_reached(voter))
    }

    /// Returns true if a restore has founded this group, so that it keeps the members from before that out.
    pub fn is_restored(self) -> bool {
        self.group.engine.gate.group().is_some_and(|group| group.is_restored())
    }

    /// Returns the other groups whose members this one has refused lately.
    pub fn foreign_groups(self, now: Instant) -> Vec<ForeignGroup> {
        let Some(own) = self.group.engine.gate.group() else { return Vec::new() };
        self.group.engine.gate.foreigners.groups(own, now)
    }
}
