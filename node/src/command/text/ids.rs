//! The short forms of ids (pure).
//!
//! The id of a member or a file is too long for a table on a terminal, so a person sees eight characters of it.

use folkmoot::PeerId;

/// The length of a short id, in characters.
const SHORT_ID: usize = 8;

/// How ids are shown. Scripts need them whole.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ids {
    Short,
    Whole,
}

impl Ids {
    /// The short form is the end, since the ids of members that started together begin alike.
    pub(super) fn of_member(self, id: PeerId) -> String {
        let id = id.to_string();
        if self == Self::Short { id.chars().skip(id.len().saturating_sub(SHORT_ID)).collect() } else { id }
    }

    /// The short form is the start.
    pub(super) fn of_file(self, id: impl ToString) -> String {
        let id = id.to_string();
        if self == Self::Short { id.chars().take(SHORT_ID).collect() } else { id }
    }
}
