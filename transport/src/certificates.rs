//! Checks that news about a peer names a process that this peer has really started. It does no I/O.
//!
//! Peers pass on each other's lists of neighbours, as in link-state routing. Each such state belongs to one run of a
//! peer's process, and a later run replaces an earlier one. If host c could invent a later run of host b, everybody
//! would discard the real b, and b itself would stop. So each whole state travels with the certificate of its run,
//! which is signed with b's identity key and also holds the key for relayed messages to b.
//!
//! [`Certificates::attach`] adds them to an outgoing message, and [`Certificates::admit`] checks an incoming one. A
//! certificate proves the run, and not the list of neighbours.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use overlay::{Incarnation, LinkState, Message, PeerId};
use secure::Certificate;
use serde::{Deserialize, Serialize};

/// The number of new peers after which the table is searched for departed ones. A certificate is dropped if two
/// searches in a row find its peer unknown. Until then it keeps that peer's earlier runs out.
const TRIM_INTERVAL: usize = 128;

/// A message about link states as it travels.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Links {
    pub(crate) message: Message,
    /// The certificates of the whole states in the message, in their order.
    pub(crate) certificates: Vec<Bytes>,
}

/// The certificates of this peer and of all others that the overlay knows. Each was checked once.
#[derive(Debug)]
pub(crate) struct Certificates {
    group: String,
    me: PeerId,
    /// The certificate of each peer's latest run.
    latest: BTreeMap<PeerId, Certificate>,
    /// The latest run of this peer that others have proved, if it is later than the present one.
    later_run: Option<Incarnation>,
    /// The peers that the last search found unknown.
    departed: BTreeSet<PeerId>,
    /// The number of certificates at which the next search is due.
    trim_at: usize,
}

impl Certificates {
    /// Creates a table that has only this peer's own certificate.
    pub(crate) fn new(group: String, own: Certificate) -> Self {
        let me = own.id();
        let latest = BTreeMap::from([(me, own)]);
        Self { group, me, latest, later_run: None, departed: BTreeSet::new(), trim_at: TRIM_INTERVAL }
    }

    /// Returns the certificate of a peer's latest run.
    pub(crate) fn get(&self, peer: PeerId) -> Option<&Certificate> {
        self.latest.get(&peer)
    }

    /// Adds a checked certificate, unless a later run of its peer is known.
    pub(crate) fn insert(&mut self, certificate: Certificate) {
        let id = certificate.id();
        let run = Some(certificate.incarnation());
        self.departed.remove(&id);
        if run <= self.run_of(id) {
            return;
        }
        // This peer's own entry must stay that of the present run, whose key it holds.
        if id == self.me {
            self.later_run = self.later_run.max(run);
        } else {
            self.latest.insert(id, certificate);
        }
    }

    /// Adds the certificate of each whole state to a message. A state whose certificate is missing is left out of a
    /// list, because the receiver would not believe it, and would match the following certificates to the wrong states.
    pub(crate) fn attach(&self, mut message: Message) -> Links {
        let mut certificates = Vec::new();
        let mut attach = |state: &LinkState| {
            let Some(certificate) = self.get(state.peer.id) else { return false };
            if certificate.incarnation() != state.peer.incarnation {
                return false;
            }
            certificates.push(Bytes::copy_from_slice(certificate.as_bytes()));
            true
        };
        match &mut message {
            Message::Greeting(state) => _ = attach(state),
            Message::States(states) => states.retain(|state| attach(state)),
            Message::Changes(_) | Message::Versions(_) | Message::Pull(_) => {}
        }
        Links { message, certificates }
    }

    /// Checks and stores the certificates of a message, and removes what they do not prove. Returns `None` if nothing
    /// is left.
    pub(crate) fn admit(&mut self, links: Links) -> Option<Message> {
        let Links { mut message, certificates } = links;
        let mut certificates = certificates.iter();
        let has_content = match &mut message {
            Message::Greeting(state) => self.check_and_store(state, certificates.next()),
            Message::States(states) => {
                states.retain(|state| self.check_and_store(state, certificates.next()));
                !states.is_empty()
            }
            Message::Changes(changes) => {
                // Changes carry no certificates, so one that names a later run of this peer is not believed.
                let own_run = self.run_of(self.me);
                changes.retain(|change| change.peer != self.me || Some(change.incarnation) <= own_run);
                !changes.is_empty()
            }
            Message::Versions(_) | Message::Pull(_) => true,
        };
        if has_content { Some(message) } else { None }
    }

    /// Forgets the certificates of peers that have long been unknown, and returns those peers.
    pub(crate) fn trim(&mut self, is_known: impl Fn(PeerId) -> bool) -> Vec<PeerId> {
        if self.latest.len() < self.trim_at {
            return Vec::new();
        }
        let unknown = self.latest.keys().copied().filter(|peer| *peer != self.me && !is_known(*peer));
        let (forgotten, departed): (Vec<_>, Vec<_>) = unknown.partition(|peer| self.departed.contains(peer));
        for peer in &forgotten {
            self.latest.remove(peer);
        }
        self.departed = departed.into_iter().collect();
        self.trim_at = self.latest.len() + TRIM_INTERVAL;
        forgotten
    }

    /// Returns the latest proved run of this peer, if it is later than the present one.
    pub(crate) fn later_run(&self) -> Option<Incarnation> {
        self.later_run
    }

    /// Returns the latest run of a peer for which there is a certificate.
    pub(crate) fn run_of(&self, peer: PeerId) -> Option<Incarnation> {
        self.get(peer).map(Certificate::incarnation)
    }

