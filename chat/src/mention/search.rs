//! The search for mentions. Its time is linear in the text, and hardly depends on the number of names.
//!
//! In `thanks @Ben!` it finds Ben, but not in `@ben-2` or `ana@ben.org`. A name may contain punctuation, so its end
//! cannot be told from the text alone. After each `@`, the search therefore tries longer and longer prefixes against
//! the sorted names, and stops once no name begins that way. Both sides are folded by `Name::key_of`, so case does not
//! matter.

use std::collections::BTreeMap;
use std::ops::{Bound, Range};

use group::Name;
use overlay::PeerId;

use super::prose::{Plain, upright};
use super::{BROADCASTS, EVERYONE, is_unspaced, joins};
use crate::id::Person;

/// Slack's further words for everyone, which count in a hook's message.
const EVERYONE_AT_SLACK: [&str; 2] = ["channel", "everyone"];

/// Somebody whom a text mentions, and where it does.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Mention {
    /// The name as its owner spells it, or `None` for everyone.
    pub name: Option<Name>,
    /// The bytes of each occurrence, with its `@`, in order. They may overlap those of a similar name.
    pub ranges: Vec<Range<usize>>,
}

impl Mention {
    /// Returns a word that mentions the same person, or everyone.
    pub(crate) fn word(&self) -> String {
        match &self.name {
            Some(name) => format!("@{name}"),
            None => "@all".into(),
        }
    }
}

/// What counts as a mention in one author's text.
pub(super) struct Search<'a> {
    /// The names, by their keys.
    names: &'a BTreeMap<String, Name>,
    /// The words that call everyone.
    everyone: Vec<&'static str>,
}

/// A mention within a word.
struct Hit<'a> {
    name: Option<&'a Name>,
    bytes: Range<usize>,
}

impl<'a> Search<'a> {
    /// `is_here` says whether somebody of a name is in the chat.
    pub(super) fn new(
        names: &'a BTreeMap<String, Name>,
        author: Option<PeerId>,
        is_here: impl Fn(&str) -> bool,
    ) -> Self {
        // Nobody can silence the alerts by choosing a name.
        let everyone = if author.map(Person::of) == Some(Person::HOOK) {
            [EVERYONE, EVERYONE_AT_SLACK].concat()
        } else {
            EVERYONE.into_iter().filter(|word| !is_here(word)).collect()
        };
        Self { names, everyone }
    }

    pub(super) fn run(&self, text: &str) -> Vec<Mention> {
        let plain = Plain::new(text);
        let has_italics = plain.has_italics();
        let mut found = BTreeMap::<_, Vec<_>>::new();
        for word in plain.words().filter(|word| super::may_mention(word.text)) {
            let mut hits = self.hits(word.text);
            if has_italics && word.text.contains('_') {
                hits.extend(self.hits(&upright(word.text)));
            }
            for Hit { name, bytes } in hits {
                found
                    .entry(name)
                    .or_default()
                    .push(plain.in_original(word.start + bytes.start..word.start + bytes.end));
            }
        }
        for ranges in found.values_mut() {
            ranges.sort_by_key(|range| range.start);
            ranges.dedup();
        }
        found.into_iter().map(|(name, ranges)| Mention { name: name.cloned(), ranges }).collect()
    }

    fn hits(&self, word: &str) -> Vec<Hit<'a>> {
        let broadcasts = BROADCASTS.into_iter().flat_map(|mark| word.match_indices(mark));
        let mut hits: Vec<_> = broadcasts.map(|(at, mark)| Hit { name: None, bytes: at..at + mark.len() }).collect();
        // Folding changes lengths, but neither adds nor removes an `@`, so the signs pair up.
        let folded = Name::key_of(word);
        for ((start, _), (sign, _)) in word.match_indices('@').zip(folded.match_indices('@')) {
            if folded[..sign].ends_with(|c| joins('@', c)) {
                continue;
            }
            let rest = &folded[sign + 1..];
            let bytes = |key: &str| start..start + 1 + unfolded_length(&word[start + 1..], key);
            for (key, name) in self.names_that_begin(rest).filter(|(key, _)| is_first_word(key, rest)) {
                hits.push(Hit { name: Some(name), bytes: bytes(key) });
            }
            for key in &self.everyone {
                // A package such as `@here/maps` calls nobody.
                if is_first_word(key, rest) && !goes_on_behind('/', &rest[key.len()..]) {
                    hits.push(Hit { name: None, bytes: bytes(key) });
                }
            }
        }
        hits
    }

    /// Returns the keys that a folded text begins with, and their names. A name may have punctuation, so it can end
    /// anywhere.
    fn names_that_begin(&self, folded: &str) -> impl Iterator<Item = (&'a String, &'a Name)> {
        let begins_a_key = |prefix: &&str| {
            let mut later = self.names.range::<str, _>((Bound::Included(*prefix), Bound::Unbounded));
            later.next().is_some_and(|(key, _)| key.starts_with(prefix))
        };
        let prefixes = folded.char_indices().map(|(at, c)| &folded[..at + c.len_utf8()]);
        prefixes.take_while(begins_a_key).filter_map(|prefix| self.names.get_key_value(prefix))
    }
}

/// Returns true if a folded text begins with a key, and not with a longer name such as `john-2` or `john.citizen`.
fn is_first_word(key: &str, folded: &str) -> bool {
    folded.strip_prefix(key).is_some_and(|rest| {
        let is_joined = key.ends_with(|last| rest.starts_with(|next| joins(last, next)));
        !is_joined && !goes_on_behind('.', rest)
    })
}

fn goes_on_behind(mark: char, rest: &str) -> bool {
    rest.strip_prefix(mark).is_some_and(|rest| rest.starts_with(|c: char| c.is_alphanumeric() && !is_unspaced(c)))
}

/// Returns the length in bytes of the beginning of a text that folds to `key`.
fn unfolded_length(text: &str, key: &str) -> usize {
    if text.get(..key.len()).is_some_and(str::is_ascii) && key.is_ascii() {
        return key.len();
    }
    let wanted = key.chars().count();
    let mut taken = String::new();
    // Joiners fold to nothing, so leaving them out keeps `taken` short. An accent stays with its letter.
    for (at, c) in text.char_indices().filter(|(_, c)| !group::text::joins(*c)) {
        taken.push(c);
        if Name::key_of(&taken).chars().count() > wanted {
            return at;
        }
    }
    text.len()
}
