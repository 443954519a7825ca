//! Passes the [`Roll`] on over links, and ends the links of those whom it no longer admits.
//!
//! A roll has the pass, so it is never relayed, and goes only over a link that it admits. It is the first thing that a new
//! link carries. So a member that has missed a removal cuts off the removed person before it relays anything to them.

use overlay::{PeerId, Unreachable};
use secure::Roll;

use crate::control::Control;
use crate::link::{Link, MAX_URGENT_BYTES};
use crate::lock::lock;
use crate::shared::Shared;

const _: () = assert!(Roll::MAX_BYTES < MAX_URGENT_BYTES, "a roll must fit a control frame");

impl Shared {
    /// Greets a new link with the roll. A peer that has proved the pass is put on it.
    pub(crate) fn greet_with_roll(&self, link: &Link) {
        let has_pass = {
            let door = lock(&self.door);
            door.keys().is_off_roll(link.peer.id) && door.keys().admits(link.peer.id, link.secret)
        };
        if !(has_pass && self.add_to_roll(link.peer.id)) {
            self.send_roll_or_end(link);
        }
    }

    /// Takes the roll of a peer.
    pub(crate) fn handle_roll(&self, link: &Link, roll: &Roll) {
        // The link may have been ended by another roll while this one was in its buffer.
        if !lock(&self.door).keys().admits(link.peer.id, link.secret) || !roll.is_valid() {
            return;
        }
        link.note_pass(roll.pass().id());
        self.adopt_roll(roll);
    }

    /// Puts a peer on the roll, if there is one. Returns true if that has changed it.
    pub(crate) fn add_to_roll(&self, peer: PeerId) -> bool {
        let Some(mut roll) = lock(&self.door).keys().kept().map(|kept| kept.roll.clone()) else { return false };
        roll.add(peer);
        self.adopt_roll(&roll)
    }

    /// Merges a roll into this member's, and acts on the result. Returns true if that has changed it.
    pub(crate) fn adopt_roll(&self, roll: &Roll) -> bool {
        if !lock(&self.door).merge_roll(roll) {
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
        let door = lock(&self.door);
        let Some(kept) = door.keys().kept() else { return };
        if door.keys().admits(link.peer.id, link.secret) {
            link.send_control(&Control::Roll(kept.roll.clone()).to_bytes());
        } else {
            link.end(Unreachable::Revoked);
        }
    }
}
