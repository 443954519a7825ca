//! This member's part in raising the group's [level](crate::service::Level).

use std::collections::BTreeMap;

use bytes::Bytes;
use history::Ballot;
use overlay::PeerId;

use super::context::Context;
use crate::service::Level;
use crate::service::level::{Levels, NOTE};

#[derive(Clone, Debug)]
pub(super) struct Upgrade {
    /// The level that a peer must understand to deal with this member.
    bound: Level,
    /// The level that the other parts have acted on.
    applied: Level,
    /// True while this member, which began blank, may still find that all founders understand level 2.
    is_founding: bool,
    /// The reports of the reachable peers.
    reports: BTreeMap<PeerId, Levels>,
    /// The ballot under which this leader has appended the note.
    noted_under: Option<Ballot<PeerId>>,
}

impl Upgrade {
    pub(super) fn new(stored: Level, is_blank: bool) -> Self {
        Self { bound: stored, applied: Level::ONE, is_founding: is_blank, reports: BTreeMap::new(), noted_under: None }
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

    /// Starts a new group at level 2 if all its founders understand that. `is_admitted` tells the peers that have passed
    /// the gate, and so would have reported by now.
    pub(super) fn review_founding(&mut self, me: PeerId, founders: &[PeerId], is_admitted: impl Fn(PeerId) -> bool) {
        if !self.is_founding {
            return;
        }
        let others = || founders.iter().copied().filter(|founder| *founder != me);
        if !founders.contains(&me) || others().any(|founder| self.is_older(founder) && is_admitted(founder)) {
            self.is_founding = false;
        } else if !others().any(|founder| self.is_older(founder)) {
            self.bind(Level::TWO);
        }
    }

    /// Returns true once after the bound has risen.
    pub(super) fn poll_bound(&mut self) -> bool {
        std::mem::replace(&mut self.applied, self.bound) < self.bound
    }

    /// Appends the note if this member leads a group at a lower `level` than it, or one of the `partners`, is bound to.
    pub(super) fn put_note(&mut self, level: Level, partners: impl IntoIterator<Item = PeerId>, cx: &mut Context) {
        let ballot = cx.timeline.history().log().established();
        if level == Level::LATEST || ballot.is_none() || self.noted_under == ballot {
            return;
        }
        let mut bounds = partners.into_iter().filter_map(|peer| self.reports.get(&peer)).map(|report| report.bound);
        if (level < self.bound || bounds.any(|bound| level < bound))
            && cx.timeline.history_mut().note(NOTE, Bytes::new(), cx.now.instant)
        {
            self.noted_under = ballot;
        }
    }

    pub(super) fn own(&self) -> Levels {
        Levels { understood: Level::LATEST, bound: self.bound }
    }

    /// Returns true unless a peer is known to understand the latest level.
    pub(super) fn is_older(&self, peer: PeerId) -> bool {
        self.reports.get(&peer).is_none_or(|report| report.understood < Level::LATEST)
    }

    pub(super) fn accepts(&self, peer: PeerId) -> bool {
        self.bound <= self.reports.get(&peer).map_or(Level::ONE, |report| report.understood)
    }
}
