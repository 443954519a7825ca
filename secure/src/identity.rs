//! The lasting identity of a peer.
//!
//! All members know the group's secret, so that cannot tell them apart. Each therefore has a signing key of its own,
//! and its id is a hash of the public key. Ben's member can check Ana's id without any registry, and cannot claim it.

use std::fmt;
use std::str::FromStr;

use overlay::{Incarnation, PeerId};
use zeroize::Zeroizing;

use crate::certificate::{Certificate, peer_id};
use crate::crypto::{RunKey, random, verifying_key};
use crate::text::{IDENTITY, TextError};

/// The identity key of a peer (Ed25519), from which its [`PeerId`] follows. Nobody else can prove this id.
///
/// A peer with a data directory keeps the key there. Otherwise it has a new one for each run.
#[derive(Clone)]
pub struct Identity {
    seed: Zeroizing<[u8; 32]>,
    id: PeerId,
}

impl Identity {
    /// Creates a new identity.
    pub fn random() -> Self {
        Self::new(random())
    }

    pub(crate) fn new(seed: Zeroizing<[u8; 32]>) -> Self {
        Self { id: peer_id(&verifying_key(&seed)), seed }
    }

    /// Returns the identity as the line of its file. Everybody with this line can act as this peer.
    pub fn to_text(&self) -> Zeroizing<String> {
        IDENTITY.write(&*self.seed)
    }

    /// Returns the id of the peer.
    pub fn id(&self) -> PeerId {
        self.id
    }

    /// Makes the certificate of one run. A peer does this once, at its start.
    pub fn certify(&self, group: &str, incarnation: Incarnation, run_key: &RunKey) -> Certificate {
        Certificate::sign(&self.seed, group, incarnation, run_key)
    }
}

/// Two identities are equal if their ids are.
impl PartialEq for Identity {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

impl Eq for Identity {}

impl FromStr for Identity {
    type Err = TextError;

    fn from_str(text: &str) -> Result<Self, TextError> {
        let seed = IDENTITY.read(text)?;
        let seed = seed[..].try_into().map_err(|_| TextError::Damaged)?;
        Ok(Self::new(Zeroizing::new(seed)))
    }
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Identity({})", self.id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_comes_back_from_its_file() {
        let identity = Identity::random();
        let again: Identity = format!("{}\n", *identity.to_text()).parse().unwrap();
        assert_eq!((again.id(), &again.seed), (identity.id(), &identity.seed));
        assert_ne!(Identity::random().id(), identity.id());
    }

    #[test]
    fn debug_shows_the_id_and_nothing_of_the_key() {
        let identity = Identity::random();
        assert_eq!(format!("{identity:?}"), format!("Identity({})", identity.id()));
    }

    #[test]
    fn a_secret_is_no_identity() {
        let error = crate::secret::Secret::random().to_text().parse::<Identity>().unwrap_err();
        assert_eq!(error.to_string(), "it is a secret, not an identity: copy the right line");
    }
}
