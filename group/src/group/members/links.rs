//! Tells the mesh, the layer that keeps connections, which peers to link to.
//!
//! Every member needs a link to every other. When the leader's roster gains host c, hosts a and b each ask for a link
//! to it. The roster changes often, and the mesh keeps a link up by itself, so this module remembers its requests, and
//! repeats one only if the member's address has changed.

use std::collections::BTreeMap;

use overlay::{Address, PeerId};

use crate::group::outbox::Outbox;
use crate::group::output::Output;
use crate::roster::Roster;

/// The links that this peer has asked the mesh for, each with the address that it gave.
#[derive(Clone, Debug, Default)]
pub(super) struct Links(BTreeMap<PeerId, Address>);

/// The members of a roster to which this peer wants links.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Wanted {
    AllExcept(PeerId),
    Leader,
}

impl Links {
    /// Asks for a link to every other member of the roster.
    pub(super) fn keep(&mut self, roster: &Roster, me: PeerId, outbox: &mut Outbox) {
        self.request(Wanted::AllExcept(me), roster, outbox);
    }

    /// Asks for a link to the leader alone, which is all that a newcomer needs to ask for admission.
    pub(super) fn reach_leader(&mut self, roster: &Roster, outbox: &mut Outbox) {
        self.request(Wanted::Leader, roster, outbox);
    }

    fn request(&mut self, wanted: Wanted, roster: &Roster, outbox: &mut Outbox) {
        for (peer, home) in roster.members() {
            let is_wanted = match wanted {
                Wanted::AllExcept(me) => peer != me,
                Wanted::Leader => peer == roster.leader(),
            };
            if is_wanted && self.0.get(&peer) != Some(&home.address) {
                self.0.insert(peer, home.address.clone());
                // Two members both ask for their link, so the mesh may leave the dialling to the other. A newcomer is
                // in no roster yet, so it must dial at once.
                outbox.push(Output::Dial { peer, address: home.address.clone(), eager: wanted == Wanted::Leader });
            }
        }
        // A member that has left the roster is forgotten, so that its link is requested again if it comes back.
        self.0.retain(|peer, _| roster.contains(*peer));
    }
}
