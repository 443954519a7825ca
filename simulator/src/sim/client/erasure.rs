//! The commands that write [secrets](crate::invariants::erasure), and take them back.

use chat::{Annotation, RoomChange};
use group::{Message, Timestamp};
use history::MessageId;

use super::Client;
use crate::invariants::authors::Said;
use crate::invariants::erasure::Place;

impl Client<'_, '_> {
    /// Sends a message with the next secret.
    pub(crate) fn say_secret(&mut self, annotation: &Annotation) -> Option<MessageId> {
        let text = self.driver.invariants().erasure.next_text();
        let id = self.send_text(text, annotation)?;
        self.driver.invariants().erasure.note_written(Place::Message(id));
        self.driver.invariants().erasure.note_annotation(id, annotation.clone());
        self.driver.flush();
        Some(id)
    }

    /// Sends a message with a key again, as a page does that has lost the member through which it sent it.
    pub(crate) fn repeat_secret(&mut self, first: MessageId) -> Option<MessageId> {
        let text = self.driver.invariants().authors.said(first)?.text.clone();
        let annotation = self.driver.invariants().erasure.annotation(first);
        let repeat = self.send_text(text, &annotation)?;
        self.driver.invariants().archive.note_repeats(&[first, repeat]);
        [first, repeat].into_iter().for_each(|id| self.driver.invariants().retractions.allow(id));
        self.driver.flush();
        Some(repeat)
    }

    pub(crate) fn retract_secret(&mut self, id: MessageId) -> Option<()> {
        let run = self.active_run()?;
        let annotation = self.driver.invariants().erasure.annotation(id);
        self.driver.log(format_args!("at {}: {id} is retracted", self.driver.host()));
        self.driver.invariants().retractions.note_made(run, id);
        self.driver.invariants().archive.note_retracted(id);
        self.driver.call_member(|member, now| member.chat_mut().retract(id, &annotation, now.instant)).ok()?;
        self.driver.flush();
        Some(())
    }

    /// Replaces the latest version of a message by the next secret, and returns the correction.
    pub(crate) fn edit_secret(&mut self, original: MessageId) -> Option<MessageId> {
        self.active_run()?;
        let id = self.driver.process.member().chat().versions(original).pop().unwrap_or(original);
        let annotation = self.driver.invariants().erasure.annotation(id);
        // The program would find an old message on its disk.
        let Said { author, name, text, .. } = self.driver.invariants().authors.said(id)?.clone();
        let message = Message { id, from: name, from_id: author, text, sent_at: Timestamp::default(), earlier: false };
        let text = self.driver.invariants().erasure.next_text();
        let correction = self.correct(original, &message, &annotation, text);
        if let Some(id) = correction {
            self.driver.invariants().erasure.note_written(Place::Message(id));
        }
        self.driver.flush();
        // The member shows the correction with its key only among its outputs.
        let annotation = self.driver.process.member().chat().annotation(correction?).unwrap_or_default();
        self.driver.invariants().erasure.note_annotation(correction?, annotation);
        correction
    }

    /// Makes the next secret the topic of the chat.
    pub(crate) fn set_secret_topic(&mut self) -> Option<()> {
        self.active_run()?;
        let (_, by) = self.me();
        let text = self.driver.invariants().erasure.next_text();
        self.driver.log(format_args!("at {}: the topic is {text}", self.driver.host()));
        let (topic, _) = self.driver.call_member(|member, now| member.chat_mut().set_topic(&text, by, now)).ok()?;
        self.driver.invariants().erasure.note_written(Place::Topic(topic));
        self.driver.flush();
        Some(())
    }

    /// Makes it the topic of a room, which is created if this member does not know it.
    pub(crate) fn set_secret_room_topic(&mut self, name: &str) -> Option<()> {
        self.active_run()?;
        let text = self.driver.invariants().erasure.next_text();
        self.driver.log(format_args!("at {}: the topic of #{name} is {text}", self.driver.host()));
        let is_known = self.driver.process.member().chat().rooms().find(name).is_ok();
        let change = if is_known { RoomChange::SetTopic(text) } else { RoomChange::Create(text) };
        let (room, _) = self.driver.call_member(|member, now| member.change_room(name, change, None, now)).ok()?;
        self.driver.invariants().erasure.note_written(Place::Room(room));
        self.driver.flush();
        Some(())
    }

    /// Hands a message to the member. Returns `None` if that refuses it, or takes it for a repeat.
    fn send_text(&mut self, text: String, annotation: &Annotation) -> Option<MessageId> {
        self.active_run()?;
        let (author, name) = self.me();
        let given = annotation.key.is_some().then_some(annotation);
        let id = self.driver.call_member(|member, now| member.say(author, text.clone(), given, now)).ok()?;
        if self.driver.invariants().authors.said(id).is_some() {
            return None;
        }
        self.driver.log(format_args!("at {}: {id} is {text}", self.driver.host()));
        self.driver.invariants().retractions.note_sent(id, annotation);
        self.driver.note_said(id, Said { author, name, text, to: None, by_user: false, to_user: false });
        Some(id)
    }
}
