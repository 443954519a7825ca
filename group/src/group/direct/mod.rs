//! Private messages, from one user to another.
//!
//! The sender repeats each message until the receiver acknowledges it or is gone, or five seconds have passed. The
//! receiver shows it once. Between users of one peer nothing is repeated, and the rest is the same.

mod received;
mod sent;

use std::time::Instant;

use history::{Author, MessageId, Session};
use overlay::PeerId;

use self::received::Received;
use self::sent::Sent;
use super::context::Context;
use super::members::Members;
use super::outbox::Outbox;
use super::output::{Direct, Output};
use crate::envelope::Envelope;
use crate::error::MsgError;
use crate::event::{Event, Private};
use crate::message::{Message, PrivateLine};
use crate::name::Name;
use crate::roster::UserId;
use crate::text;

/// The private messages of this peer's users.
#[derive(Clone, Debug)]
pub(super) struct DirectMessages {
    sent: Sent,
    received: Received,
    /// False while nobody would ever read a message to this member itself.
    is_attended: bool,
    /// True if the application acknowledges messages to this member itself.
    defers_receipts: bool,
}

impl DirectMessages {
    /// Creates an empty set. `session` is for private messages only: the numbers of lines to everybody have no gaps.
    pub(super) fn new(session: Session) -> Self {
        Self { sent: Sent::new(session), received: Received::default(), is_attended: true, defers_receipts: false }
    }

    /// Sends a text from a user of this peer to the user of a name.
    pub(super) fn say(
        &mut self,
        from: PeerId,
        to: &str,
        text: String,
        members: &Members,
        cx: &mut Context,
    ) -> Result<MessageId, MsgError> {
        let to = members.find(to).ok_or_else(|| MsgError::UnknownMember(to.to_owned()))?;
        let id = self.sent.next_id();
        self.send(to.home, PrivateLine { id, from, to: to.user, sent_at: cx.now.wall, text }, None, members, cx);
        Ok(id)
    }

    pub(super) fn next_id(&mut self) -> MessageId {
        self.sent.next_id()
    }

    /// Sends a message that has waited, and perhaps was sent before. Its author need not be here any longer.
    pub(super) fn redeliver(&mut self, private: Private, members: &Members, cx: &mut Context) {
        let Private { id, from: name, from_id: from, to, text, sent_at } = private;
        let Some(to) = members.find(to.as_str()) else { return cx.outbox.push(Output::Delivered(id, false)) };
        let name = members.name_of(UserId { home: members.me().id, user: from }).is_none().then_some(name);
        self.send(to.home, PrivateLine { id, from, to: to.user, sent_at, text }, name, members, cx);
    }

    pub(super) fn set_attended(&mut self, is_attended: bool) {
        self.is_attended = is_attended;
    }

    pub(super) fn defer_receipts(&mut self) {
        self.defers_receipts = true;
    }

    fn send(&mut self, home: PeerId, line: PrivateLine, name: Option<Name>, members: &Members, cx: &mut Context) {
        let id = line.id;
        if !self.sent.add(home, line.clone(), name.clone(), cx.now.instant) {
            cx.outbox.push(Output::Delivered(id, false));
        } else if home == members.me().id {
            self.handle_private(home, line, name, members, cx);
        }
        self.send_due(members, cx);
    }

    /// Handles a private line for a user of this peer. The sender speaks for its own users alone, and gives the `name` of
    /// one who has left. An author that the roster lacks may be new there: its line comes again.
    pub(super) fn handle_private(
        &mut self,
        sender: PeerId,
        line: PrivateLine,
        name: Option<Name>,
        members: &Members,
        cx: &mut Context,
    ) {
        let name = name.filter(|_| Author::new(sender.uuid(), 0).speaking_for(line.from.uuid()).is_some());
        let Some(from) = members.name_of(UserId { home: sender, user: line.from }).cloned().or(name) else { return };
        if self.received.has(line.id) {
            self.acknowledge(sender, line.id, true, members, cx);
        } else if text::check(&line.text).is_ok() {
            self.hand_over(line, (sender, from), members, cx);
        }
    }

