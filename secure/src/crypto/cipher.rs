//! Authenticated encryption.
//!
//! What members send each other must be neither readable nor alterable on the way. This wraps ring's two ciphers in the
//! form that the Noise protocol uses: the caller numbers its messages, and the number is the nonce. There are two
//! because their speed depends on the processor: a host without AES instructions prefers ChaCha20-Poly1305.

use std::fmt;

use ring::aead::{AES_256_GCM, Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use zeroize::Zeroizing;

/// The length of the tag that proves a ciphertext, in bytes.
pub(crate) const TAG_BYTES: usize = 16;

/// The cipher of a link. Both are safe, and both are authenticated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cipher {
    /// AES-256-GCM: more than twice as fast as the other, on a processor with instructions for AES.
    AesGcm = 1,
    /// ChaCha20-Poly1305, for all other processors.
    ChaChaPoly = 2,
}

impl Cipher {
    /// Returns the faster cipher on this processor.
    pub fn fastest() -> Self {
        #[cfg(any(target_arch = "x86", target_arch = "x86_64"))]
        let has_aes = std::arch::is_x86_feature_detected!("aes") && std::arch::is_x86_feature_detected!("pclmulqdq");
        #[cfg(target_arch = "aarch64")]
        let has_aes = std::arch::is_aarch64_feature_detected!("aes");
        #[cfg(not(any(target_arch = "x86", target_arch = "x86_64", target_arch = "aarch64")))]
        let has_aes = false;
        if has_aes { Self::AesGcm } else { Self::ChaChaPoly }
    }

    /// Returns the nonce of a number, as Noise writes it: big endian for AES-GCM, little endian for ChaCha20-Poly1305.
    fn nonce(self, number: u64) -> [u8; NONCE_LEN] {
        let mut nonce = [0; NONCE_LEN];
        nonce[4..].copy_from_slice(&match self {
            Self::AesGcm => number.to_be_bytes(),
            Self::ChaChaPoly => number.to_le_bytes(),
        });
        nonce
    }
}

/// A key of one cipher. Nobody may seal twice under one number.
pub(crate) struct Key {
    cipher: Cipher,
    key: LessSafeKey,
}

impl Key {
    pub(crate) fn new(cipher: Cipher, bytes: &[u8; 32]) -> Self {
        let algorithm = match cipher {
            Cipher::AesGcm => &AES_256_GCM,
            Cipher::ChaChaPoly => &CHACHA20_POLY1305,
        };
        let key = UnboundKey::new(algorithm, bytes).expect("both ciphers have keys of 32 bytes");
        Self { cipher, key: LessSafeKey::new(key) }
    }

    /// Encrypts `text` in place, and returns the tag that proves it together with `context`.
    pub(crate) fn seal(&self, number: u64, context: &[u8], text: &mut [u8]) -> [u8; TAG_BYTES] {
        self.seal_with(self.cipher.nonce(number), context, text)
    }

    /// Decrypts the ciphertext and tag that lie behind `start`, moves the text to the start of `buffer`, and returns
    /// its length. Returns `None` if the tag is wrong; the buffer then holds nothing of use.
    pub(crate) fn open_within(&self, number: u64, context: &[u8], buffer: &mut [u8], start: usize) -> Option<usize> {
        self.open_with(self.cipher.nonce(number), context, buffer, start)
    }

    /// Returns the key that follows this one: `REKEY` in section 4.2 of the Noise specification.
    #[cfg_attr(folkmoot_clear, allow(dead_code))]
    pub(crate) fn next(&self) -> Self {
        let mut bytes = Zeroizing::new([0; 32]);
        self.seal(u64::MAX, &[], &mut *bytes);
        Self::new(self.cipher, &bytes)
    }

    pub(super) fn seal_with(&self, nonce: [u8; NONCE_LEN], context: &[u8], text: &mut [u8]) -> [u8; TAG_BYTES] {
        let nonce = Nonce::assume_unique_for_key(nonce);
        let tag = self.key.seal_in_place_separate_tag(nonce, Aad::from(context), text);
        let tag = tag.expect("a text is far shorter than the 64 GiB that a cipher takes");
        tag.as_ref().try_into().expect("both ciphers have tags of 16 bytes")
    }

    pub(super) fn open_with(
        &self,
        nonce: [u8; NONCE_LEN],
        context: &[u8],
        buffer: &mut [u8],
        start: usize,
    ) -> Option<usize> {
        let nonce = Nonce::assume_unique_for_key(nonce);
        let text = self.key.open_within(nonce, Aad::from(context), buffer, start..).ok()?;
        Some(text.len())
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({:?})", self.cipher)
    }
}
