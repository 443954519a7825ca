//! What a search looks for (pure): words, phrases, prefixes and authors.
//!
//! If Ana searches for `"disk full" back* from:ben`, a message is found if Ben wrote it, has `disk` directly before
//! `full`, and has a word that begins with `back`. Query and message are both split by [`Words`], so case and
//! punctuation do not matter.
//!
//! An index can narrow a search down by [`Pattern::terms`] and [`Pattern::authors`]. Those say nothing about the order
//! of words, so [`Pattern::matches`] decides about each message, whether it comes from the disk or from memory.

use std::collections::BTreeSet;

use crate::error::HistoryError;
use crate::name::Name;
use crate::words::Words;

/// The marks that enclose a phrase. Phones turn straight quotes into curly ones.
const QUOTES: [char; 4] = ['"', '“', '”', '„'];

/// What a message must have to be found.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Pattern {
    /// It must have all of these.
    phrases: BTreeSet<Phrase>,
    /// The keys of names, one of which must be its author's. Empty for any author.
    authors: BTreeSet<String>,
}

/// Words that follow each other.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Phrase {
    words: Vec<String>,
    /// True if the last word may go on.
    is_prefix: bool,
}

impl Pattern {
    /// Looks for all words of a text, in any order. No character has a special meaning.
    ///
    /// # Errors
    ///
    /// The text has no word, or too many.
    pub fn words(text: &str) -> Result<Self, HistoryError> {
        let single = |word: &str| Phrase { words: vec![word.into()], is_prefix: false };
        Ok(Self { phrases: Words::of(text).wanted()?.into_iter().map(single).collect(), ..Self::default() })
    }

    /// Reads a query of words, `"phrases"`, `prefix*` and `from:NAME`. A term such as `10.0.3.15` is a phrase too, and a
    /// quote that is not closed ends with the query.
    ///
    /// # Errors
    ///
    /// The query has neither a word nor an author, or too many words.
    pub fn parse(query: &str) -> Result<Self, HistoryError> {
        let mut pattern = Self::default();
        let parts: Vec<_> = query.split(QUOTES).collect();
        for (number, part) in parts.iter().enumerate() {
            if number % 2 == 1 {
                let is_prefix = part.ends_with('*') || parts.get(number + 1).is_some_and(|next| next.starts_with('*'));
                pattern.add_phrase(Words::of(part).iter().collect(), is_prefix);
            } else {
                part.split_whitespace().for_each(|term| pattern.add_term(term));
            }
        }
        if pattern.authors.is_empty() || !pattern.phrases.is_empty() {
            Words::of(query).wanted()?;
        }
        Ok(pattern)
    }

    /// Returns true if a text by this author is found.
    pub fn matches(&self, author: &Name, text: &str) -> bool {
        if !self.authors.is_empty() && !Self::keys_of_author(author.as_str()).any(|key| self.authors.contains(&key)) {
            return false;
        }
        let text = Words::of(text);
        let words: Vec<_> = text.iter().collect();
        self.phrases.iter().all(|phrase| words.windows(phrase.words.len()).any(|words| phrase.matches(words)))
    }

    /// Returns the keys under which `from:` finds an author. A mark in brackets at the end of a name, such as that of a
    /// hook, need not be typed.
    pub fn keys_of_author(name: &str) -> impl Iterator<Item = String> + use<> {
        let key = Name::key_of(name);
        let marked = key.strip_suffix(']').and_then(|key| key.rsplit_once('['));
        let unmarked = marked.map(|(name, _)| name.to_owned());
        std::iter::once(key).chain(unmarked)
    }

    /// Returns the keys of which an author must have one. There are none if any author will do.
    pub fn authors(&self) -> &BTreeSet<String> {
        &self.authors
    }

    /// Returns what an index of words can look up: each word, with true if it is a prefix.
    pub fn terms(&self) -> BTreeSet<(&str, bool)> {
        self.phrases.iter().flat_map(Phrase::terms).collect()
    }

    fn add_term(&mut self, term: &str) {
        let author =
            term.split_once(':').filter(|(field, name)| field.eq_ignore_ascii_case("from") && !name.is_empty());
        if let Some((_, name)) = author {
            self.authors.insert(Name::key_of(name.trim_start_matches('@')));
            return;
        }
        self.add_phrase(Words::of(term).iter().collect(), term.ends_with('*'));
    }

    fn add_phrase(&mut self, words: Vec<&str>, is_prefix: bool) {
        if !words.is_empty() {
            self.phrases.insert(Phrase { words: words.into_iter().map(str::to_owned).collect(), is_prefix });
        }
    }
}

impl Phrase {
    fn terms(&self) -> impl Iterator<Item = (&str, bool)> {
        let is_prefix = |number| self.is_prefix && number + 1 == self.words.len();
        self.words.iter().enumerate().map(move |(number, word)| (word.as_str(), is_prefix(number)))
    }

    fn matches(&self, words: &[&str]) -> bool {
        self.terms().zip(words).all(|((term, is_prefix), word)| *word == term || is_prefix && word.starts_with(term))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAID: [(&str, &str); 4] = [
        ("al", "10.0.3.15 is down"),
        ("Bob", "10.15.0.3 is fine"),
        ("bob", "Timeouts are rising"),
        ("prom[hook]", "timeout from: db"),
    ];

    fn found(pattern: &Pattern) -> Vec<usize> {
        let is_found = |(from, text): (&str, &str)| pattern.matches(&from.parse().unwrap(), text);
        (0..SAID.len()).filter(|number| is_found(SAID[*number])).collect()
    }

    #[test]
    fn a_query_has_phrases_prefixes_and_authors() {
        for (query, wanted) in [
            ("10.0.3.15", &[0][..]),
            ("15 10", &[0, 1]),
            ("\"are ris\"*", &[2]),
            ("\"10.0.3.15\"", &[0]),
            ("“is FINE”", &[1]),
            ("\"fine is", &[]),
            ("\"are ris*\"", &[2]),
            ("timeout", &[3]),
            ("timeout*", &[2, 3]),
            ("from:BOB", &[1, 2]),
            ("from:@al from:prom", &[0, 3]),
            ("time* from:bob", &[2]),
            ("from:", &[3]),
        ] {
            assert_eq!(found(&Pattern::parse(query).unwrap()), wanted, "{query}");
        }
    }

    #[test]
    fn plain_words_have_no_syntax() {
        assert_eq!(found(&Pattern::words("\"down is\"").unwrap()), [0]);
        assert_eq!(found(&Pattern::words("timeout* from:db").unwrap()), [3]);
    }

    #[test]
    fn a_query_needs_something_to_look_for_and_not_too_much() {
        let many: Vec<_> = (0..40).map(|number| format!("w{number}*")).collect();
        for query in ["", "*", "\"\"", &many.join(" ")] {
            assert!(matches!(Pattern::parse(query), Err(HistoryError::Words(_))), "{query}");
        }
    }
}
