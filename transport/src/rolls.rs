//! Passes the [`Roll`] on over links, and ends the links of those whom it no longer admits.
//!
//! A roll has the pass, so it is never relayed, and goes only over a link that it admits. It is the first thing that a new
//! link carries. So a member that has missed a removal cuts off the removed person before it relays anything to them.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use overlay::{PeerId, Unreachable};
use secure::{Roll, Secret};

use crate::control::Control;
use crate::keys::KeptRoll;
use crate::link::{Link, MAX_URGENT_BYTES};
use crate::lock::lock;
use crate::mesh::Mesh;
use crate::runtime;
use crate::shared::Shared;

const _: () = assert!(Roll::MAX_BYTES < MAX_URGENT_BYTES, "a roll must fit a control frame");

/// The longest wait for the disk to have a roll.
const SAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// The longest wait for the linked members to answer with it.
const SPREAD_TIMEOUT: Duration = Duration::from_secs(1);

impl Mesh {
    /// Returns the secret that admits anybody, for an invitation.
    pub fn secret_for_invitations(&self) -> Secret {
        lock(&self.shared.handshake_filter).keys().open().first().clone()
    }

    /// Returns the roll, for a disk to keep.
    pub fn roll(&self) -> Option<KeptRoll> {
        lock(&self.shared.handshake_filter).keys().kept().cloned()
    }

    /// Lets the group's secret admit a peer again.
    pub fn add_to_roll(&self, peer: PeerId) {
        self.shared.add_to_roll(peer);
    }

    /// Returns true if there is a roll, and a peer is not on it.
    pub fn is_off_roll(&self, peer: PeerId) -> bool {
        lock(&self.shared.handshake_filter).keys().is_off_roll(peer)
    }

    /// Takes a peer off the roll, which ends all earlier invitations. The first roll has the `known` peers. Returns
    /// false if there is no secret, or no room on the roll.
    pub fn remove_from_roll(&self, peer: PeerId, known: BTreeSet<PeerId>) -> bool {
        let mut roll = self.roll().map_or_else(|| Roll::new(self.secrets().first(), known), |kept| kept.roll);
        roll.remove(peer) && self.shared.adopt_roll(&roll)
    }

    /// Waits until the roll is [saved](Self::save_tickets), and the linked peers have it. Returns the peers on it that
    /// have not heard of every removal, or `None` if there is no roll or it was not saved.
    pub async fn settle_roll(&self) -> Option<Vec<PeerId>> {
        self.roll()?;
        let saved = self.shared.next_save()?;
        self.shared.tickets_changed.give();
        runtime::timeout(SAVE_TIMEOUT, saved).await?.ok()?;

        let deadline = Instant::now() + SPREAD_TIMEOUT;
        loop {
            let unaware = self.unaware_of_roll();
            if unaware.iter().all(|peer| self.shared.link(*peer).is_none()) || Instant::now() >= deadline {
                return Some(unaware);
            }
            runtime::sleep(SPREAD_TIMEOUT / 100).await;
        }
    }

    /// Returns the other peers on the roll that are not known to have heard of every removal.
    fn unaware_of_roll(&self) -> Vec<PeerId> {
        let Some(KeptRoll { roll, .. }) = self.roll() else { return Vec::new() };
        let pass = roll.pass().id();
        let has_heard = |peer| peer == self.me().id || self.shared.link(peer).is_some_and(|link| link.knows_pass(pass));
        roll.members().iter().copied().filter(|peer| !has_heard(*peer)).collect()
    }
}

impl Shared {
    /// Greets a new link with the roll. A peer that has proved the pass is put on it.
    pub(crate) fn greet_with_roll(&self, link: &Link) {
        let has_pass = {
            let handshake_filter = lock(&self.handshake_filter);
            handshake_filter.keys().is_off_roll(link.peer.id)
                && handshake_filter.keys().admits(link.peer.id, link.secret)
        };
        if !(has_pass && self.add_to_roll(link.peer.id)) {
            self.send_roll_or_end(link);
        }
    }

    /// Takes the roll of a peer.
    pub(crate) fn handle_roll(&self, link: &Link, roll: &Roll) {
        // The link may have been ended by another roll while this one was in its buffer.
        if !lock(&self.handshake_filter).keys().admits(link.peer.id, link.secret) || !roll.is_valid() {
            return;
        }
        link.note_pass(roll.pass().id());
        self.adopt_roll(roll);
    }

    /// Puts a peer on the roll, if there is one. Returns true if that has changed it.
    pub(crate) fn add_to_roll(&self, peer: PeerId) -> bool {
        let Some(mut roll) = lock(&self.handshake_filter).keys().kept().map(|kept| kept.roll.clone()) else {
            return false;
        };
        roll.add(peer);
        self.adopt_roll(&roll)
    }

    /// Merges a roll into this member's, and acts on the result. Returns true if that has changed it.
    pub(crate) fn adopt_roll(&self, roll: &Roll) -> bool {
        if !lock(&self.handshake_filter).merge_roll(roll) {
            return false;
        }
        self.tickets_changed.give();
        for link in self.connections() {
            self.send_roll_or_end(&link);
            self.announce_secrets(&link);
        }
        true
    }

    fn send_roll_or_end(&self, link: &Link) {
        // The lock is held while sending, so that no later roll reaches a link that this one admits and that one does not.
        let handshake_filter = lock(&self.handshake_filter);
        let Some(kept) = handshake_filter.keys().kept() else { return };
        if handshake_filter.keys().admits(link.peer.id, link.secret) {
            link.send_control(&Control::Roll(kept.roll.clone()).to_bytes());
        } else {
            link.end(Unreachable::Revoked);
        }
    }
}
