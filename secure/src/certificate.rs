//! Certificates: each binds one run of a peer to the peer's identity key.
//!
//! A peer's id follows from its lasting identity key. But each run of its process makes its handshakes with a fresh run
//! key. So when Ana's member starts, it signs that key and the run's number once. Ben's member checks the signature,
//! and then knows that whoever holds this run key is Ana's member. A certificate is public, so other peers can pass it
//! on to those that have no link to her.

use std::fmt;

use overlay::{Incarnation, PeerId};
use uuid::{Builder, Uuid};

use crate::crypto::{self, RunKey, is_strict_run_key, sha256};
use crate::field;

/// The length of a certificate, in bytes.
pub const CERTIFICATE_BYTES: usize = 152;

/// The bytes that the signature covers, together with the group.
const SIGNED_BYTES: usize = CERTIFICATE_BYTES - 64;

/// The certificate of one run: the signature of an identity key under the run's own key.
///
/// ```text
/// +--------------+-------------+---------+----+-----------+
/// | identity key | incarnation | run key | id | signature |
/// | 32           | 8           | 32      | 16 | 64        |
/// +--------------+-------------+---------+----+-----------+
/// ```
///
/// A value of this type has been checked: the holder of the run key is the peer with this id.
#[derive(Clone, PartialEq, Eq)]
pub struct Certificate([u8; CERTIFICATE_BYTES]);

/// The reasons why bytes are not a certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CertificateError {
    /// The length is wrong.
    #[error("a certificate of {0} bytes, not {CERTIFICATE_BYTES}")]
    Length(usize),
    /// The id does not follow from the identity key.
    #[error("a certificate whose id is not its key's")]
    Foreign,
    /// With this run key everybody could read what its owner gets.
    #[error("a certificate with a run key that protects nothing")]
    WeakRunKey,
    /// The identity key did not sign this, or signed it for another group.
    #[error("a certificate with a wrong signature, or for another group")]
    Signature,
}

impl Certificate {
    /// Signs the certificate of a run with the seed of an identity key.
    pub(crate) fn sign(seed: &[u8; 32], group: &str, incarnation: Incarnation, run_key: &RunKey) -> Self {
        let key = crypto::verifying_key(seed);
        let mut bytes = [0; CERTIFICATE_BYTES];
        let (signed, signature) = bytes.split_at_mut(SIGNED_BYTES);
        signed.copy_from_slice(&statement(&key, incarnation, run_key.public()));
        signature.copy_from_slice(&crypto::sign(seed, &message(group, signed)));
        Self(bytes)
    }

    /// Checks the certificate of a run in this group.
    ///
    /// # Errors
    ///
    /// The bytes are not such a certificate.
    pub fn check(bytes: &[u8], group: &str) -> Result<Self, CertificateError> {
        let certificate = Self(bytes.try_into().map_err(|_| CertificateError::Length(bytes.len()))?);
        let (signed, signature) = certificate.0.split_last_chunk().expect("a certificate is longer than a signature");
        let key = certificate.part(0);
        if *signed != statement(&key, certificate.incarnation(), certificate.run_key()) {
            return Err(CertificateError::Foreign);
        }
        if !is_strict_run_key(certificate.run_key()) {
            return Err(CertificateError::WeakRunKey);
        }
        if !crypto::verify(&key, &message(group, signed), signature) {
            return Err(CertificateError::Signature);
        }
        Ok(certificate)
    }

    /// Returns the certificate as it travels.
    pub fn as_bytes(&self) -> &[u8; CERTIFICATE_BYTES] {
        &self.0
    }

    /// Returns the peer whose run this is.
    pub fn id(&self) -> PeerId {
        PeerId::new(Uuid::from_bytes(self.part(72)))
    }

    /// Returns the number of the run.
    pub fn incarnation(&self) -> Incarnation {
        Incarnation(u64::from_be_bytes(self.part(32)))
    }

    /// Returns the public key of the run.
    pub fn run_key(&self) -> [u8; 32] {
        self.part(40)
    }

