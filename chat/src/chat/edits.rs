//! The two steps of an edit. The caller waits between them until the correction is safe.
//!
//! When Ana corrects a typo, `begin_edit` sends the new text as an ordinary message, and publishes the fact that links
//! it to the old one. `finish_edit` then retracts the old one. In this order, an interrupted edit may leave both texts,
//! but never neither.

use std::time::Instant;

use group::{Message, SayError, text};
use history::MessageId;

use super::Chat;
use crate::annotation::Annotation;
use crate::fact::{ExtendedFact, Fact, Receipt};
use crate::id::Person;
use crate::messages::edits::EditError;
use crate::syntax::Reaction;

impl Chat {
    /// Sends a correction of a message through `send`, and returns its id. If the message has that `body` already, it
    /// counts as the correction, so repeating an edit completes it.
    ///
    /// # Errors
    ///
    /// See [`EditError`].
    pub fn begin_edit(
        &mut self,
        author: Person,
        message: &Message,
        annotation: &Annotation,
        body: &str,
        send: impl FnOnce(String, &Annotation) -> Result<MessageId, SayError>,
        now: Instant,
    ) -> Result<MessageId, EditError> {
        if self.guests().current(Person::of(message.from_id)) != author {
            return Err(EditError::NotAuthor(message.from.clone()));
        }
        let text = self.corrected_text(message, annotation, body)?;
        if text == message.text {
            return Ok(message.id);
        }
        let version = self.facts.edits().next((message.id, annotation.key), author, &text)?;
        self.charge(author, now)?;
        let id =
            send(text, &Annotation { reply_to: annotation.reply_to, key: Some(version.key), ..Annotation::default() })?;
        self.publish_extended(&ExtendedFact::Edited(version, id), now);
        Ok(id)
    }

    /// Retracts the versions that a correction replaces. Returns the receipt for the latest, if there is any.
    pub fn finish_edit(&mut self, correction: MessageId, now: Instant) -> Option<Receipt> {
        self.facts.edits_mut().finish(correction);
        let mut receipt = None;
        for (id, key) in self.facts.edits().before(correction) {
            self.needs_level_4 = true;
            receipt = Some(self.publish(Fact::Retracted(id, key), now));
        }
        receipt
    }

    /// Returns the ids of all versions of a message, the original first, or none if it was never edited.
    pub fn versions(&self, id: MessageId) -> Vec<MessageId> {
        self.facts.edits().all(id).into_iter().map(|(id, _)| id).collect()
    }

    /// Returns the ids of the versions that a message replaces, the original first.
    pub fn replaced_by(&self, id: MessageId) -> Vec<MessageId> {
        self.facts.edits().before(id).into_iter().map(|(id, _)| id).collect()
    }

    fn corrected_text(&self, message: &Message, annotation: &Annotation, body: &str) -> Result<String, EditError> {
        if self.is_retracted(message.id, annotation) {
            return Err(EditError::Unknown(message.id));
        }
        if annotation.file.is_some() {
            return Err(EditError::File);
        }
        let text = self.rooms().compose(body, None, Some(&message.text))?;
        text::check(body).and_then(|()| text::check(&text)).map_err(SayError::from)?;
        if [&message.text, &text].into_iter().any(|text| Reaction::of(text, annotation).is_some()) {
            return Err(EditError::Reaction);
        }
        if self.rooms().room_of(&text) != self.rooms().room_of(&message.text) {
            return Err(EditError::OtherRoom);
        }
        Ok(text)
    }
}
