//! Cleans text as editors save it and as mail and chat programs quote it (pure).
//!
//! Secrets and invitations pass through people's hands. Ana may save hers as UTF-16 with a byte order mark, or paste it
//! from a mail as `> “Abc”.`, and it should still work.
//!
//! The text may be a secret, so each result is wiped when it is dropped. It is also allocated only once, because a
//! buffer that grows leaves copies behind.

use secure::Zeroizing;

use super::charset::{self, Source};

/// The byte order mark.
pub const BOM: &str = "\u{feff}";

/// Returns the [tidy] text of a file or a pipe, unless that is neither UTF-8 nor UTF-16.
pub fn decode(bytes: &[u8]) -> Option<Zeroizing<String>> {
    let decoded = charset::decode(bytes, Source::Local);
    let raw = Zeroizing::new(decoded.text.into_owned());
    if decoded.is_damaged { None } else { Some(tidy(&raw)) }
}

/// Drops byte order marks, of which joined files have several. In a text without LF, each CR ends a line.
pub fn tidy(raw: &str) -> Zeroizing<String> {
    let mut text = Zeroizing::new(String::with_capacity(raw.len()));
    let has_lf = raw.contains('\n');
    text.extend(raw.split(BOM).flat_map(str::chars).map(|c| if c == '\r' && !has_lf { '\n' } else { c }));
    text
}

/// Returns an invitation or the words of a secret in lower case, with blanks for the quotes and punctuation around
/// them.
pub fn unquote(quoted: &str) -> Zeroizing<String> {
    let clean = |c: char| if "\"'`<>()*.,;“”„‘’«»".contains(c) { ' ' } else { c.to_ascii_lowercase() };
    let mut text = Zeroizing::new(String::with_capacity(quoted.len()));
    text.extend(quoted.chars().filter(|c| !group::text::is_unseen(*c)).map(clean));
    text
}

/// Checks that any bytes are refused or cleaned without reallocating.
///
/// # Panics
///
/// A result has outgrown its buffer, or still has a byte order mark.
#[cfg(any(test, fuzzing))]
pub fn fuzz(bytes: &[u8]) {
    if let Some(text) = decode(bytes) {
        assert!(!text.contains(BOM) && text.len() <= 2 * bytes.len() && unquote(&text).len() <= text.len());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_encoding_gives_the_same_text() {
        for text in ["# zoë 👋\r\n", "\u{feff}# zoë 👋\r\n"] {
            let [little, big] = [u16::to_le_bytes, u16::to_be_bytes]
                .map(|order| text.encode_utf16().flat_map(order).collect::<Vec<_>>());
            for bytes in [text.as_bytes(), &little, &big] {
                assert_eq!(*decode(bytes).unwrap(), "# zoë 👋\r\n");
            }
            assert!(decode(&little[..little.len() - 1]).is_none());
        }
        assert_eq!(*decode(b"a\rb\r").unwrap(), "a\nb\n");
    }

    #[test]
    fn quotes_and_capitals_do_not_count() {
        for quoted in ["`abc`", "“Abc”.", "> > ab\n> > c", "```\nABC\n```", "<ab\u{200b}c>"] {
            assert_eq!(unquote(quoted).split_whitespace().collect::<String>(), "abc");
        }
    }

    #[test]
    fn the_corpus_finds_nothing() {
        testkit::replay("input", fuzz);
    }
}