    fn part<const N: usize>(&self, start: usize) -> [u8; N] {
        self.0[start..start + N].try_into().expect("the slice has that length")
    }
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Certificate({}, {:?})", self.id(), self.incarnation())
    }
}

/// Returns the id of the peer with this identity key.
pub(crate) fn peer_id(key: &[u8; 32]) -> PeerId {
    PeerId::new(name(&[b"folkmoot peer v1", key]))
}

/// Returns the part of a certificate that is signed. The id follows from the key, so nobody can claim another peer's.
fn statement(key: &[u8; 32], incarnation: Incarnation, run_key: [u8; 32]) -> [u8; SIGNED_BYTES] {
    let id = peer_id(key).uuid();
    let parts = [&key[..], &incarnation.0.to_be_bytes(), &run_key, id.as_bytes()];
    parts.concat().try_into().expect("the parts have 88 bytes")
}

/// Returns the message under the signature.
fn message(group: &str, signed: &[u8]) -> Vec<u8> {
    [b"folkmoot run v1\0", &field::write(group)[..], signed].concat()
}

/// Returns the UUID of version 8 that a hash yields.
fn name(parts: &[&[u8]]) -> Uuid {
    let start = sha256(parts)[..16].try_into().expect("a hash has 32 bytes");
    Builder::from_custom_bytes(start).into_uuid()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::crypto::random;

    fn certificate() -> ([u8; 32], Certificate) {
        let seed = *random();
        (seed, Certificate::sign(&seed, "ops", Incarnation(7), &RunKey::random()))
    }

    #[test]
    fn a_certificate_comes_back_with_what_it_says() {
        let (seed, run_key) = (*random(), RunKey::random());
        let certificate = Certificate::sign(&seed, "ops", Incarnation(7), &run_key);
        let again = Certificate::check(certificate.as_bytes(), "ops").unwrap();
        assert_eq!(again, certificate);
        assert_eq!((again.incarnation(), again.run_key()), (Incarnation(7), run_key.public()));
        assert_eq!(again.id(), peer_id(&crypto::verifying_key(&seed)));
        assert_eq!(again.id().uuid().get_version_num(), 8);
    }

    #[test]
    fn a_certificate_with_one_changed_bit_is_refused() {
        let (_, certificate) = certificate();
        for bit in 0..CERTIFICATE_BYTES * 8 {
            let mut bytes = *certificate.as_bytes();
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert!(Certificate::check(&bytes, "ops").is_err(), "bit {bit}");
        }
        assert_eq!(Certificate::check(certificate.as_bytes(), "dev"), Err(CertificateError::Signature));
        assert_eq!(Certificate::check(&certificate.as_bytes()[1..], "ops"), Err(CertificateError::Length(151)));
    }

    #[test]
    fn a_signature_is_no_leave_to_take_another_peers_id() {
        let (_, victim) = certificate();
        let (seed, own) = certificate();
        let mut bytes = *own.as_bytes();
        bytes[72..88].copy_from_slice(&victim.as_bytes()[72..88]);
        let signature = crypto::sign(&seed, &message("ops", &bytes[..SIGNED_BYTES]));
        bytes[SIGNED_BYTES..].copy_from_slice(&signature);
        assert_eq!(Certificate::check(&bytes, "ops"), Err(CertificateError::Foreign));
    }

    #[test]
    fn a_run_key_of_small_order_is_refused() {
        let (seed, _) = certificate();
        let mut bytes = [0; CERTIFICATE_BYTES];
        bytes[..SIGNED_BYTES].copy_from_slice(&statement(&crypto::verifying_key(&seed), Incarnation(7), [0; 32]));
        let signature = crypto::sign(&seed, &message("ops", &bytes[..SIGNED_BYTES]));
        bytes[SIGNED_BYTES..].copy_from_slice(&signature);
        assert_eq!(Certificate::check(&bytes, "ops"), Err(CertificateError::WeakRunKey));
    }
}
