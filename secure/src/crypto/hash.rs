//! SHA-256, HMAC and HKDF.
//!
//! These wrap ring for the rest of the crate, with results of a fixed length. The group's one secret, for example,
//! yields separate keys for links and for discovery by `derive`, and a dialler shows by `hmac` that it has the secret.
//! Derived keys are erased when they are dropped.

use ring::{digest, hkdf, hmac};
use zeroize::Zeroizing;

/// Returns the SHA-256 of the parts, one after the other.
pub(crate) fn sha256(parts: &[&[u8]]) -> [u8; 32] {
    let mut context = digest::Context::new(&digest::SHA256);
    parts.iter().for_each(|part| context.update(part));
    context.finish().as_ref().try_into().expect("SHA-256 has 32 bytes")
}

/// Returns the HMAC-SHA256 of the parts, one after the other.
pub(crate) fn hmac(key: &[u8], parts: &[&[u8]]) -> [u8; 32] {
    let mut context = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, key));
    parts.iter().for_each(|part| context.update(part));
    context.sign().as_ref().try_into().expect("SHA-256 has 32 bytes")
}

/// Derives a key of `N` bytes from a secret, by HKDF-SHA256. `info` says what the key is for.
pub(crate) fn derive<const N: usize>(secret: &[u8], salt: &[u8], info: &[u8]) -> Zeroizing<[u8; N]> {
    let mut key = Zeroizing::new([0; N]);
    expand(secret, salt, info, &mut *key);
    key
}

pub(super) fn expand(secret: &[u8], salt: &[u8], info: &[u8], key: &mut [u8]) {
    let extracted = hkdf::Salt::new(hkdf::HKDF_SHA256, salt).extract(secret);
    let expanded = extracted.expand(&[info], Length(key.len())).and_then(|expanded| expanded.fill(key));
    expanded.expect("a key is shorter than the 8,160 bytes that HKDF makes");
}

/// The length of a derived key, as ring wants it.
struct Length(usize);

impl hkdf::KeyType for Length {
    fn len(&self) -> usize {
        self.0
    }
}
