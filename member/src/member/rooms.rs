//! The commands about rooms and edits.
//!
//! The chat holds the rules for both, and `Member` supplies the other parts that they need. When Ana edits a message,
//! for example, the correction is sent through the group, and the old text is retracted only once the new one is
//! stored.

use chat::output::ChatAnswer;
use chat::{Annotation, Person, Receipt, Room, RoomChange, RoomError};
use group::{Message, Name, Now};
use overlay::PeerId;

use super::Member;
use crate::output::{Answer, Output};

impl Member {
    /// Creates or changes a room, for this member or for a moderator whose role the caller has checked.
    ///
    /// # Errors
    ///
    /// See [`RoomError`].
    pub fn change_room(
        &mut self,
        name: &str,
        change: RoomChange,
        moderator: Option<Name>,
        now: Now,
    ) -> Result<(Room, Receipt), RoomError> {
        let by = moderator.unwrap_or_else(|| self.group.name().clone());
        self.chat_mut().change_room(name, change, by, now)
    }

    /// Gives a new `body` to a message, which is the latest [version](chat::Chat::versions) that the driver has found.
    /// [`ChatAnswer::Edited`] follows within 5 s.
    pub fn edit(
        &mut self,
        request: u64,
        author: PeerId,
        message: &Message,
        annotation: &Annotation,
        body: &str,
        now: Now,
    ) {
        let Self { chat, group, edits, durability, outbox, .. } = self;
        let send = |text, annotation: &Annotation| group.say(author, annotation.draft(text), now);
        // The chat's actions go out before the group's, so the fact about a correction precedes it.
        match chat.get_mut().begin_edit(Person::of(author), message, annotation, body, send, now.instant) {
            Ok(correction) => edits.watch(Some(request), correction, durability, now.instant),
            Err(error) => outbox.push_back(Output::Answer(request, Answer::Chat(ChatAnswer::Edited(Err(error))))),
        }
    }
}
