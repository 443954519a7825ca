//! Cleans text as editors save it and as mail and chat programs quote it (pure).
//!
//! The text may be a secret, so each result is allocated once and wiped when dropped.

use secure::Zeroizing;

/// The byte order mark.
pub const BOM: &str = "\u{feff}";

/// The byte order of UTF-16.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Utf16 {
    /// The low byte comes first.
    Little,
    /// The high byte comes first.
    Big,
}

impl Utf16 {
    /// Recognises UTF-16 by its byte order mark, or by two leading ASCII characters.
    pub fn detect(start: &[u8]) -> Option<Self> {
        match start {
            [0xff, 0xfe, ..] | [1..=127, 0, 1..=127, 0, ..] => Some(Self::Little),
            [0xfe, 0xff, ..] | [0, 1..=127, 0, 1..=127, ..] => Some(Self::Big),
            _ => None,
        }
    }

    /// Decodes one code unit.
    pub fn unit(self, bytes: [u8; 2]) -> u16 {
        if self == Self::Little { u16::from_le_bytes(bytes) } else { u16::from_be_bytes(bytes) }
    }
}

/// Decodes UTF-8 or UTF-16, and drops byte order marks, of which joined files have several. A lone CR ends a line.
pub fn decode(bytes: &[u8]) -> Option<Zeroizing<String>> {
    let mut raw = Zeroizing::new(String::with_capacity(2 * bytes.len()));
    if let Some(order) = Utf16::detect(bytes) {
        let (units, []) = bytes.as_chunks() else { return None };
        for c in char::decode_utf16(units.iter().map(|unit| order.unit(*unit))) {
            raw.push(c.ok()?);
        }
    } else {
        raw.push_str(str::from_utf8(bytes).ok()?);
    }
    let mut text = Zeroizing::new(String::with_capacity(raw.len()));
    let has_lf = raw.contains('\n');
    text.extend(raw.split(BOM).flat_map(str::chars).map(|c| if c == '\r' && !has_lf { '\n' } else { c }));
    Some(text)
}

/// Returns an invitation or the words of a secret in lower case, with blanks for the quotes and punctuation around them.
pub fn unquote(quoted: &str) -> Zeroizing<String> {
    let clean = |c: char| if "\"'`<>()*.,;“”„‘’«»".contains(c) { ' ' } else { c.to_ascii_lowercase() };
    let mut text = Zeroizing::new(String::with_capacity(quoted.len()));
    text.extend(quoted.chars().filter(|c| !group::text::is_unseen(*c)).map(clean));
    text
}

/// Removes the escape sequences with which programs colour their output. Any other stays, and is shown as text.
pub fn without_colours(text: &str) -> String {
    let mut parts = text.split("\u{1b}[");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |plain, part| {
        let rest = part.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, ';' | ':'));
        // grep clears the rest of the line behind each colour.
        match rest.strip_prefix(['m', 'K']) {
            Some(rest) => plain + rest,
            None => plain + "\u{1b}[" + part,
        }
    })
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
        assert!(without_colours(&text).len() <= text.len());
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
