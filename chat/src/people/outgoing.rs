//! What a member remembers about the private messages that it is sending, for the sake of guests.
//!
//! The group delivers a private message, and then reports only its id and whether it arrived. That is too little if a
//! guest is involved. Suppose that Ben writes to the account Ana just as her phone loses its connection. When the
//! attempt fails, the member needs the message again, to mark it on Ben's devices and to deposit it for Ana. So it
//! keeps a copy here while the attempt is under way.
//!
//! Messages that may wait for their recipient are in the chat's mailbox instead.
//! `docs/decisions/040-parts-and-handles.md` follows a private message through all its stores.

use std::collections::{BTreeMap, BTreeSet};

use group::{Private, Timestamp};
use history::MessageId;
use overlay::PeerId;

/// The most refusals that a sender remembers: as many as it can have messages under way. The lowest id goes first.
const MAX_REFUSALS: usize = 4096;

#[derive(Clone, Debug, Default)]
pub(crate) struct Outgoing {
    /// The messages from or to guests whose only attempt at delivery is under way, by the id of that attempt.
    under_way: BTreeMap<MessageId, Attempt>,
    /// The attempts that found the recipient's record full, so that their authors can be told why they failed.
    refused: BTreeSet<MessageId>,
    /// The id and the time of the latest private message from the member itself, which has no record.
    last_own: Option<(MessageId, Timestamp)>,
}

/// A private message that is on its way to a recipient who seemed to be present.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    pub(super) private: Private,
    pub(super) to_id: PeerId,
}

impl Outgoing {
    /// Notes that an attempt has begun. `copy` is `None` if no guest is involved, so that nobody needs the message
    /// again.
    pub(super) fn begin(&mut self, id: MessageId, copy: Option<Attempt>) {
        // An earlier attempt may have met a full record, but this one has its own outcome.
        self.refused.remove(&id);
        if let Some(copy) = copy {
            self.under_way.insert(id, copy);
        }
    }

    /// Notes that the recipient's record has no room. The failure of the attempt follows.
    pub(super) fn handle_refusal(&mut self, id: MessageId) {
        self.refused.insert(id);
        if self.refused.len() > MAX_REFUSALS {
            self.refused.pop_first();
        }
    }

    /// Notes that an attempt has its outcome, and returns the copy of its message, if there is one.
    pub(super) fn end(&mut self, id: MessageId) -> Option<Attempt> {
        self.under_way.remove(&id)
    }

    /// Notes a message that the member's owner has written.
    pub(super) fn note_own(&mut self, private: &Private) {
        self.last_own = Some((private.id, private.sent_at));
    }

    pub(crate) fn was_refused(&self, id: MessageId) -> bool {
        self.refused.contains(&id)
    }

    pub(crate) fn last_own(&self) -> Option<(MessageId, Timestamp)> {
        self.last_own
    }
}
