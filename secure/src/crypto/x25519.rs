//! X25519 key agreement.
//!
//! Each run of a peer, from the start of its process to its end, has one key for all its handshakes. With it Ana and Cy
//! also agree on a secret for the messages that Ben relays between them and must not read. The key comes from
//! curve25519-dalek, because an X25519 key of ring lasts for only one agreement.

use std::fmt;

use curve25519_dalek::montgomery::MontgomeryPoint;
use zeroize::Zeroizing;

/// The X25519 key of one run of a peer, made at its start and never stored.
#[derive(Clone)]
pub struct RunKey {
    private: Zeroizing<[u8; 32]>,
    public: [u8; 32],
}

impl RunKey {
    /// Creates a new key.
    pub fn random() -> Self {
        Self::new(super::random())
    }

    pub(crate) fn new(private: Zeroizing<[u8; 32]>) -> Self {
        let public = MontgomeryPoint::mul_base_clamped(*private).to_bytes();
        Self { private, public }
    }

    /// Returns the public half, which the certificate of the run names.
    pub fn public(&self) -> [u8; 32] {
        self.public
    }

    pub(crate) fn private(&self) -> &[u8; 32] {
        &self.private
    }

    /// Returns the secret that only this run and the owner of the other key can compute.
    pub(crate) fn agree(&self, theirs: [u8; 32]) -> Zeroizing<[u8; 32]> {
        Zeroizing::new(MontgomeryPoint(theirs).mul_clamped(*self.private).to_bytes())
    }
}

impl fmt::Debug for RunKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RunKey(..)")
    }
}

/// Returns true if an honest peer could have this public key: in canonical form, on the curve, not of small order.
/// With a point of small order everybody would know the agreed secret.
pub(crate) fn is_strict_run_key(bytes: [u8; 32]) -> bool {
    let point = MontgomeryPoint(bytes).to_edwards(0);
    point.is_some_and(|point| point.to_montgomery().to_bytes() == bytes && !point.is_small_order())
}
