//! What a member tells its application when its history has changed in a way that no event describes.
//!
//! For example, two halves of a group have each confirmed messages, and then meet again. One history gives way. Its
//! entries are displaced, and the group confirms them again where it can. [`Report::Merged`] says how that went.

use std::fmt;

use history::Index;

/// Something that happened to a member's history. A report includes all earlier ones of its kind.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Report {
    /// This member's history gave way to another, and the group has taken what it can from its disk.
    Merged(Displaced),
    /// This member got a snapshot in place of entries up to this index, and has no events for them. State built from
    /// [`Event::Entry`](crate::Event::Entry) is incomplete.
    Missed(Index),
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Merged(Displaced { moved, stranded, withheld, .. }) => {
                // If nothing has moved, the entries may be from an earlier run, or even an earlier version.
                match moved {
                    0 => f.write_str("part of this member's history was replaced")?,
                    _ => write!(f, "this member's history was merged into another; messages moved: {moved}")?,
                }
                if *stranded > 0 {
                    write!(f, "; messages that only this member's search finds: {stranded}")?;
                }
                if *withheld > 0 {
                    write!(f, "; entries, proposals and votes kept on disk but not replayed: {withheld}")?;
                }
                Ok(())
            }
            Self::Missed(index) => {
                write!(f, "this member has skipped to #{index}, because only a snapshot of that history was available")
            }
        }
    }
}

/// What has become of the displaced entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct Displaced {
    /// The chat messages that were confirmed again at another index since the store was opened.
    pub moved: u64,
    /// The chat messages that are on this disk but not in its log. A search still finds them.
    pub stranded: u64,
    /// The application entries, proposals and votes that are on this disk but not in its log.
    pub withheld: u64,
}
