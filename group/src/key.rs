//! The comparison key of names and words (pure). Only this file names unicase and unicode-normalization.
//!
//! People take "Zoë" and "ZOË" for one name, whether the "ë" is one code point or an "e" with a combining mark. So two
//! members must not get these names, and a search for one should find the other. Both compare keys instead of bytes.

use unicase::UniCase;
use unicode_normalization::UnicodeNormalization as _;

/// Returns the key by which names and words are compared. Two texts have the same key if they differ only in case, or
/// in the composition of their letters.
///
/// The key is Unicode's canonical caseless match (The Unicode Standard, section 3.13, D145), composed: full case
/// folding, then NFC.
pub(crate) fn key(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let apart: String = text.nfd().collect();
    UniCase::unicode(apart).to_folded_case().nfc().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_that_differ_in_case_or_in_how_letters_are_put_together_are_the_same() {
        for (one, other) in [
            ("José", "Jose\u{301}"),
            ("Straße", "STRASSE"),
            ("ΣΑΣ", "σασ"),
            ("σας", "σασ"),
            ("\u{2126}mega", "ωMEGA"),
            ("ﬁona", "FIONA"),
            ("\u{212a}1", "k1"),
            ("각", "\u{1100}\u{1161}\u{11a8}"),
            ("ᾳ", "ΑΙ"),
            ("a\u{323}\u{307}", "A\u{307}\u{323}"),
        ] {
            assert_eq!(key(one), key(other), "{one:?} and {other:?}");
        }
    }

    #[test]
    fn texts_that_differ_in_their_letters_are_not_the_same() {
        for (one, other) in [("Jose", "José"), ("dave", "da\u{131}ve"), ("alice", "\u{430}lice"), ("x", "\u{2179}")] {
            assert_ne!(key(one), key(other), "{one:?} and {other:?}");
        }
    }

    #[test]
    fn a_key_is_its_own_key() {
        for text in ["José", "STRASSE", "ΣΑΣ", "İpek", "ŉ", "\u{1fb7}", "\u{390}"] {
            assert_eq!(key(&key(text)), key(text), "{text:?}");
        }
    }
}
