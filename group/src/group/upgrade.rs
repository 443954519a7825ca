//! This member's part in raising the [level](crate::service::Level) of a group with fixed voters.
//!
//! Members that read one log by different versions, or levels, of the rules would disagree, for example about who may
//! run a job. So a group that has reached a level shuts out programs that do not understand it. Every log begins at
//! level 1, and a group rises to level 3 by itself. A new group rises at once to the highest level that all its
//! founders understand. For an existing one, an operator asks for that.
//!
//! This is about a group with fixed voters. Any other only uses the bounds and reports: see `engine/rising.rs`. Suppose
//! that host b is started while a leads at level 1:
//!
//! 1. b binds itself to level 3. From then on, it refuses peers that do not understand that level.
//! 2. b reports its [`Levels`] to all peers: the highest that it understands, and the one to which it is bound.
//! 3. a sees the report, and appends a note to the log, which raises the level once it is confirmed.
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
    /// Creates the state of a member whose disk is bound to the `stored` level.
    pub(super) fn new(stored: Level) -> Self {
        // `applied` starts at the bottom, so that the other parts act on a stored bound after each start.
        Self { bound: stored, applied: Level::ONE, reports: BTreeMap::new(), noted: None }
    }

    /// Binds this member to a level, unless it is bound to a higher one. A bound never goes down.
    pub(super) fn bind(&mut self, level: Level) {
        self.bound = self.bound.max(level);
    }

    /// Binds a founder of a new group to the highest level that it and the `others` understand.
    pub(super) fn found(&mut self, others: impl Iterator<Item = PeerId>) {
        let common = others.map(|founder| self.understood_by(founder)).fold(Level::LATEST, Level::min);
        self.bind(common);
    }

    /// Takes a peer's report of its levels.
    pub(super) fn handle_report(&mut self, from: PeerId, levels: Levels) {
        // Reports may overtake each other on a relay. Since a bound only rises, the highest is the latest.
        let known = self.reports.entry(from).or_insert(levels);
        known.bound = known.bound.max(levels.bound);
        known.understood = known.understood.max(levels.understood);
    }

    /// Forgets a peer's report, since it may come back with another version.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.reports.remove(&peer);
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

    pub(super) fn has_report_of(&self, peer: PeerId) -> bool {
        self.reports.contains_key(&peer)
    }

    /// Returns true if a peer is known to understand the level to which this member is bound.
    pub(super) fn accepts(&self, peer: PeerId) -> bool {
        self.bound <= self.understood_by(peer)
    }

    /// Returns the level to which a peer is known to be bound.
    pub(super) fn bound_of(&self, peer: PeerId) -> Level {
        self.reports.get(&peer).map_or(Level::ONE, |report| report.bound)
    }

    /// Returns the highest level that a peer is known to understand.
    pub(super) fn understood_by(&self, peer: PeerId) -> Level {
        self.reports.get(&peer).map_or(Level::ONE, |report| report.understood)
    }
}