    /// Delivers a line here. `sender` is the peer that waits for the outcome, and `from` the author's name.
    fn hand_over(&mut self, line: PrivateLine, (sender, from): (PeerId, Name), members: &Members, cx: &mut Context) {
        let PrivateLine { id, from: from_id, to: user, sent_at, text } = line;
        let has_reader = self.is_attended || self.defers_receipts || user != members.me().id;
        let Some(to) = members.name_of(UserId { home: members.me().id, user }).filter(|_| has_reader).cloned() else {
            return self.handle_handed(sender, id, false, members, cx);
        };
        let private = Private { id, from, from_id, to, text, sent_at };
        if user == members.me().id && !self.defers_receipts {
            cx.outbox.emit(Event::Private(private));
            self.handle_handed(sender, id, true, members, cx);
        } else if self.received.handle_handing(id, user) {
            // Several copies may come at once if this process was stopped: the sender tries again each second.
            cx.outbox.push(Output::Direct(Direct { user, private, sender }));
        }
    }

    /// Notes the outcome of a line that was delivered here. `taken` is true if its recipient has it.
    pub(super) fn handle_handed(
        &mut self,
        sender: PeerId,
        id: MessageId,
        taken: bool,
        members: &Members,
        cx: &mut Context,
    ) {
        self.received.handle_handed(id);
        if taken {
            self.received.handle_arrival(id, cx.now.instant);
        }
        self.acknowledge(sender, id, taken, members, cx);
    }

    fn acknowledge(&mut self, sender: PeerId, id: MessageId, taken: bool, members: &Members, cx: &mut Context) {
        if sender == members.me().id {
            // Without an outcome for too long, the sender has heard that nobody knows.
            if self.sent.handle_ack(sender, id) {
                cx.outbox.push(Output::Delivered(id, taken));
            }
        } else if taken {
            cx.outbox.send(sender, Message::PrivateAck(id));
        }
    }

    pub(super) fn handle_ack(&mut self, from: PeerId, id: MessageId, outbox: &mut Outbox) {
        if self.sent.handle_ack(from, id) {
            outbox.push(Output::Delivered(id, true));
        }
    }

    /// Sends the messages to a peer again, because they may be lost.
    pub(super) fn handle_path(&mut self, peer: PeerId, members: &Members, cx: &mut Context) {
        self.sent.handle_path(peer, cx.now.instant);
        self.send_due(members, cx);
    }

    /// Gives up the messages to a user that is gone.
    pub(super) fn handle_left(&mut self, user: PeerId, outbox: &mut Outbox) {
        self.received.handle_left(user);
        report_lost(self.sent.handle_left(user), outbox);
    }

    /// Gives up the messages that nobody acknowledged in time, and sends those that are due.
    pub(super) fn handle_timeout(&mut self, members: &Members, cx: &mut Context) {
        report_lost(self.sent.handle_timeout(cx.now.instant), &mut cx.outbox);
        self.send_due(members, cx);
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.sent.poll_timeout()
    }

    /// Returns the number of messages on their way, and that of remembered ones.
    pub(super) fn len(&self) -> (usize, usize) {
        (self.sent.len(), self.received.len())
    }

    fn send_due(&mut self, members: &Members, cx: &mut Context) {
        for (to, line, name) in self.sent.take_due(cx.now.instant) {
            if to != members.me().id && members.peers().reaches(to) {
                let message = match name {
                    Some(name) => Message::Envelope(Envelope::Private(name, line)),
                    None => Message::Private(line),
                };
                cx.outbox.send(to, message);
            }
        }
    }
}

fn report_lost(messages: Vec<MessageId>, outbox: &mut Outbox) {
    messages.into_iter().for_each(|id| outbox.push(Output::Delivered(id, false)));
}
