//! This member's part in raising the group's [level](crate::service::Level).

use std::collections::BTreeMap;

use bytes::Bytes;
use history::Ballot;
use overlay::PeerId;

use super::context::Context;
use crate::service::Level;
use crate::service::level::Levels;

#[derive(Clone, Debug)]
pub(super) struct Upgrade {
    /// The level that a peer must understand to deal with this member.
    bound: Level,
    /// The level that the other parts have acted on.
    applied: Level,
    /// True while this member, which began blank, may still find that all founders understand a higher level.
    is_founding: bool,
    /// The reports of the reachable peers.
    reports: BTreeMap<PeerId, Levels>,
    /// The ballot under which this leader has appended a note, and the level in that note.
    noted: Option<(Ballot<PeerId>, Level)>,
}

impl Upgrade {
    pub(super) fn new(stored: Level, is_blank: bool) -> Self {
        Self { bound: stored, applied: Level::ONE, is_founding: is_blank, reports: BTreeMap::new(), noted: None }
    }

    pub(super) fn bind(&mut self, level: Level) {
        self.bound = self.bound.max(level);
    }

    pub(super) fn handle_report(&mut self, from: PeerId, levels: Levels) {
        // Reports may overtake each other on a relay.
        let known = self.reports.entry(from).or_insert(levels);
        known.bound = known.bound.max(levels.bound);
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.reports.remove(&peer);
    }

    /// Starts a new group at the highest level that all its founders understand. `is_admitted` tells the peers that have
    /// passed the gate, and so would have reported by now.
    pub(super) fn review_founding(&mut self, me: PeerId, founders: &[PeerId], is_admitted: impl Fn(PeerId) -> bool) {
        if !self.is_founding || Level::ONE < self.bound {
            return;
        }
        let others = || founders.iter().copied().filter(|founder| *founder != me);
        if !founders.contains(&me) || others().any(|founder| self.is_older(founder) && is_admitted(founder)) {
            self.is_founding = false;
        } else {
            self.bind(self.common_level(others()));
        }
    }

    /// Returns true once after the bound has risen.
    pub(super) fn poll_bound(&mut self) -> bool {
        std::mem::replace(&mut self.applied, self.bound) < self.bound
    }

    /// As leader, appends the note once this member or one of the `partners` requires more than the log's `level`.
    pub(super) fn put_note(&mut self, level: Level, partners: impl IntoIterator<Item = PeerId>, cx: &mut Context) {
        let Some(ballot) = cx.timeline.history().log().established().filter(|_| level < Level::LATEST) else { return };
        let bounds = partners.into_iter().filter_map(|peer| self.reports.get(&peer)).map(|report| report.bound);
        let wanted = bounds.fold(self.bound, Level::max).min(Level::LATEST);
        if level < wanted
            && self.noted != Some((ballot, wanted))
            && cx.timeline.history_mut().note(wanted.note(), Bytes::new(), cx.now.instant)
        {
            self.noted = Some((ballot, wanted));
        }
    }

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

    pub(super) fn accepts(&self, peer: PeerId) -> bool {
        self.bound <= self.understood_by(peer)
    }

    pub(super) fn understood_by(&self, peer: PeerId) -> Level {
        self.reports.get(&peer).map_or(Level::ONE, |report| report.understood)
    }
}
