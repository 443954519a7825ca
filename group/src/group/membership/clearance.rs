//! Tracks which peers have proved that they know of every removal that this member knows of.
//!
//! Members pass messages on to each other. Suppose that Ana's laptop is removed while host c is off. When c returns, it
//! still takes the laptop for a member, and would hand it everything that it gets from a and b. So a and b hold back
//! all content for c until it is *cleared*: it has shown a roster of members whose register has all bans. Each decision
//! in a register either bans a peer, which removes it, or lets it back in. Host c stays cleared until the next ban, so
//! a change of leader costs nothing.
//!
//! Usually a peer shows only the version of its roster, which is a leader's epoch and a count of changes. That is
//! enough if this member has seen all bans in the same or an earlier version of that epoch, its *proof*, because a
//! leader never drops a decision except for a later one. See `docs/decisions/018-removals-that-members-missed.md`.
//!
//! One register *covers* another if it has each of the other's bans, or a later decision about the same peer. A ban of
//! this member itself does not count, because it must still be able to hand over its vote.

use std::collections::{BTreeMap, BTreeSet};

use election::Epoch;
use overlay::PeerId;

use crate::register::Register;
use crate::roster::{Roster, RosterVersion};

/// The most epochs for which a proof is kept, which bounds the memory. Forgetting one is safe: a peer that is still in
/// that epoch is asked for its whole roster.
const MAX_EPOCHS: usize = 8;

/// What a new version of this member's own roster means for the bans that it knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum OwnRoster {
    /// The roster lacks some, so the leader needs a reminder.
    LacksBans,
    /// The roster has just gained the last of them. The peers must be shown its version, to clear this member.
    GainedBans,
}

/// The cleared peers, and the evidence from which more can be cleared.
#[derive(Clone, Debug)]
pub(super) struct Clearance {
    me: PeerId,
    /// The register whose bans a peer must know. The proofs and the cleared peers hold only for these bans.
    required: Register,
    /// For each epoch, the earliest version in which this member has seen all required bans.
    proofs: BTreeMap<Epoch<PeerId>, u64>,
    /// The last version that each reachable peer has shown. It is kept because its proof may arrive later.
    shown: BTreeMap<PeerId, RosterVersion>,
    cleared: BTreeSet<PeerId>,
    /// The version of this member's own roster at the last review.
    reviewed: Option<RosterVersion>,
    /// True if this member's own roster had all required bans at the last review.
    had_all_bans: bool,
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
            had_all_bans: false,
            reminded: None,
        }
    }

    /// Notes the version of a peer's roster, and clears the peer if that version is proved to have all bans.
    pub(super) fn handle_version(&mut self, from: PeerId, version: RosterVersion) {
        self.shown.insert(from, version);
        if self.proofs.get(&version.epoch).is_some_and(|earliest| *earliest <= version.version) {
            self.cleared.insert(from);
        }
    }

    /// Notes a peer's whole roster, which may serve as a proof. `known` has all decisions that this member knows.
    pub(super) fn handle_roster(&mut self, from: PeerId, roster: &Roster, known: &Register) {
        self.require(known);
        self.handle_version(from, roster.version);
        self.examine(roster);
    }

    /// Forgets a peer. It may come back with an older copy of its disk, which lacks a ban that it had shown.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.shown.remove(&peer);
        self.cleared.remove(&peer);
    }

    /// Catches up with the `known` decisions and this member's `own` roster. Returns what others must be told, if any.
    ///
    /// The roster must have no unpublished edits. A ban among them would otherwise count as proved for the last
    /// published version, which the peers hold without that ban.
    pub(super) fn review(&mut self, own: Option<&Roster>, known: &Register) -> Option<OwnRoster> {
        self.require(known);
        // Each version is reviewed once, unless the required bans change.
        let own = own.filter(|own| self.reviewed != Some(own.version))?;
        self.reviewed = Some(own.version);

        let has_all_bans = self.examine(own);
        let has_gained_bans = has_all_bans && !self.had_all_bans;
        self.had_all_bans = has_all_bans;
        if has_all_bans {
            return if has_gained_bans { Some(OwnRoster::GainedBans) } else { None };
        }
        // Each leader is reminded once. One that is banned itself answers each reminder with a new version, which still
        // lacks that ban, so the two would otherwise exchange messages without pause until it had left.
        let is_reminded = self.reminded == Some(own.version.epoch);
        // A leader may ignore a peer that it does not list, so the reminder waits for this member's (re)admission.
        let is_listed = own.contains(self.me);
        self.reminded = if is_listed { Some(own.version.epoch) } else { None };
        if is_listed && !is_reminded { Some(OwnRoster::LacksBans) } else { None }
    }

    /// Returns true if a peer has shown all bans in `known`, or if there are none that count.
    pub(super) fn is_cleared(&self, peer: PeerId, known: &Register) -> bool {
        // If even an empty register covers `known`, there is no ban that a peer could lack.
        let needs_no_proof = Register::default().covers(known, self.me);
        // `known` may have gained a ban since the last review. The peer has not shown that one, and content must not
        // slip out in between.
        needs_no_proof || (self.cleared.contains(&peer) && self.required.covers(known, self.me))
    }

    /// Makes the bans in `known` the required ones.
    fn require(&mut self, known: &Register) {
        if self.required.has_decisions_of(known) {
            return;
        }
        // All evidence so far says nothing about a new ban. Letting a peer back in leaves it valid.
        if !self.required.covers(known, self.me) {
            self.proofs.clear();
            self.cleared.clear();
            self.had_all_bans = false;
            self.reminded = None;
        }
        self.required.clone_from(known);
        self.reviewed = None;
    }

    /// Returns true if a roster has all required bans. It is then a proof, which clears the peers that have shown its
    /// version or a later one of the same epoch.
    fn examine(&mut self, roster: &Roster) -> bool {
        if !roster.register().covers(&self.required, self.me) {
            return false;
        }
        let RosterVersion { epoch, version } = roster.version;
        if self.proofs.get(&epoch).is_none_or(|earliest| version < *earliest) {
            self.proofs.insert(epoch, version);
            // A later epoch proves nothing, because its leader may have missed the removal.
            let holders = self.shown.iter().filter(|(_, shown)| shown.epoch == epoch && version <= shown.version);
            self.cleared.extend(holders.map(|(peer, _)| *peer));
        }
        if self.proofs.len() > MAX_EPOCHS {
            self.proofs.pop_first();
        }
        true
    }
}
