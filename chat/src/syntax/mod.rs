//! What the text of a message says about the message itself.
//!
//! ```text
//! [#db] disk full      a message in the room `db`
//! [#db] [+] ack        a reaction, if it is a reply
//! ```
//!
//! This is plain text so that older members and gateway clients can read and type it, and so that nothing can separate it
//! from its message. Front ends get the result as [`Parts`], and never parse it themselves.

mod gist;
#[cfg(test)]
mod golden;
mod headline;
mod identity;
mod instance;
pub mod layout;
mod mark;
mod outline;
mod reaction;
mod report;
mod shorten;

use group::Message;

pub use self::gist::{Gist, Neighbours, Urgency};
pub use self::headline::{Headline, ShownAlert};
pub use self::identity::Identity;
pub use self::mark::{AlertState, spell_out_ok};
pub use self::reaction::{Reaction, ReactionError};
pub use self::report::{Calls, Description, Report, Reported};
use crate::annotation::Annotation;
use crate::id::Person;
use crate::label;
pub use crate::label::{RoomName, RoomNameError};

/// A message, taken apart for display: see [`RoomList::read`](crate::RoomList::read).
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Parts<'a> {
    /// Its room, or `None` for the main room.
    pub room: Option<RoomName>,
    /// The start of the text, which names that room. It is empty in the main room.
    pub label: &'a str,
    /// The rest of the text.
    pub body: &'a str,
    /// What it adds to the message that it replies to, if it is a reaction.
    pub reaction: Option<Reaction>,
    /// Its summary, if a hook posted it.
    pub alert: Option<Headline>,
}

impl<'a> Parts<'a> {
    /// Takes apart a message whose room is known.
    pub fn new(message: &'a Message, annotation: &Annotation, room: Option<RoomName>) -> Self {
        let text = message.text.as_str();
        let body = if room.is_some() { label::strip(text) } else { text };
        Self {
            room,
            label: &text[..text.len() - body.len()],
            body,
            reaction: Reaction::of(text, annotation),
            alert: (Person::of(message.from_id) == Person::HOOK).then(|| Headline::of(body, &message.from, annotation)),
        }
    }
}
