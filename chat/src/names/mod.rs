//! Whom a name means: the people who are here or were, and the authors in the history.
//!
//! People address each other by names such as `ben`, but a name can pass from one person to another.
//!
//! - `directory` remembers the people whom this member has met.
//! - `authors` adds those whom it knows only from their messages.
//! - `ambiguity` is the error for a name that could mean several of them.

pub(crate) mod ambiguity;
pub(crate) mod authors;
pub(crate) mod directory;
