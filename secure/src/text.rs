//! Lines that people copy: a prefix that says what the line is, then base32 with a checksum.
//!
//! No other file names data-encoding.

use std::sync::LazyLock;

use data_encoding::{DecodeKind, Encoding, HEXLOWER_PERMISSIVE, Specification};
use zeroize::Zeroizing;

use crate::crypto::sha256;

/// Base32 of RFC 4648 in lower case, without padding.
static BASE32: LazyLock<Encoding> = LazyLock::new(|| {
    let mut base32 = Specification::new();
    base32.symbols.push_str("abcdefghijklmnopqrstuvwxyz234567");
    base32.encoding().expect("32 different letters are an alphabet")
});

/// Returns bytes that are no secret as base32.
pub fn encode(bytes: &[u8]) -> String {
    BASE32.encode(bytes)
}

/// Reads what [`encode`] wrote.
pub fn decode(text: &str) -> Option<Vec<u8>> {
    BASE32.decode(text.as_bytes()).ok()
}

/// Bytes that are no secret as hexadecimal digits.
pub mod hex {
    use super::HEXLOWER_PERMISSIVE;

    /// Returns two lower-case digits for each byte.
    pub fn encode(bytes: &[u8]) -> String {
        HEXLOWER_PERMISSIVE.encode(bytes)
    }

    /// Reads exactly `N` bytes from digits in either case.
    pub fn decode<const N: usize>(digits: &str) -> Option<[u8; N]> {
        HEXLOWER_PERMISSIVE.decode(digits.as_bytes()).ok()?.try_into().ok()
    }
}

/// A kind of line.
pub(crate) struct Kind {
    name: &'static str,
    /// The first word of the line, and the space behind it if there is one.
    prefix: &'static str,
    /// The text that is hashed before the bytes, so that a checksum fits one kind only.
    label: &'static str,
    /// The length of the checksum in bytes.
    checksum: usize,
}

pub(crate) const SECRET: Kind =
    Kind { name: "a secret", prefix: "folksecret1 ", label: "folkmoot secret", checksum: 3 };
pub(crate) const IDENTITY: Kind =
    Kind { name: "an identity", prefix: "folkidentity1", label: "folkmoot identity", checksum: 3 };
pub(crate) const INVITATION: Kind =
    Kind { name: "an invitation", prefix: "folkinvite1", label: "folkmoot invite", checksum: 4 };

/// The kinds of lines.
const KINDS: [&Kind; 3] = [&SECRET, &IDENTITY, &INVITATION];

/// Returns true if a text begins like a secret, an identity or an invitation. Nobody should show it.
pub fn is_confidential(text: &str) -> bool {
    kind_of(text).is_some()
}

fn kind_of(text: &str) -> Option<&'static Kind> {
    KINDS.into_iter().find(|kind| text.trim_start().starts_with(kind.prefix.trim_end()))
}

/// The reasons why a text is not such a line. None of them quotes the text.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TextError {
    /// The text begins like no line that Folkmoot makes.
    #[error("it does not begin with `{0}`: copy the whole line")]
    Prefix(&'static str),
    /// The line is of another kind.
    #[error("it is {found}, not {wanted}: copy the right line")]
    Kind {
        /// The kind that belongs here.
        wanted: &'static str,
        /// The kind of the line.
        found: &'static str,
    },
    /// A character never occurs in such lines. Characters count from 1 behind the prefix, white space aside.
    #[error("character {0} behind the prefix is not one of a to z and 2 to 7: copy the line again")]
    Character(usize),
    /// The checksum or the length is wrong.
    #[error("a character is wrong, missing or added: copy the whole line again")]
    Damaged,
}

impl Kind {
    /// Returns the line for these bytes.
    pub(crate) fn write(&self, bytes: &[u8]) -> Zeroizing<String> {
        let whole = Zeroizing::new([bytes, &self.checksum(bytes)[..self.checksum]].concat());
        // A string that grew would leave copies behind.
        let mut line = Zeroizing::new(String::with_capacity(self.prefix.len() + BASE32.encode_len(whole.len())));
        line.push_str(self.prefix);
        BASE32.encode_append(&whole, &mut line);
        line
    }

    /// Returns the bytes of a line. White space counts for nothing: mail and chats break long lines.
    pub(crate) fn read(&self, text: &str) -> Result<Zeroizing<Vec<u8>>, TextError> {
        let text = text.trim_start();
        let code = text.strip_prefix(self.prefix.trim_end()).ok_or_else(|| self.mistaken(text))?;
        let mut letters = Zeroizing::new(String::with_capacity(code.len()));
        letters.extend(code.split_whitespace());
        let whole = BASE32.decode(letters.as_bytes()).map_err(|error| match error.kind {
            DecodeKind::Symbol => TextError::Character(error.position + 1),
            _ => TextError::Damaged,
        })?;
        let mut bytes = Zeroizing::new(whole);
        let length = bytes.len().checked_sub(self.checksum).ok_or(TextError::Damaged)?;
        if self.checksum(&bytes[..length])[..self.checksum] != bytes[length..] {
            return Err(TextError::Damaged);
        }
        bytes.truncate(length);
        Ok(bytes)
    }

    fn checksum(&self, bytes: &[u8]) -> [u8; 32] {
        sha256(&[self.label.as_bytes(), bytes])
    }

    fn mistaken(&self, text: &str) -> TextError {
        kind_of(text).map_or(TextError::Prefix(self.prefix.trim_end()), |kind| TextError::Kind {
            wanted: self.name,
            found: kind.name,
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_line_comes_back_as_it_was_however_it_is_broken(
            bytes in proptest::collection::vec(any::<u8>(), 0..99), breaks in any::<[prop::sample::Index; 3]>()
        ) {
            let mut line = INVITATION.write(&bytes).to_string();
            for at in breaks {
                let at = INVITATION.prefix.len() + at.index(line.len() - INVITATION.prefix.len() + 1);
                line.insert_str(at, "\r\n ");
            }
            prop_assert_eq!(&*INVITATION.read(&line).unwrap(), &bytes);
        }

        #[test]
        fn a_line_with_one_wrong_missing_or_added_character_is_refused(
            bytes in any::<[u8; 32]>(), at in any::<prop::sample::Index>(), letter in "[a-z2-7]"
        ) {
            let line = SECRET.write(&bytes);
            let at = SECRET.prefix.len() + at.index(line.len() - SECRET.prefix.len());
            let (before, after) = line.split_at(at);
            let changed = [before, &letter, &after[1..]].concat();
            prop_assert!(changed == *line || SECRET.read(&changed).is_err());
            prop_assert!(SECRET.read(&[before, &after[1..]].concat()).is_err());
            prop_assert!(SECRET.read(&[before, &letter, after].concat()).is_err());
        }

        #[test]
        fn no_text_panics(text in "(folksecret1 ?)?\\PC{0,80}") {
            let _ = SECRET.read(&text);
        }
    }

    #[test]
    fn an_error_says_what_is_wrong_and_quotes_nothing() {
        let secret = SECRET.write(&[7; 32]);
        for (text, says) in [
            ("hello", "does not begin with `folkinvite1`"),
            (&secret, "it is a secret, not an invitation"),
            ("folkinvite1abc!", "character 4 "),
            ("folkinvite1abc\u{e9}", "character 4 "),
            ("folkinvite1", "missing"),
            ("folkinvite1aaaaaaaaaaaaaaaa", "wrong"),
        ] {
            let error = INVITATION.read(text).unwrap_err().to_string();
            assert!(error.contains(says), "{text}: {error}");
            assert!(!error.contains(&secret[12..20]), "{error}");
        }
    }
}
