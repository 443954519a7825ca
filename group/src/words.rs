//! The words of a text, for searches in the history (pure). They are the same with and without a data directory.
//!
//! A word is a run of letters and digits of any script. Its [key](key()) is compared, as for names. Some scripts put no
//! space between words: Han, Kana, Thai and their neighbours. There every character counts as a word, or a search could
//! find nothing within a sentence.

use std::collections::BTreeSet;

use crate::error::HistoryError;
use crate::key::key;
use crate::text;

/// The longest word, in characters. Messages and search texts both have longer words cut to this length.
const MAX_WORD_CHARS: usize = 64;

/// The most different words in one search.
const MAX_WANTED: usize = 32;

/// A text, ready to be split into its words.
#[derive(Debug)]
pub struct Words(String);

impl Words {
    /// Prepares a text.
    pub fn of(text: &str) -> Self {
        // The key comes first: in the text as given, an accent may follow its letter as a separate character, which is
        // no letter.
        Self(key(text))
    }

    /// Returns the words in their order.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.split(|c: char| !c.is_alphanumeric()).flat_map(pieces)
    }

    /// Returns the different words of a search text.
    ///
    /// # Errors
    ///
    /// The text has no word, or too many.
    pub(crate) fn wanted(&self) -> Result<BTreeSet<&str>, HistoryError> {
        let wanted: BTreeSet<_> = self.iter().collect();
        Err(HistoryError::Words(match wanted.len() {
            0 => format!("`{}` has no word to search for: give some letters or digits", text::quote(&self.0)),
            1..=MAX_WANTED => return Ok(wanted),
            given => format!("{given} words are too many to search for: at most {MAX_WANTED}"),
        }))
    }
}

/// Splits a run of letters and digits into words. In scripts without spaces, each character becomes a word of its own.
fn pieces(run: &str) -> impl Iterator<Item = &str> {
    let mut rest = run;
    std::iter::from_fn(move || {
        let first = rest.chars().next()?;
        let end = match stands_alone(first) {
            true => first.len_utf8(),
            false => rest.find(stands_alone).unwrap_or(rest.len()),
        };
        let (word, after) = rest.split_at(end);
        rest = after;
        Some(word.char_indices().nth(MAX_WORD_CHARS).map_or(word, |(cut, _)| &word[..cut]))
    })
}

fn stands_alone(c: char) -> bool {
    matches!(c, '\u{e00}'..='\u{eff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' | '\u{3040}'..='\u{30ff}'
        | '\u{3400}'..='\u{4dbf}' | '\u{4e00}'..='\u{9fff}' | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{3ffff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(text: &str) -> Vec<String> {
        Words::of(text).iter().map(str::to_owned).collect()
    }

    #[test]
    fn words_are_runs_of_letters_and_digits_without_regard_to_case() {
        assert_eq!(of("Don't panic, 42 TIMES!"), ["don", "t", "panic", "42", "times"]);
        assert_eq!(of("ÄRGER naïve Ωμέγα ΟΔΟΣ οδος"), ["ärger", "naïve", "ωμέγα", "οδοσ", "οδοσ"]);
        assert_eq!(of("Jose\u{301} STRASSE Straße"), ["josé", "strasse", "strasse"]);
        assert_eq!(of("a\0b\nc*\"d\""), ["a", "b", "c", "d"]);
    }

    #[test]
    fn a_text_without_any_has_none() {
        for text in ["", " \t", "*\"-:^", "👍"] {
            assert_eq!(of(text), [""; 0], "{text:?}");
        }
    }

    #[test]
    fn a_search_has_some_words_and_not_too_many() {
        let many: Vec<String> = (0..MAX_WANTED).map(|number| number.to_string()).collect();
        let many = many.join(" ").repeat(2);
        assert_eq!(Words::of("b a B").wanted(), Ok(BTreeSet::from(["a", "b"])));
        for (text, why) in
            [("*?", "`*?` has no word"), (&format!("{many} one more"), "too many"), (&"*".repeat(999), "…`")]
        {
            let error = Words::of(text).wanted().unwrap_err().to_string();
            assert!(error.contains(why) && error.len() < 300, "{error}");
        }
    }

    #[test]
    fn scripts_without_spaces_are_searched_by_character() {
        assert_eq!(of("你好world"), ["你", "好", "world"]);
        assert_eq!(of("カメラ"), ["カ", "メ", "ラ"]);
    }

    #[test]
    fn a_long_word_is_cut() {
        assert_eq!(of(&"x".repeat(100_000)), ["x".repeat(MAX_WORD_CHARS)]);
    }
}
