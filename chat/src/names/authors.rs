//! The authors in the history, whom this member may never have met. Nothing here is stored: the history has it all.
//!
//! A member that joins on Tuesday sees Ben's messages from Monday, although Ben has left since. To work out whom `ben`
//! means, it notes the name and the time of each author's latest message.

use std::collections::BTreeMap;

use group::Message;
use history::Author;
use overlay::{Incarnation, PeerId};

use crate::names::directory::{Known, Role};

/// The most authors remembered. Members with data directories are forgotten last, and the longest silent first.
const MAX_AUTHORS: usize = 1024;

/// An author's latest message on the disk.
#[derive(Clone, Debug)]
pub struct StoredAuthor {
    /// The message, without its text.
    pub message: Message,
    /// True if a user wrote it rather than a member.
    pub is_user: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Authors {
    /// Each author with the name and the time of their latest message.
    latest: BTreeMap<PeerId, Known>,
}

impl Authors {
    /// Notes a message. Returns true if its author is new, or has another name.
    pub(crate) fn note(&mut self, message: &Message, is_by_user: impl FnOnce() -> Option<bool>) -> bool {
        let id = message.from_id;
        if let Some(known) = self.latest.get_mut(&id) {
            if message.sent_at < known.seen {
                return false;
            }
            known.seen = message.sent_at;
            return std::mem::replace(&mut known.name, message.from.clone()) != message.from;
        }
        let role = match is_by_user() {
            Some(true) => Role::User,
            Some(false) if is_from_only_run(message) => Role::Diskless,
            Some(false) => Role::Member,
            None => return false,
        };
        let known = Known { id, name: message.from.clone(), role, seen: message.sent_at, said_goodbye: false };
        self.latest.insert(id, known);
        if self.latest.len() > MAX_AUTHORS
            && let Some(first) =
                self.iter().min_by_key(|known| (known.role == Role::Member, known.seen)).map(|it| it.id)
        {
            self.latest.remove(&first);
        }
        self.latest.contains_key(&id)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Known> {
        self.latest.values()
    }
}

/// Returns true if a member without a data directory wrote a message. The session of such a run follows from its id.
fn is_from_only_run(message: &Message) -> bool {
    let Incarnation(run) = Incarnation::only(message.from_id);
    Author::new(message.from_id.uuid(), run).session() == message.id.session
}
