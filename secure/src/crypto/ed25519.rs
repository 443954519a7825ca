//! Ed25519 signatures.
//!
//! A member proves who it is with its lasting identity key. When Ana's member starts, for example, it signs a
//! certificate for the key of its handshakes, and every other member checks that. ring signs and verifies, and
//! curve25519-dalek adds the stricter checks of points by which all members reach the same verdict.

use curve25519_dalek::edwards::CompressedEdwardsY;
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};

/// Returns the public key of a seed.
pub(crate) fn verifying_key(seed: &[u8; 32]) -> [u8; 32] {
    pair(seed).public_key().as_ref().try_into().expect("a public key has 32 bytes")
}

/// Signs a message.
pub(crate) fn sign(seed: &[u8; 32], message: &[u8]) -> [u8; 64] {
    pair(seed).sign(message).as_ref().try_into().expect("a signature has 64 bytes")
}

/// Returns true if the signature is that of the key's owner under this message.
///
/// Implementations of Ed25519 disagree about signatures that no honest signer makes, and members must not. So both
/// points must be canonical and not of small order, and the equation has no cofactor.
pub(crate) fn verify(key: &[u8; 32], message: &[u8], signature: &[u8; 64]) -> bool {
    let (point, _) = signature.split_first_chunk().expect("a signature begins with a point of 32 bytes");
    is_strict(key) && is_strict(point) && UnparsedPublicKey::new(&ED25519, key).verify(message, signature).is_ok()
}

/// Returns true if the bytes are a point in canonical form (RFC 8032, 5.1.3) and not of small order.
fn is_strict(point: &[u8; 32]) -> bool {
    CompressedEdwardsY(*point).decompress_rfc8032().is_some_and(|point| !point.is_small_order())
}

fn pair(seed: &[u8; 32]) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(seed).expect("any 32 bytes are a seed")
}
