//! Holds this peer's proof of who it is, and checks the proofs of others in a handshake.
//!
//! A peer's id follows from its lasting identity key. Each *run*, one life of its process, has a number (the
//! *incarnation*) and a fresh *run key*, with which it makes its handshakes. A *certificate*, signed with the identity
//! key, ties the three together.
//!
//! Certificates are public. If Eve knows the group's secret and shows Ana's certificate, only one thing gives her away:
//! she made the handshake with another run key than the certificate names. So no peer's hello is believed before
//! [`LocalPeer::certificate_of`] has compared the two.

use std::cmp::Ordering;
use std::sync::Arc;

use bytes::Bytes;
use overlay::{Address, DialError, DialFailure, MAX_PEER_NAME_BYTES, PeerId, PeerInfo, Refusal};
use secure::{Certificate, RunKey, Secret, SecretId, Secrets};

use crate::config::Config;
use crate::control::{Hello, Refused};
use crate::versions::Versions;

/// The identity of one run of this peer.
#[derive(Debug)]
pub(crate) struct LocalPeer {
    pub(crate) group: String,
    pub(crate) info: PeerInfo,
    pub(crate) run_key: RunKey,
    pub(crate) certificate: Certificate,
    pub(crate) versions: Arc<Versions>,
}

impl LocalPeer {
    /// Begins a run of the peer with these settings. Others dial it at `address`.
    pub(crate) fn new(config: &Config, address: Address) -> Self {
        let Config { group, identity, incarnation, name, priority, .. } = config;
        let run_key = RunKey::random();
        let certificate = identity.certify(group, *incarnation, &run_key);
        let info =
            PeerInfo { id: identity.id(), incarnation: *incarnation, name: name.clone(), address, priority: *priority };
        Self { group: group.clone(), info, run_key, certificate, versions: Arc::default() }
    }

    /// Returns the introduction of this peer.
    pub(crate) fn hello(&self, expected: Option<PeerId>, secrets: &Secrets) -> Hello {
        Hello { certificate: self.proof(), peer: self.info.clone(), expected, accepts: ids(secrets) }
    }

    /// Returns a refusal by this peer. `later` is the certificate of a later run of the peer that it refuses.
    pub(crate) fn refused(&self, reason: Refusal, later: Option<&Certificate>) -> Refused {
        let later = later.map(|later| Bytes::copy_from_slice(later.as_bytes()));
        Refused { certificate: self.proof(), reason, later }
    }

    /// Checks the introduction of the owner of `run_key`, and returns its certificate.
    ///
    /// # Errors
    ///
    /// The reason why this peer refuses the other.
    pub(crate) fn judge(&self, hello: &Hello, run_key: [u8; 32]) -> Result<Certificate, Refusal> {
        let peer = &hello.peer;
        let certificate = self.certificate_of(&hello.certificate, run_key).ok_or(Refusal::Malformed)?;
        // A valid certificate of its own must not let a peer claim somebody else's id in the hello.
        let is_its_own = certificate.id() == peer.id && certificate.incarnation() == peer.incarnation;
        if !is_its_own || peer.name.len() > MAX_PEER_NAME_BYTES {
            return Err(Refusal::Malformed);
        }
        if peer.id != self.info.id {
            return Ok(certificate);
        }
        // The other end has this peer's own identity. Either this peer has dialled itself, or there are two processes,
        // of which the one that started earlier must end.
        match peer.incarnation.cmp(&self.info.incarnation) {
            Ordering::Equal => Err(Refusal::Oneself),
            Ordering::Less => Err(Refusal::Outdated),
            Ordering::Greater => Err(Refusal::Leaving),
        }
    }

    /// Returns the error that a refusal by the owner of `run_key` amounts to, and the peer that refused.
    pub(crate) fn believe(&self, refused: &Refused, run_key: [u8; 32]) -> DialFailure {
        let Some(by) = self.certificate_of(&refused.certificate, run_key) else {
            return (DialError::NoPeer("it refused without a certificate".into()), None);
        };
        // A peer that is refused as outdated must end. Without a proof that only its own key can have signed, any
        // member could stop it with a lie.
        let is_later = |later: &Certificate| later.id() == self.info.id && later.incarnation() > self.info.incarnation;
        let later = refused.later.as_ref().and_then(|later| Certificate::check(later, &self.group).ok());
        if refused.reason == Refusal::Outdated && !later.as_ref().is_some_and(is_later) {
            return (DialError::NoPeer("it invents a later run of this member".into()), Some(by.id()));
        }
        (DialError::Refused(refused.reason), Some(by.id()))
    }

    /// Returns the certificate of this run, to show it.
    pub(crate) fn proof(&self) -> Bytes {
        Bytes::copy_from_slice(self.certificate.as_bytes())
    }

    /// Returns the certificate in `bytes` if it is valid for this group and names `run_key`, the key with which the
    /// other end made the handshake. This also defeats a man in the middle who has the secret.
    pub(crate) fn certificate_of(&self, bytes: &[u8], run_key: [u8; 32]) -> Option<Certificate> {
        let certificate = Certificate::check(bytes, &self.group).ok()?;
        if certificate.run_key() == run_key { Some(certificate) } else { None }
    }
}

/// Returns the ids of the secrets, in their order. An id names a secret without giving it away.
pub(crate) fn ids(secrets: &Secrets) -> Vec<SecretId> {
    secrets.iter().map(Secret::id).collect()
}
