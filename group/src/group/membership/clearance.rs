//! Which peers are known to know of every removal that this member knows of.
//!
//! Members pass messages on to each other, so one that has missed a removal would hand everything to the removed peer.
//! A peer is therefore *cleared* for content only once it has shown a roster with all bans. It stays cleared until the
//! next ban, so a change of leader costs nothing.
//!
//! Usually a peer shows only the version of its roster. That is enough if this member has seen the bans in the same or
//! an earlier version of that epoch, because a leader never drops a decision except for a later one.

use std::collections::{BTreeMap, BTreeSet};

use election::Epoch;
use overlay::PeerId;

use crate::register::Register;
use crate::roster::{Roster, RosterVersion};

/// The most epochs whose versions count as proof. A peer in an older one is asked for its whole roster.
const MAX_EPOCHS: usize = 8;

/// What has happened to this member's own roster, with regard to the bans that it knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum OwnRoster {
    /// It lacks some, so the leader needs a reminder.
    LacksBans,
    /// It has just gained the last of them, which the peers are waiting to hear.
    GainedBans,
}

#[derive(Clone, Debug)]
pub(super) struct Clearance {
    me: PeerId,
    /// The decisions to which the other fields refer.
    required: Register,
    /// For each epoch, the earliest version in which this member has seen all bans.
    proofs: BTreeMap<Epoch<PeerId>, u64>,
    /// The last version that each reachable peer has shown. It may arrive before its proof.
    shown: BTreeMap<PeerId, RosterVersion>,
    cleared: BTreeSet<PeerId>,
    /// The version of this member's roster at the last review.
    reviewed: Option<RosterVersion>,
    /// True if that roster had all bans.
    was_covered: bool,
    /// The epoch whose leader has been reminded of the bans since it admitted this member.
    reminded: Option<Epoch<PeerId>>,
}

impl Clearance {
    pub(super) fn new(me: PeerId) -> Self {
        Self {
            me,
            required: Register::default(),
            proofs: BTreeMap::new(),
            shown: BTreeMap::new(),
            cleared: BTreeSet::new(),
            reviewed: None,
            was_covered: false,
            reminded: None,
        }
    }

    /// Notes the version of a peer's roster.
    pub(super) fn handle_version(&mut self, from: PeerId, version: RosterVersion) {
        self.shown.insert(from, version);
        if self.proofs.get(&version.epoch).is_some_and(|first| *first <= version.version) {
            self.cleared.insert(from);
        }
    }

    /// Notes a peer's whole roster. `known` has all decisions that this member knows.
    pub(super) fn handle_roster(&mut self, from: PeerId, roster: &Roster, known: &Register) {
        self.require(known);
        self.handle_version(from, roster.version);
        self.examine(roster);
    }

    /// Forgets a peer, whose next run may start from another disk.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.shown.remove(&peer);
        self.cleared.remove(&peer);
    }

    /// Follows the known decisions and this member's own roster, which must have no unpublished edits.
    pub(super) fn review(&mut self, own: Option<&Roster>, known: &Register) -> Option<OwnRoster> {
        self.require(known);
        let own = own.filter(|own| Some(own.version) != self.reviewed)?;
        self.reviewed = Some(own.version);
        let is_covered = self.examine(own);
        let was_covered = std::mem::replace(&mut self.was_covered, is_covered);
        if is_covered {
            return (!was_covered).then_some(OwnRoster::GainedBans);
        }
        // A leader that is banned itself answers each reminder with a new version, which still lacks that ban.
        let epoch = own.contains(self.me).then_some(own.version.epoch);
        let is_due = std::mem::replace(&mut self.reminded, epoch) != epoch && epoch.is_some();
        is_due.then_some(OwnRoster::LacksBans)
    }

    /// Returns true if a peer has shown all bans in `known`, or there are none. A ban counts even before its review.
    pub(super) fn is_cleared(&self, peer: PeerId, known: &Register) -> bool {
        Register::default().covers(known, self.me)
            || self.cleared.contains(&peer) && self.required.covers(known, self.me)
    }

    fn require(&mut self, known: &Register) {
        if self.required.has_decisions_of(known) {
            return;
        }
        if !self.required.covers(known, self.me) {
            self.proofs.clear();
            self.cleared.clear();
            self.was_covered = false;
            self.reminded = None;
        }
        self.required.clone_from(known);
        self.reviewed = None;
    }

    /// Returns true if a roster has all bans, and then clears the peers that have it or a later version.
    fn examine(&mut self, roster: &Roster) -> bool {
        if !roster.register().covers(&self.required, self.me) {
            return false;
        }
        let RosterVersion { epoch, version } = roster.version;
        if self.proofs.get(&epoch).is_none_or(|first| version < *first) {
            self.proofs.insert(epoch, version);
            let holders = self.shown.iter().filter(|(_, shown)| shown.epoch == epoch && version <= shown.version);
            self.cleared.extend(holders.map(|(peer, _)| *peer));
        }
        if self.proofs.len() > MAX_EPOCHS {
            self.proofs.pop_first();
        }
        true
    }
}
