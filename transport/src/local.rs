//! This peer, as it proves itself to others.

use std::cmp::Ordering;
use std::sync::Arc;

use bytes::Bytes;
use overlay::{Address, DialError, MAX_PEER_NAME_BYTES, PeerId, PeerInfo, Refusal};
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
        let Hello { peer, .. } = hello;
        let certificate = self.certificate_of(&hello.certificate, run_key).ok_or(Refusal::Malformed)?;
        let is_its_own = (certificate.id(), certificate.incarnation()) == (peer.id, peer.incarnation);
        if !is_its_own || peer.name.len() > MAX_PEER_NAME_BYTES {
            return Err(Refusal::Malformed);
        }
        if peer.id != self.info.id {
            return Ok(certificate);
        }
        Err(match peer.incarnation.cmp(&self.info.incarnation) {
            Ordering::Equal => Refusal::Oneself,
            // Two processes have this identity: the one that started earlier ends.
            Ordering::Less => Refusal::Outdated,
            Ordering::Greater => Refusal::Leaving,
        })
    }

    /// Returns the error that a refusal by the owner of `run_key` amounts to, and the peer that refused.
    pub(crate) fn believe(&self, refused: &Refused, run_key: [u8; 32]) -> (DialError, Option<PeerId>) {
        let Some(by) = self.certificate_of(&refused.certificate, run_key) else {
            return (DialError::NoPeer("it refused without a certificate".into()), None);
        };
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

    /// Checks the certificate of the owner of `run_key`.
    pub(crate) fn certificate_of(&self, bytes: &[u8], run_key: [u8; 32]) -> Option<Certificate> {
        Certificate::check(bytes, &self.group).ok().filter(|certificate| certificate.run_key() == run_key)
    }
}

/// Returns the ids of secrets, the first one first.
pub(crate) fn ids(secrets: &Secrets) -> Vec<SecretId> {
    secrets.iter().map(Secret::id).collect()
}
