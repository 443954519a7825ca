//! Routes each private message that arrives to the store that it belongs in.
//!
//! A message to a guest goes into that guest's record, which all their devices share. One to the member itself goes
//! through its inbox, and one to a client of the gateway straight to the driver.

use chat::people::own_mail::{self, OwnMail};
use chat::people::{PeopleView, Sending};
use group::{Event, Now};
use history::MessageId;

use super::Member;

impl Member {
    /// Returns the commands that send private messages.
    pub fn private_messages(&mut self, now: Now) -> Sending<'_> {
        let (people, cx) = self.people_with_context(now);
        people.sending(cx)
    }

    /// Returns what this member knows about people's private messages, and how it pages them.
    pub fn people(&self) -> PeopleView<'_> {
        self.people.view(self.chat.get(), &self.group)
    }

    /// Notes that this member's owner has read a private message.
    pub fn handle_read(&mut self, id: MessageId) {
        self.chat.handle_read(id, &mut self.group);
    }

    /// Notes that the owner has read a private message and all before it.
    pub fn handle_read_through(&mut self, last: MessageId) {
        // The inbox may have had no room for the last.
        for id in self.chat().inbox().through(last).into_iter().chain([last]) {
            self.handle_read(id);
        }
    }

    /// Routes an output of the group. A guest's private message goes to their record. The chat takes the member's own,
    /// and passes those of other users on to the driver.
    pub(super) fn route_output(&mut self, output: group::Output, now: Now) {
        match output {
            group::Output::Direct(direct) if self.people.devices.serves(direct.user, self.chat()) => {
                self.chat_mut().handle_private(&direct.private, direct.user);
                return self.with_people(now, |people, cx| people.receive(direct, cx));
            }
            group::Output::Direct(direct) if direct.user == self.group.me().id && self.own_mail.is_some() => {
                return OwnMail::handle_direct(direct, &mut self.own_mail_context(now));
            }
            group::Output::News(ref news) if self.own_mail.is_some() => {
                if let Some(Event::Private(private)) = news.event() {
                    return OwnMail::handle_event(private.clone(), &mut self.own_mail_context(now));
                }
            }
            group::Output::Delivered(id, is_delivered) => {
                self.with_people(now, |people, cx| people.handle_delivered(id, is_delivered, cx));
            }
            _ => {}
        }
        self.chat.handle_output(output, &mut self.group, &mut self.outbox, now);
    }

    fn own_mail_context(&mut self, now: Now) -> own_mail::Context<'_> {
        let Self { people, chat, group, outbox, .. } = self;
        own_mail::Context { devices: &mut people.devices, chat, group, outbox, now }
    }
}
