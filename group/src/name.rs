//! Names of 1 to 32 characters. In a group they are unique, regardless of case and of the composition of letters.
//!
//! People address and recognise each other by name, so two names must not look the same. `Ana` and `ana` are therefore
//! one name, as are an `é` that is one character and an `e` with a combining accent. A [`Name`] keeps the text as it
//! was given, and is compared by its [key](Name::key). For the same reason it has no white space and no invisible
//! character. It does not begin with `@` or `/`, because commands do.
//!
//! When two groups meet and each has a Bob, neither can be turned away, so [`Names`] finds a free name such as `Bob-2`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use overlay::PeerId;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use thiserror::Error;

use crate::key::key;
use crate::text;

/// The beginning of a name that stands for an id. 26 digits in base 32 follow.
const ID_PREFIX: &str = "id:";

/// A member's name, as given.
///
/// Two names are the same if their [`Name::key`]s are equal; `Eq` compares the text as given.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Name(Arc<str>);

impl Serialize for Name {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::from_stored(&String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

/// The reasons why a text is not a name.
#[derive(Clone, PartialEq, Eq, Debug, Error, Serialize, Deserialize)]
pub enum NameError {
    /// The text is empty.
    #[error("a name has at least one character")]
    Empty,
    /// The text has more than [`Name::MAX_CHARS`] characters.
    #[error("a name has at most {max} characters, this one has {0}", max = Name::MAX_CHARS)]
    TooLong(usize),
    /// The text contains white space.
    #[error("a name has no white space")]
    WhiteSpace,
    /// The text contains control characters or invisible characters.
    #[error("a name has no control characters, nor any that cannot be seen")]
    Control,
    /// The text begins like a command.
    #[error("a name does not start with `@` or `/`")]
    At,
}

impl Name {
    /// The longest name, in characters.
    pub const MAX_CHARS: usize = 32;

    /// Returns the name for a member that is called after its host. Host names are often too long, like that of a
    /// Kubernetes pod. The middle of such a name is replaced by a hash of the whole, so one host always gets the same
    /// name, and its siblings get other ones.
    ///
    /// ```
    /// # use group::Name;
    /// assert_eq!(Name::from_host_name("web-1")?.as_str(), "web-1");
    /// let pod = Name::from_host_name("payment-reconciler-7d9f8b6c5d-x2k4q")?;
    /// assert_eq!(pod.as_str(), "payment-reconcile-dfee6a0a-x2k4q");
    /// # Ok::<(), group::NameError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// The text is no name for another reason than its length.
    pub fn from_host_name(host: &str) -> Result<Self, NameError> {
        // The beginning tells the service, and the last five characters tell the pod.
        const HEAD: usize = 17;
        const TAIL: usize = 5;
        let chars: Vec<char> = host.chars().collect();
        if chars.len() <= Self::MAX_CHARS {
            return host.parse();
        }
        // The part that is left out must be fit for a name too.
        for part in chars.chunks(Self::MAX_CHARS) {
            String::from_iter(part).parse::<Self>()?;
        }
        let head = String::from_iter(&chars[..HEAD]);
        let tail = String::from_iter(&chars[chars.len() - TAIL..]);
        let hash = blake3::hash(host.as_bytes()).to_hex();
        format!("{head}-{}-{tail}", &hash[..8]).parse()
    }

    /// Reads a stored or relayed name. Unlike a new one it may begin with `/`, which the first release allowed.
    ///
    /// # Errors
    ///
    /// No release has accepted the name.
    pub fn from_stored(stored: &str) -> Result<Self, NameError> {
        match stored.parse() {
            Err(NameError::At) if stored.starts_with('/') => Ok(Self(stored.into())),
            parsed => parsed,
        }
    }

    /// Returns the name as it was given.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the key by which names are compared: folded by Unicode's rules, without joiners and variation selectors.
    pub fn key(&self) -> String {
        Self::key_of(&self.0)
    }

    /// Returns the key for looking up a name that a person typed.
    pub fn key_of(text: &str) -> String {
        match text.contains(text::joins) {
            true => key(&text.replace(text::joins, "")),
            false => key(text),
        }
    }

    /// Returns the id that a text gives in place of a name. No name is long enough to be mistaken for one.
    pub fn id_in(text: &str) -> Option<PeerId> {
        (text.len() > Self::MAX_CHARS).then(|| text.parse().ok())?
    }

    /// Returns the name that stands for an id in a request for removal, whose only field is a name.
    #[doc(hidden)]
    pub fn for_id(peer: PeerId) -> Self {
        let number = peer.uuid().as_u128();
        let digit = |place: u32| char::from_digit((number >> (5 * place) & 31) as u32, 32).expect("it is below 32");
        Self(format!("{ID_PREFIX}{}", (0..26).rev().map(digit).collect::<String>()).into())
    }

    /// Reverses [`for_id`](Self::for_id).
    pub(crate) fn as_id(&self) -> Option<PeerId> {
        let number = u128::from_str_radix(self.0.strip_prefix(ID_PREFIX)?, 32).ok()?;
        Some(PeerId::new(uuid::Uuid::from_u128(number))).filter(|id| Self::for_id(*id) == *self)
    }

    /// Returns a stand-in for the unknown name of a peer.
    pub fn of_stranger(peer: PeerId) -> Self {
        let name: String = format!("peer-{}", peer.uuid().simple()).chars().take(Self::MAX_CHARS).collect();
        Self(name.into())
    }

    /// Returns the name with a number at its end, such as `Bob-2`, cut so that it is still a name.
    pub fn numbered(&self, number: u64) -> Self {
        let suffix = format!("-{number}");
        let kept = Self::MAX_CHARS.saturating_sub(suffix.chars().count());
        let name: String = self.0.chars().take(kept).chain(suffix.chars()).collect();
        Self(name.into())
    }
}

/// The names that are taken, and the search for free ones.
///
/// Long names that differ only at their ends become the same once a number replaces the end. The search therefore
/// remembers the highest number tried for each such group of names. To give a thousand of them their numbers, it looks
/// at each number once.
#[derive(Clone, Debug)]
pub(crate) struct Names {
    taken: BTreeSet<String>,
    /// The next number to try. The key is the name with the first number of as many digits (2, 10, 100, ...).
    next: BTreeMap<String, u64>,
}

impl Names {
    pub(crate) fn new<'a>(taken: impl Iterator<Item = &'a Name>) -> Self {
        Self { taken: taken.map(Name::key).collect(), next: BTreeMap::new() }
    }

    /// Returns the name itself if it is free, otherwise the first free one of `Name-2`, `Name-3`, ... That name is then
    /// taken.
    pub(crate) fn give(&mut self, name: &Name) -> Name {
        if self.taken.insert(name.key()) {
            return name.clone();
        }
        let mut first = 2;
        loop {
            let beyond = if first < 10 { 10 } else { first * 10 };
            let next = self.next.entry(name.numbered(first).key()).or_insert(first);
            while *next < beyond {
                let numbered = name.numbered(*next);
                *next += 1;
                if self.taken.insert(numbered.key()) {
                    return numbered;
                }
            }
            // All numbers of this length are taken. The loop ends, because there are far fewer names than numbers.
            first = beyond;
        }
    }
}

impl FromStr for Name {
    type Err = NameError;

