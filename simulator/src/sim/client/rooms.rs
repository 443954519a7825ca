//! The commands about rooms and edits.

use chat::{Annotation, RoomChange};
use group::Message;
use history::MessageId;

use super::Client;
use crate::invariants::authors::Said;
use crate::sim::mutations::Mutation;

impl Client<'_, '_> {
    pub(crate) fn change_room(&mut self, name: &str, change: RoomChange) -> Option<()> {
        self.active_run()?;
        self.driver.log(format_args!("at {}: #{name} {change:?}", self.driver.host()));
        self.driver.call_member(|member, now| member.change_room(name, change, None, now)).ok()?;
        self.driver.flush();
        Some(())
    }

    /// Writes to a room. If this member refuses that, types the label as the user of an older one would.
    pub(crate) fn say_in(&mut self, room: &str) -> Option<MessageId> {
        self.active_run()?;
        let body = self.next_body();
        let composed = self.driver.process.member().chat().rooms().compose(&body, Some(room), None);
        let text = composed.unwrap_or_else(|_| format!("[#{room}] {body}"));
        let (author, name) = self.me();
        let id = self.driver.call_member(|member, now| member.say(author, text.clone(), None, now)).ok()?;
        self.driver.note_said(id, Said { author, name, text, to: None, by_user: false, to_user: false });
        self.driver.invariants().rooms.note_said(id, room);
        self.driver.flush();
        Some(id)
    }

    /// Edits the latest version of a message that this member has, and returns the correction.
    pub(crate) fn edit(&mut self, original: MessageId) -> Option<MessageId> {
        self.active_run()?;
        let ending = self.next_body();
        let member = self.driver.process.member();
        let mut earlier = vec![original];
        earlier.extend(member.chat().versions(original));
        let message = earlier.iter().rev().find_map(|id| member.group().find(*id))?.message;
        let annotation = member.chat().annotation(message.id).unwrap_or_default();
        let text = format!("{}, {ending}", message.text);
        let correction = self.correct(original, &message, &annotation, text);
        if let Some(id) = correction {
            self.driver.invariants().rooms.note_edited(original, id);
            if self.driver.mutations.has(&Mutation::EagerRetraction) {
                self.driver.call_member(|member, now| member.chat_mut().finish_edit(id, now.instant));
            }
        }
        self.driver.flush();
        correction
    }

    /// Gives a new text to a version of `original`, and returns the correction. The caller flushes.
    pub(super) fn correct(
        &mut self,
        original: MessageId,
        message: &Message,
        annotation: &Annotation,
        text: String,
    ) -> Option<MessageId> {
        let request = self.next_request();
        let (author, name) = self.me();
        let mut earlier = vec![original];
        earlier.extend(self.driver.process.member().chat().versions(original));
        self.driver.call_member(|member, now| member.edit(request, author, message, annotation, &text, now));
        let id = self.driver.process.member().chat().versions(original).pop().filter(|id| !earlier.contains(id))?;
        self.driver.log(format_args!("at {}: {id} corrects {}", self.driver.host(), message.id));
        self.driver.note_said(id, Said { author, name, text, to: None, by_user: false, to_user: false });
        // A correction that a crash has hidden from its author may turn out to be the later one.
        earlier.into_iter().chain([id]).for_each(|id| self.driver.invariants().retractions.allow(id));
        Some(id)
    }

    fn next_body(&mut self) -> String {
        self.serials.messages += 1;
        format!("text {}", self.serials.messages)
    }
}
