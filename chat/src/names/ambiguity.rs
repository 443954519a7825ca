//! The refusal of a name that could mean the wrong person.
//!
//! Suppose that Ana addresses `ben`, who is away, and two people have written under that name. The history records no
//! renames, so the later of them may only have borrowed it. Instead of a guess, Ana gets this error, which lists the
//! candidates so that she can give an id.

use std::fmt;

use group::{Name, Timestamp};
use overlay::PeerId;
use thiserror::Error;

/// The most people that the refusal lists.
const MAX_LISTED: usize = 5;

/// Nobody who is here has a name, and the history cannot show whom it means.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("it is unclear who is called {name} now, so give an id: {}", list(.candidates))]
pub struct AmbiguousName {
    pub(crate) name: Name,
    pub(crate) candidates: Vec<Candidate>,
}

/// Somebody who has used the name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Candidate {
    pub(crate) id: PeerId,
    /// The name by which this member knows them, apart from their messages.
    pub(crate) known_as: Option<Name>,
    pub(crate) seen: Timestamp,
}

impl fmt::Display for Candidate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { id, known_as, seen } = self;
        match known_as {
            Some(name) => write!(f, "{id} (known as {name}, last seen {seen})"),
            None => write!(f, "{id} (never met, last wrote {seen})"),
        }
    }
}

fn list(candidates: &[Candidate]) -> String {
    let mut items: Vec<_> = candidates.iter().take(MAX_LISTED).map(Candidate::to_string).collect();
    if candidates.len() > MAX_LISTED {
        items.push(format!("and {} more", candidates.len() - MAX_LISTED));
    }
    items.join(", ")
}
