//! The version and features of each reachable peer, from its hello.

use std::collections::BTreeMap;

use overlay::PeerId;

use crate::envelope::{EXTENSIONS, Envelope, Hello, NETWORKS, RECOVERY};
use crate::group::outbox::Outbox;
use crate::message::Message;
use crate::text;

/// The version of this member.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The only version that speaks this protocol and sends no hello.
const BASE_VERSION: &str = "0.1.0";

#[derive(Clone, Debug, Default)]
pub(crate) struct Versions(BTreeMap<PeerId, Hello>);

impl Versions {
    pub(super) fn greet(peer: PeerId, outbox: &mut Outbox) {
        let extensions = if outbox.has_extensions() { EXTENSIONS } else { 0 };
        let hello = Hello { version: VERSION.into(), features: RECOVERY | NETWORKS | extensions };
        outbox.send(peer, Message::Envelope(Envelope::Hello(hello)));
    }

    /// Returns true for the peer's first hello. It needs an answer, because a peer drops what arrives before it knows
    /// that it reaches the sender.
    pub(super) fn handle_hello(&mut self, peer: PeerId, hello: &Hello) -> bool {
        let version = text::quote(&hello.version).into_owned();
        self.0.insert(peer, Hello { version, ..*hello }).is_none()
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.0.remove(&peer);
    }

    pub(crate) fn of(&self, peer: PeerId) -> &str {
        self.0.get(&peer).map_or(BASE_VERSION, |hello| &hello.version)
    }

    pub(super) fn supports(&self, peer: PeerId, feature: u64) -> bool {
        self.0.get(&peer).is_some_and(|hello| hello.features & feature != 0)
    }
}
