//! The first bytes of a connection, and the few that a stranger may get as an answer. They are not encrypted.
//!
//! Two peers that differ in version or secret cannot complete a handshake, so they cannot explain that to each other
//! under encryption. If Ben dials with an old secret, he would only see the connection close. So the acceptor sends a
//! few plain bytes from which his member can tell him what is probably wrong. Both ends mix the preamble into the
//! handshake, so nobody on the way can change it unnoticed.

use crate::crypto::Cipher;
use crate::field;

/// The first bytes of every connection between peers, and of a refusal.
const MAGIC: [u8; 8] = *b"folkmoot";

/// The length of a preamble and of a refusal, in bytes.
pub const PREAMBLE_BYTES: usize = 12;

/// The first bytes of a connection: the version of the protocol, and the cipher that the dialler chose.
///
/// ```text
/// +------------+-------------+------------+-------+
/// | `folkmoot` | version (2) | cipher (1) | 0 (1) |
/// +------------+-------------+------------+-------+
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Preamble {
    /// The version of the protocol.
    pub version: u16,
    /// The cipher of the link.
    pub cipher: Cipher,
}

/// The reasons why a connection does not begin as one of this version.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PreambleError {
    /// The dialler speaks another version. It gets [`PlainRefusal::Version`] as the answer.
    #[error("it speaks version {0} of the protocol")]
    Version(u16),
    /// The connection begins like those of version 4 and earlier, which were not encrypted.
    #[error("it speaks an early version of the protocol, without encryption")]
    Unencrypted,
    /// The other end is no peer, or asks for a cipher that does not exist. It gets no answer.
    #[error("it does not begin like a member")]
    Foreign,
}

impl Preamble {
    /// Reads the first bytes of a connection to a peer that speaks `version`.
    ///
    /// # Errors
    ///
    /// The connection does not begin as one of this version.
    pub fn read(bytes: &[u8; PREAMBLE_BYTES], version: u16) -> Result<Self, PreambleError> {
        let [magic @ .., high, low, cipher, zero] = *bytes;
        if magic.starts_with(&[0, 0]) {
            return Err(PreambleError::Unencrypted);
        }
        if magic != MAGIC {
            return Err(PreambleError::Foreign);
        }
        let theirs = u16::from_be_bytes([high, low]);
        if theirs != version {
            return Err(PreambleError::Version(theirs));
        }
        let ciphers = [Cipher::AesGcm, Cipher::ChaChaPoly];
        let cipher = ciphers.into_iter().find(|known| *known as u8 == cipher && zero == 0);
        cipher.map(|cipher| Self { version, cipher }).ok_or(PreambleError::Foreign)
    }

    pub(super) fn to_bytes(self) -> [u8; PREAMBLE_BYTES] {
        answer(self.version, self.cipher as u8)
    }

    /// Returns what both ends must have in common beside a secret: the preamble and the name of the group.
    pub(super) fn prologue(self, group: &str) -> Vec<u8> {
        [&self.to_bytes()[..], &field::write(group)].concat()
    }
}

/// A refusal before the handshake. Anybody on the way can forge one, so it is a hint for people and a reason to dial
/// again later, and nothing else.
///
/// ```text
/// +------------+-------------+----------+-------+
/// | `folkmoot` | version (2) | code (1) | 0 (1) |
/// +------------+-------------+----------+-------+
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PlainRefusal {
    /// The peer speaks another version, which stands in the answer.
    Version = 1,
    /// The peer does not let the dialler in: the two have different secrets or groups.
    NotLetIn = 2,
    /// Too many strangers wait there. The dialler tries again.
    Busy = 3,
}

impl PlainRefusal {
    /// Returns the refusal of a peer that speaks `version`.
    pub fn to_bytes(self, version: u16) -> [u8; PREAMBLE_BYTES] {
        answer(version, self as u8)
    }

    /// Reads the start of an answer: a refusal with the version of its sender. Returns `None` if the answer is the
    /// acceptor's flight, which begins with random bytes.
    pub fn read(bytes: &[u8; PREAMBLE_BYTES]) -> Option<(Self, u16)> {
        let [magic @ .., high, low, code, _] = *bytes;
        let refusal = [Self::Version, Self::NotLetIn, Self::Busy].into_iter().find(|known| *known as u8 == code)?;
        (magic == MAGIC).then_some((refusal, u16::from_be_bytes([high, low])))
    }
}

fn answer(version: u16, code: u8) -> [u8; PREAMBLE_BYTES] {
    let [high, low] = version.to_be_bytes();
    let mut bytes = [0; PREAMBLE_BYTES];
    bytes[..MAGIC.len()].copy_from_slice(&MAGIC);
    bytes[MAGIC.len()..].copy_from_slice(&[high, low, code, 0]);
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_preamble_and_a_refusal_come_back_as_they_were() {
        for cipher in [Cipher::AesGcm, Cipher::ChaChaPoly] {
            let preamble = Preamble { version: 5, cipher };
            assert_eq!(Preamble::read(&preamble.to_bytes(), 5), Ok(preamble));
            assert_eq!(Preamble::read(&preamble.to_bytes(), 6), Err(PreambleError::Version(5)));
        }
        for refusal in [PlainRefusal::Version, PlainRefusal::NotLetIn, PlainRefusal::Busy] {
            assert_eq!(PlainRefusal::read(&refusal.to_bytes(5)), Some((refusal, 5)));
        }
        assert_eq!(PlainRefusal::read(b"random bytes"), None);
    }

    #[test]
    fn browsers_and_early_versions_are_told_from_peers() {
        assert_eq!(Preamble::read(b"POST / HTTP/", 5), Err(PreambleError::Foreign));
        assert_eq!(Preamble::read(b"\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03a", 5), Err(PreambleError::Foreign));
        assert_eq!(Preamble::read(b"\0\0\0\x5d\0\0\0\0\0mes", 5), Err(PreambleError::Unencrypted));
        for wrong in [b"folkmoot\0\x05\0\0", b"folkmoot\0\x05\x03\0", b"folkmoot\0\x05\x01\x01"] {
            assert_eq!(Preamble::read(wrong, 5), Err(PreambleError::Foreign));
        }
    }
}