    /// Returns true if the certificate is that of the state's run, and no later run is known. It stores a new
    /// certificate that passes.
    fn check_and_store(&mut self, state: &LinkState, certificate: Option<&Bytes>) -> bool {
        let id = state.peer.id;
        let run = state.peer.incarnation;
        let Some(bytes) = certificate else { return false };
        if let Some(known) = self.get(id) {
            if known.incarnation() > run {
                return false;
            }
            // Checking a signature is costly, and these very bytes have passed before.
            if known.as_bytes()[..] == bytes[..] {
                return known.incarnation() == run;
            }
        }
        let Ok(checked) = Certificate::check(bytes, &self.group) else { return false };
        if checked.id() != id || checked.incarnation() != run {
            return false;
        }
        self.insert(checked);
        true
    }
}

#[cfg(test)]
mod tests {
    use overlay::{Change, PeerInfo};
    use secure::{Identity, RunKey};

    use super::*;

    fn certify(identity: &Identity, run: u64, group: &str) -> Certificate {
        identity.certify(group, Incarnation(run), &RunKey::random())
    }

    fn state(id: PeerId, run: u64) -> LinkState {
        let (incarnation, address) = (Incarnation(run), "h:1".parse().unwrap());
        let peer = PeerInfo { id, incarnation, name: "al".into(), address, priority: 0 };
        LinkState { peer, version: 1, neighbours: Vec::new(), farewell: None }
    }

    /// Returns the runs of this peer that come through, of states with these certificates.
    fn admitted(certificates: &mut Certificates, id: PeerId, proofs: &[(u64, Option<Certificate>)]) -> Vec<u64> {
        let states = proofs.iter().map(|(run, _)| state(id, *run)).collect();
        let bytes = |proof: &Option<Certificate>| {
            proof.as_ref().map_or_else(Bytes::new, |proof| Bytes::copy_from_slice(proof.as_bytes()))
        };
        let links = Links {
            message: Message::States(states),
            certificates: proofs.iter().map(|(_, proof)| bytes(proof)).collect(),
        };
        match certificates.admit(links) {
            Some(Message::States(states)) => states.iter().map(|state| state.peer.incarnation.0).collect(),
            _ => Vec::new(),
        }
    }

    #[test]
    fn a_state_without_the_certificate_of_its_run_is_dropped() {
        let (me, peer, other) = (Identity::random(), Identity::random(), Identity::random());
        let mut certificates = Certificates::new("ops".into(), certify(&me, 1, "ops"));
        let proofs = [
            (3, None),
            (3, Some(certify(&other, 3, "ops"))),
            (3, Some(certify(&peer, 3, "dev"))),
            (4, Some(certify(&peer, 3, "ops"))),
        ];
        assert!(admitted(&mut certificates, peer.id(), &proofs).is_empty());
        let right = certify(&peer, 3, "ops");
        assert_eq!(admitted(&mut certificates, peer.id(), &[(3, Some(right.clone())), (3, Some(right))]), [3, 3]);
        assert_eq!(admitted(&mut certificates, peer.id(), &[(2, Some(certify(&peer, 2, "ops")))]), [0; 0]);
        let nothing = Links { message: Message::States(vec![state(peer.id(), 3)]), certificates: Vec::new() };
        assert_eq!(certificates.admit(nothing), None);
    }

    #[test]
    fn a_state_travels_with_its_certificate_and_not_without() {
        let [peer, unknown] = [(); 2].map(|()| Identity::random());
        let mut certificates = Certificates::new("ops".into(), certify(&Identity::random(), 1, "ops"));
        certificates.insert(certify(&peer, 3, "ops"));
        let states = vec![state(unknown.id(), 1), state(peer.id(), 3), state(peer.id(), 2)];
        let links = certificates.attach(Message::States(states));
        assert_eq!(links.message, Message::States(vec![state(peer.id(), 3)]));
        let mut others = Certificates::new("ops".into(), certify(&unknown, 1, "ops"));
        assert!(others.admit(links).is_some() && others.get(peer.id()) == certificates.get(peer.id()));
    }

    #[test]
    fn only_this_peers_own_key_can_report_a_later_run_of_it() {
        let (me, other) = (Identity::random(), Identity::random());
        let mut certificates = Certificates::new("ops".into(), certify(&me, 5, "ops"));
        assert!(admitted(&mut certificates, me.id(), &[(9, Some(certify(&other, 9, "ops")))]).is_empty());
        assert_eq!(admitted(&mut certificates, me.id(), &[(9, Some(certify(&me, 9, "ops")))]), [9]);
        assert_eq!(certificates.get(me.id()).map(Certificate::incarnation), Some(Incarnation(5)));
        assert_eq!(certificates.later_run(), Some(Incarnation(9)));
        let change = |run| Change { peer: me.id(), incarnation: Incarnation(run), from: 0, to: 1, links: Vec::new() };
        let changes = Links { message: Message::Changes(vec![change(6), change(5)]), certificates: Vec::new() };
        assert_eq!(certificates.admit(changes), Some(Message::Changes(vec![change(5)])));
    }

    #[test]
    fn of_thousands_of_visitors_only_the_latest_keep_their_certificates() {
        let me = Identity::random();
        let mut certificates = Certificates::new("ops".into(), certify(&me, 1, "ops"));
        let certificate = certify(&Identity::random(), 1, "ops");
        let peer = |number: usize| PeerId::new(uuid::Uuid::from_u128(number as u128));
        let mut forgotten = 0;
        for number in 0..3000 {
            certificates.latest.insert(peer(number), certificate.clone());
            forgotten += certificates.trim(|known| known == peer(0) || known == peer(number)).len();

            let recent = number.saturating_sub(TRIM_INTERVAL);
            assert!([me.id(), peer(0), peer(recent)].iter().all(|kept| certificates.get(*kept).is_some()));
            assert!(certificates.latest.len() < 300);
        }
        assert_eq!(forgotten + certificates.latest.len(), 3001);
    }
}
