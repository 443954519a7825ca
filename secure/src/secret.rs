//! One secret of a group.
//!
//! Whoever knows the secret may join. It does not serve as a key itself: each purpose has a key of its own that is
//! derived from it. So the tag that a member announces on a local network, for example, reveals nothing that would let
//! a listener in. People compare secrets by a short [`SecretId`], which is safe to show.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::crypto::{derive, random};
use crate::text::{self, SECRET, TextError};
use crate::words::{self, WordsError};

/// The salt of all keys that a secret yields.
const SALT: &[u8] = b"folkmoot secret v1";

/// A secret of a group: 32 random bytes that let their holder in.
///
/// `Debug` shows only the id. The bytes leave the value as text or words alone, and memory is erased when it drops.
#[derive(Clone)]
pub struct Secret {
    bytes: Zeroizing<[u8; 32]>,
    /// The key that proves the secret in the first bytes of a connection.
    gate: Zeroizing<[u8; 32]>,
    /// The key that every handshake mixes into its keys.
    psk: Zeroizing<[u8; 32]>,
    id: SecretId,
}

impl Secret {
    /// Creates a new secret.
    pub fn random() -> Self {
        Self::new(random())
    }

    /// Returns the stand-in for a secret in a group that has none. Everybody knows it.
    pub fn open() -> Self {
        Self::new(Zeroizing::new([0; 32]))
    }

    pub(crate) fn new(bytes: Zeroizing<[u8; 32]>) -> Self {
        let id = SecretId(*derive(&*bytes, SALT, b"secret id"));
        Self { gate: derive(&*bytes, SALT, b"gate"), psk: derive(&*bytes, SALT, b"link psk"), id, bytes }
    }

    /// Reads a secret from its 24 words.
    ///
    /// # Errors
    ///
    /// The words are not those of a secret.
    pub fn from_words(text: &str) -> Result<Self, WordsError> {
        words::read(text).map(Self::new)
    }

    /// Returns the secret as 24 words, which can be dictated.
    pub fn to_words(&self) -> Zeroizing<String> {
        words::write(&self.bytes)
    }

    /// Returns the secret as a line of a secret file.
    pub fn to_text(&self) -> Zeroizing<String> {
        SECRET.write(&*self.bytes)
    }

    /// Returns the id of the secret.
    pub fn id(&self) -> SecretId {
        self.id
    }

    /// Returns the tag by which members of a group recognise each other on a local network. Nobody can learn the secret
    /// or the group's name from it.
    pub fn discovery_tag(&self, group: &str) -> [u8; 8] {
        *derive(&*self.bytes, SALT, &[b"discovery ", group.as_bytes()].concat())
    }

    /// Returns the key with which a page encrypts what it takes to another member. It reveals nothing else.
    #[doc(hidden)]
    pub fn page_key(&self, ticket: &str) -> [u8; 32] {
        *derive(&*self.bytes, SALT, &[b"page key ", ticket.as_bytes()].concat())
    }

    pub(crate) fn bytes(&self) -> &[u8; 32] {
        &self.bytes
    }

    pub(crate) fn gate(&self) -> &[u8; 32] {
        &self.gate
    }

    pub(crate) fn psk(&self) -> &[u8; 32] {
        &self.psk
    }
}

impl FromStr for Secret {
    type Err = TextError;

    fn from_str(text: &str) -> Result<Self, TextError> {
        let bytes = SECRET.read(text)?;
        let bytes = bytes[..].try_into().map_err(|_| TextError::Damaged)?;
        Ok(Self::new(Zeroizing::new(bytes)))
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Secret({})", self.id)
    }
}

/// The id of a secret, such as `k7m2-a5xq`. People may see it, log it and compare it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SecretId(pub [u8; 5]);

/// The text is not the id of a secret. The error does not quote it: it may be the secret itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("this is not the id of a secret: write one like `k7m2-a5xq`")]
pub struct SecretIdError;

impl FromStr for SecretId {
    type Err = SecretIdError;

    fn from_str(text: &str) -> Result<Self, SecretIdError> {
        let (start, end) = text.split_once('-').filter(|(start, _)| start.len() == 4).ok_or(SecretIdError)?;
        let bytes = text::decode(&[start, end].concat()).and_then(|bytes| bytes.try_into().ok());
        bytes.map(Self).ok_or(SecretIdError)
    }
}

impl fmt::Display for SecretId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = text::encode(&self.0);
        let (start, end) = text.split_at(4);
        write!(f, "{start}-{end}")
    }
}

impl fmt::Debug for SecretId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_comes_back_from_its_line_and_from_its_words() {
        let secret = Secret::random();
        let again: Secret = secret.to_text().parse().unwrap();
        assert_eq!(again.bytes(), secret.bytes());
        assert_eq!(Secret::from_words(&secret.to_words()).unwrap().bytes(), secret.bytes());
        assert_eq!(secret.to_text().len(), "folksecret1 ".len() + 56);
    }

    #[test]
    fn the_tag_of_a_group_depends_on_its_secret_and_its_name() {
        let (one, other) = (Secret::random(), Secret::random());
        assert_eq!(one.discovery_tag("ops"), one.clone().discovery_tag("ops"));
        assert_ne!(one.discovery_tag("ops"), one.discovery_tag("dev"));
        assert_ne!(one.discovery_tag("ops"), other.discovery_tag("ops"));
    }

    #[test]
    fn debug_shows_the_id_of_a_secret_and_nothing_else() {
        let secret = Secret::new(Zeroizing::new([7; 32]));
        assert_eq!(format!("{secret:?}"), format!("Secret({})", secret.id()));
        assert_eq!(secret.id().to_string().len(), 9);
    }

    #[test]
    fn an_id_comes_back_from_its_text_and_nothing_else_is_one() {
        let id = Secret::random().id();
        assert_eq!(id.to_string().parse(), Ok(id));
        for text in ["", "-", "k7m2", "k7m2a5xq", "k7m2a-5xq", "k7m2-a5x1", "k7m2-a5xqq", "\u{e9}\u{e9}-a5xq"] {
            assert_eq!(text.parse::<SecretId>(), Err(SecretIdError), "{text}");
        }
    }
}
