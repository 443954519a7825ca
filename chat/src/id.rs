//! The identifiers of the chat. Each is some bytes on the wire, and hexadecimal digits for people and in JSON.
//!
//! Several are derived from each other. A browser guest holds a secret `Token`, and the start of its hash is their
//! `Person`. Their id at each member begins with that, so they are recognised when they move to another. Likewise, a
//! `HookId` is the hash of a webhook's token, so members can check a token without storing it.

use std::fmt;
use std::str::FromStr;

use overlay::PeerId;
use secure::hex;
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The serial in the [id](Person::user_id) of a user who is not a guest. Guests get lower ones, by which a member
/// of version 0.1.6 tells the two apart in its history.
pub const CLIENT_SERIAL: u16 = 0xfff;

/// A text that is not an identifier.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[error("it has {0} hexadecimal digits")]
pub struct ParseIdError(usize);

macro_rules! hexadecimal {
    ($(#[$attribute:meta])* $name:ident, $bytes:literal) => {
        $(#[$attribute])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub struct $name(pub [u8; $bytes]);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&hex::encode(&self.0))
            }
        }

        impl FromStr for $name {
            type Err = ParseIdError;

            fn from_str(text: &str) -> Result<Self, ParseIdError> {
                hex::decode(text).map(Self).ok_or(ParseIdError(2 * $bytes))
            }
        }
    };
}

hexadecimal! {
    /// The part of an id that stays the same when a guest moves to another member: its first six bytes.
    #[derive(Debug)]
    Person, 6
}

hexadecimal! {
    /// A random number that a client chooses for a message, so that it can safely send the message again.
    #[derive(Debug)]
    MessageKey, 16
}

hexadecimal! {
    /// The address of a file: the BLAKE3 hash of its [`Manifest`](crate::file::Manifest).
    #[derive(Debug)]
    FileId, 32
}

hexadecimal! {
    /// A random number that admits its bearer to a page.
    Token, 16
}

hexadecimal! {
    /// The hash of a hook's token, which is all that members keep of it.
    #[derive(Debug)]
    HookId, 32
}

impl Person {
    /// The author of all hooks' messages. No guest can choose it, because members draw their tokens.
    pub const HOOK: Self = Self(*b"\xffhook\xff");

    /// Returns the person behind the id of a member or a user.
    pub fn of(id: PeerId) -> Self {
        Self(*id.uuid().as_bytes().first_chunk().expect("an id has 16 bytes"))
    }

    /// Returns this person's id as a user of a member. `serial` tells their visits there apart, by 12 of its bits.
    pub fn user_id(self, home: PeerId, serial: u16) -> PeerId {
        let [a, b, c, d, e, f] = self.0;
        let [g, h] = serial.to_be_bytes();
        group::user_id(home, u64::from_be_bytes([a, b, c, d, e, f, g, h]))
    }
}

impl Token {
    /// Compares two tokens in constant time, so that no stranger finds one digit by digit.
    pub fn matches(self, other: Self) -> bool {
        blake3::hash(&self.0) == blake3::hash(&other.0)
    }

    /// Returns the guest whose own token this is.
    pub fn person(self) -> Person {
        Person(*self.digest().first_chunk().expect("a hash has 32 bytes"))
    }

    /// Returns the hook whose token this is.
    pub fn hook(self) -> HookId {
        HookId(blake3::derive_key("folkmoot hook token v1", &self.0))
    }

    /// Returns the link that a browser with this token shows in a round. It gives nothing away about the token.
    pub(crate) fn derive_link(self, round: u64) -> Self {
        let key = blake3::derive_key("folkmoot device link v1", &[&self.0[..], &round.to_be_bytes()].concat());
        Self(*key.first_chunk().expect("a key has 32 bytes"))
    }

    pub(crate) fn digest(self) -> [u8; 32] {
        blake3::derive_key("folkmoot guest token v1", &self.0)
    }
}

/// No log shows a token.
impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token")
    }
}

/// Names an alert in the same way at every member, and each time that it fires.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct AlertId(pub u64);

impl fmt::Display for AlertId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for AlertId {
    type Err = std::num::ParseIntError;

    fn from_str(digits: &str) -> Result<Self, Self::Err> {
        u64::from_str_radix(digits, 16).map(Self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_matches_its_own_text_and_no_other() {
        let token = Token([0xab; 16]);
        let text = token.to_string();
        assert!(text.parse::<Token>().unwrap().matches(token) && !Token([0xac; 16]).matches(token));
        for wrong in ["", &text[1..], &format!("{text}0"), &format!("+{}", &text[1..]), &"é".repeat(16)] {
            assert!(wrong.parse::<Token>().is_err(), "{wrong}");
        }
        assert_eq!(format!("{token:?}"), "Token");
    }

    #[test]
    fn a_guest_is_the_same_person_at_every_member() {
        let person = Token([7; 16]).person();
        let ids = [(1, 0), (1, 0xffff), (2, 0)]
            .map(|(home, serial)| person.user_id(PeerId::new(uuid::Uuid::from_u128(home)), serial));
        assert_eq!(ids.map(Person::of), [person; 3]);
        assert!(ids[0] != ids[1] && ids[0] != ids[2]);
    }
}
