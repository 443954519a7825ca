//! This member's part in raising the [level](crate::service::Level) of a group with fixed voters.
//!
//! The *level* is the version of the rules by which members read the log. Members that read one log by different rules
//! would disagree, for example about who may run a job. So a group stays at its level until a person raises it, and
//! then shuts out older programs for good.
//!
//! Only a group with *fixed voters* has a level. Its *founders* have started it with `--voters`, the set number of
//! members that confirm the entries of its log.
//!
//! Suppose that Ana types `folkmoot upgrade` at host b, while a leads at level 1.
//!
//! 1. b *binds* itself to the higher level. From then on, it refuses peers that do not understand that level.
//! 2. b reports its [`Levels`] to all peers: the highest that it understands, and the one to which it is bound.
//! 3. a sees the report, and appends a *note* to the log, which raises the level once it is confirmed.
//! 4. Each member that stores the note is bound too, even before it is confirmed.
//!
//! If a dies on the way, the next leader that meets a bound member appends the note, so an upgrade always completes.
//! `docs/decisions/024-levels.md` has the alternatives that were rejected.

use std::collections::BTreeMap;

use bytes::Bytes;
use history::Ballot;
use overlay::PeerId;

use super::context::Context;
use crate::service::Level;
use crate::service::level::Levels;

/// The level to which this member is bound, and what its peers have reported about theirs.
#[derive(Clone, Debug)]
pub(super) struct Upgrade {
    /// The level that a peer must understand to deal with this member.
    bound: Level,
    /// The bound that the other parts of this member have acted on.
    applied: Level,
    /// True while this member, which began without a history, may still find that all founders understand a higher
    /// level.
    is_founding: bool,
    /// The reports of the reachable peers.
    reports: BTreeMap<PeerId, Levels>,
    noted: Option<Noted>,
}

/// The last note that this leader has appended. A note may be lost with its ballot, so another ballot repeats it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Noted {
    ballot: Ballot<PeerId>,
    level: Level,
}

impl Upgrade {
    /// Creates the state of a member whose disk is bound to the `stored` level. One that `is_blank` has no history yet.
    pub(super) fn new(stored: Level, is_blank: bool) -> Self {
        // `applied` starts at the bottom, so that the other parts act on a stored bound after each start.
        Self { bound: stored, applied: Level::ONE, is_founding: is_blank, reports: BTreeMap::new(), noted: None }
    }

    /// Binds this member to a level, unless it is bound to a higher one. A bound never goes down.
    pub(super) fn bind(&mut self, level: Level) {
        self.bound = self.bound.max(level);
    }

    /// Takes a peer's report of its levels.
    pub(super) fn handle_report(&mut self, from: PeerId, levels: Levels) {
        // Reports may overtake each other on a relay. Since a bound only rises, the highest is the latest.
        let known = self.reports.entry(from).or_insert(levels);
        known.bound = known.bound.max(levels.bound);
    }

    /// Forgets a peer's report, since it may come back with another version.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.reports.remove(&peer);
    }

    /// Starts a new group at the highest level that all its founders understand. `is_admitted` returns true for a peer
    /// that this member has let in. A peer reports its levels before that, unless it is too old to know any.
    pub(super) fn review_founding(&mut self, me: PeerId, founders: &[PeerId], is_admitted: impl Fn(PeerId) -> bool) {
        // A member that is bound above level 1 has made this choice already, or has learnt the level from its group.
        if !self.is_founding || Level::ONE < self.bound {
            return;
        }
        let others = || founders.iter().copied().filter(|founder| *founder != me);
        // A founder that has not reported may merely be slow. It is known to be older only once it is admitted.
        if !founders.contains(&me) || others().any(|founder| self.is_older(founder) && is_admitted(founder)) {
            // This member only joins, or the group begins at level 1. That is final. Otherwise the level would rise
            // unasked once the older founder is upgraded, and the operator would lose the way back.
            self.is_founding = false;
        } else {
            // A founder that has not reported counts as level 1, so this changes nothing until all have.
            self.bind(self.common_level(others()));
        }
    }

    /// Returns true once after each rise of the bound. The caller must then refuse older peers, and tell the others.
    pub(super) fn poll_bound(&mut self) -> bool {
        let has_risen = self.applied < self.bound;
        self.applied = self.bound;
        has_risen
    }

    /// As the leader, appends the note if this member or one of the reachable `partners` is bound to a higher level
    /// than the `level` of the confirmed log. The partners are the other members of this group.
    pub(super) fn put_note(&mut self, level: Level, partners: impl IntoIterator<Item = PeerId>, cx: &mut Context) {
        if Level::LATEST <= level {
            return;
        }
        // The log has an established Paxos ballot only at the member that leads it.
        let Some(ballot) = cx.timeline.history().log().established() else { return };
        let bounds = partners.into_iter().filter_map(|peer| self.reports.get(&peer)).map(|report| report.bound);
        // A peer of a later version may be bound to a level for which this version has no note.
        let wanted = bounds.fold(self.bound, Level::max).min(Level::LATEST);
        let noted = Noted { ballot, level: wanted };
        if wanted <= level || self.noted == Some(noted) {
            return;
        }
        let is_appended = cx.timeline.history_mut().note(wanted.note(), Bytes::new(), cx.now.instant);
        if is_appended {
            self.noted = Some(noted);
        }
    }

    /// Returns what this member reports to its peers.
    pub(super) fn own(&self) -> Levels {
        Levels { understood: Level::LATEST, bound: self.bound }
    }

    /// Returns the highest level that this member and all these peers are known to understand.
    pub(super) fn common_level(&self, peers: impl Iterator<Item = PeerId>) -> Level {
        peers.map(|peer| self.understood_by(peer)).fold(Level::LATEST, Level::min)
    }

    /// Returns true unless a peer is known to understand level 2.
    pub(super) fn is_older(&self, peer: PeerId) -> bool {
        self.understood_by(peer) < Level::TWO
    }

    pub(super) fn has_report_of(&self, peer: PeerId) -> bool {
        self.reports.contains_key(&peer)
    }

    /// Returns true if a peer is known to understand the level to which this member is bound.
    pub(super) fn accepts(&self, peer: PeerId) -> bool {
        self.bound <= self.understood_by(peer)
    }

    /// Returns the highest level that a peer is known to understand. Version 0.1.1 has level 1, and reports nothing.
    pub(super) fn understood_by(&self, peer: PeerId) -> Level {
        self.reports.get(&peer).map_or(Level::ONE, |report| report.understood)
    }
}
