//! Reads what the text of a message says about the message itself: its room, whether it is a reaction, and its alerts.
//!
//! Older members and gateway clients know only plain messages. So these features are conventions in the text, which
//! such readers can still read and type, and which nothing can separate from their message:
//!
//! ```text
//! [#db] disk full            a message in the room `db`
//! [#db] [+] ack              a reaction, if it is a reply
//! [#db] [FIRING] DiskFull    an alert, if a webhook has posted it
//! ```
//!
//! Front ends get the result as [`Parts`], and never parse a text themselves.
//!
//! Most of this folder is the parser of alerts. It works in three steps:
//!
//! 1. `mark` splits the text into lines, and finds state marks such as `[FIRING]`.
//! 2. `outline` decides which lines begin an alert, and gives each alert an `identity`. It uses `layout` for the format
//!    that Folkmoot itself writes, and `instance` for the output of scripts.
//! 3. `headline` sums up the whole message for the chat, and `report` describes each alert for the list of open alerts
//!    and for paging. Both use `gist` to pick out the labels that matter to a person.
//!
//! `erased` writes and reads the same alerts without their words, for a message that is erased.
//!
//! Every member parses stored messages for itself, so the result for a given text must never change. `golden` tests
//! that.

mod callees;
pub(crate) mod erased;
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
mod reply;
mod report;
mod shorten;

use group::Message;

pub use self::callees::Callees;
pub use self::gist::{Gist, Neighbours, Urgency};
pub use self::headline::{Headline, ShownAlert};
pub use self::identity::{Identity, Source};
pub use self::mark::{AlertState, spell_out_ok};
pub use self::reaction::{Reaction, ReactionError};
pub use self::reply::{TAKEN, alert_named};
pub(crate) use self::report::RETRACTED;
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
        // A text may begin with `[#db]` although no such room exists. That is then part of what its author wrote.
        let body = if room.is_some() { label::strip(text) } else { text };
        let label = &text[..text.len() - body.len()];

        // A person who types `[FIRING]` raises no alert.
        let is_from_hook = Person::of(message.from_id) == Person::HOOK;
        let alert = if is_from_hook { Some(Headline::of(body, &message.from, annotation)) } else { None };
        Self { room, label, body, reaction: Reaction::of(text, annotation), alert }
    }
}
