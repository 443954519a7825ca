//! Whom a name means: the people who are here or were, and the authors in the history.

pub(crate) mod ambiguity;
pub(crate) mod authors;
pub(crate) mod directory;