    fn from_str(given: &str) -> Result<Self, NameError> {
        let chars = given.chars().count();
        if chars == 0 {
            Err(NameError::Empty)
        } else if chars > Self::MAX_CHARS {
            Err(NameError::TooLong(chars))
        } else if given.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            // Every message has a name, and most need none of the checks below.
            Ok(Self(given.into()))
        } else if given.chars().any(text::is_blank) {
            Err(NameError::WhiteSpace)
        } else if given.chars().any(|c| text::acts_unseen(c) || text::is_unseen(c)) || given.chars().all(text::joins) {
            Err(NameError::Control)
        } else if given.starts_with(['@', '/']) {
            Err(NameError::At)
        } else {
            Ok(Self(given.into()))
        }
    }
}

impl TryFrom<String> for Name {
    type Error = NameError;

    fn try_from(given: String) -> Result<Self, NameError> {
        given.parse()
    }
}

impl From<Name> for String {
    fn from(name: Name) -> String {
        name.0.as_ref().to_owned()
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(given: &str) -> Name {
        given.parse().unwrap()
    }

    #[test]
    fn what_is_not_a_name_is_told_why() {
        for (given, error) in [
            ("", NameError::Empty),
            (&*"x".repeat(33), NameError::TooLong(33)),
            ("a b", NameError::WhiteSpace),
            ("a\u{a0}b", NameError::WhiteSpace),
            ("a\x07", NameError::Control),
            ("a\u{202e}", NameError::Control),
            ("@bob", NameError::At),
            ("/bob", NameError::At),
            ("\u{2800}", NameError::WhiteSpace),
            ("Al\u{ad}", NameError::Control),
            ("Al\u{34f}", NameError::Control),
            ("\u{3164}", NameError::Control),
            ("Al\u{fe00}", NameError::Control),
            ("Al\u{e0041}", NameError::Control),
            ("\u{200d}\u{fe0f}", NameError::Control),
        ] {
            assert_eq!(given.parse::<Name>(), Err(error), "{given:?}");
        }
        for good in ["x", "bob@home", &*"é".repeat(32), "❤\u{fe0f}", "👩\u{200d}🚀", "می\u{200c}خواهم"] {
            assert_eq!(good.parse::<Name>().unwrap().as_str(), good);
        }
    }

    #[test]
    fn names_are_compared_without_regard_to_case() {
        let (a, b): (Name, Name) = ("Ärger".parse().unwrap(), "äRGER".parse().unwrap());
        assert!(a != b && a.key() == b.key());
        for same in ["Al\u{fe0f}", "A\u{200d}l", "\u{200c}AL"] {
            assert_eq!(same.parse::<Name>().unwrap().key(), Name::key_of("al"), "{same:?}");
        }
        assert_eq!(name("Jose\u{200d}\u{301}").key(), name("JOSÉ").key());
    }

    #[test]
    fn a_numbered_name_is_still_a_name() {
        let name: Name = "é".repeat(32).parse().unwrap();
        assert_eq!(name.numbered(12).as_str(), format!("{}-12", "é".repeat(29)));
        assert!(name.numbered(u64::MAX).as_str().parse::<Name>().is_ok());
        assert!(Name::of_stranger(PeerId::random()).as_str().parse::<Name>().is_ok());
    }

    #[test]
    fn names_that_are_cut_to_the_same_are_given_a_number_each_without_looking_at_all_of_them_again() {
        let long = |n: u32| name(&format!("{}{n:04}", "x".repeat(28)));
        let all: Vec<_> = (0..2_000).map(long).collect();
        let mut names = Names::new(all.iter());
        let given: BTreeSet<_> = all.iter().map(|name| names.give(name).key()).collect();
        assert_eq!(given.len(), all.len());
        // Twenty different beginnings for a number of one digit, two for one of two digits, and one for all longer
        // numbers.
        let last = 1000 + 2_000 - (20 * 8 + 2 * 90 + 900) - 1;
        assert!(
            given.contains(long(0).numbered(last).as_str()) && !given.contains(long(0).numbered(last + 1).as_str())
        );
        assert_eq!(names.next.len(), 20 + 2 + 1 + 1);
        assert_eq!(names.give(&name("y")), name("y"));
        assert_eq!((names.give(&name("Y")), names.give(&name("y"))), (name("Y-2"), name("y-3")));
    }
}
