//! Remembers which peers are observers, even while they are away.
//!
//! An *observer* is a member, such as a laptop, that never becomes a voter. Only its own hello says so. Suppose that
//! Ana's laptop is stolen while the servers have no quorum. It can be removed at once, whereas a server cannot, so the
//! leader must tell the two apart when neither answers. The list is stored, since an outage often includes a restart.

use std::collections::BTreeSet;

use overlay::PeerId;

use crate::register::Register;

/// The most observers that are remembered: all whose names fit into the register, and as many others. One more forgets
/// the first met of those others.
const MAX_OBSERVERS: usize = 2_048;

/// The peers whose latest hello said that they are observers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Observers {
    /// The one that was met last comes last.
    peers: Vec<PeerId>,
    /// True while the disk lacks a change.
    has_changed: bool,
}

impl Observers {
    /// Begins with the list that the disk has kept.
    pub(crate) fn stored(peers: Vec<PeerId>) -> Self {
        Self { peers, has_changed: false }
    }

    /// Notes what a peer's hello says about it.
    pub(super) fn handle_hello(&mut self, peer: PeerId, is_observer: bool, register: &Register) {
        if is_observer == self.contains(peer) {
            return;
        }
        self.has_changed = true;
        if is_observer {
            self.peers.push(peer);
        } else {
            self.peers.retain(|known| *known != peer);
        }
        if self.peers.len() > MAX_OBSERVERS {
            // A forgotten observer that still holds a name would count as a spare.
            let holders: BTreeSet<PeerId> = register.holders().collect();
            let first_other = self.peers.iter().position(|known| !holders.contains(known));
            self.peers.remove(first_other.unwrap_or(0));
        }
    }

    /// Returns the list to store, if it has changed since the last call.
    pub(crate) fn poll_change(&mut self) -> Option<Vec<PeerId>> {
        let has_changed = std::mem::take(&mut self.has_changed);
        has_changed.then(|| self.peers.clone())
    }

    pub(crate) fn contains(&self, peer: PeerId) -> bool {
        self.peers.contains(&peer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_hello_counts_and_only_a_change_is_stored() {
        let [laptop, server] = [PeerId::random(), PeerId::random()];
        let register = Register::default();
        let mut observers = Observers::stored(vec![laptop]);
        observers.handle_hello(laptop, true, &register);
        observers.handle_hello(server, false, &register);
        assert_eq!(observers.poll_change(), None);

        observers.handle_hello(laptop, false, &register);
        observers.handle_hello(server, true, &register);
        assert_eq!(observers.poll_change(), Some(vec![server]));
        assert_eq!(observers.poll_change(), None);
    }

    #[test]
    fn a_full_list_forgets_the_first_observer_that_holds_no_name() {
        let peers: Vec<_> = (0..=MAX_OBSERVERS).map(|_| PeerId::random()).collect();
        let mut register = Register::default();
        register.note_holder(&"laptop".parse().unwrap(), peers[0], 1, |_| false);
        let mut observers = Observers::default();
        for peer in &peers {
            observers.handle_hello(*peer, true, &register);
        }
        assert_eq!(observers.poll_change(), Some([&peers[..1], &peers[2..]].concat()));
    }
}
