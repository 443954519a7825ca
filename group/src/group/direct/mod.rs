//! Carries private messages from one user to another, outside the replicated log that all members read.
//!
//! Each user chats through one member, their home, which the leader's roster names. The person at a member has the id
//! of that member. Suppose that Ana, whose home is a, writes to Ben, whose home is b:
//!
//! 1. a sends the message to b, and repeats it every second, because the network may lose it (`sent.rs`).
//! 2. b hands it to Ben. Once Ben has taken it, b acknowledges it. b also remembers its id, so that Ben does not get
//!    the repeats (`received.rs`).
//! 3. a reports the outcome as [`Output::Delivered`]. It is a failure if Ben leaves first, or if no acknowledgement
//!    comes within five seconds. Ben may have the message even then, since the acknowledgement can be lost too.
//!
//! If Ana and Ben have the same home, it plays both parts, and sends nothing over the network.

mod received;
mod sent;

use std::time::Instant;

use history::{Author, MessageId, Session};
use overlay::PeerId;

use self::received::Received;
use self::sent::{Sent, Transmit};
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

/// The private messages from and to the users of this member.
#[derive(Clone, Debug)]
pub(super) struct DirectMessages {
    sent: Sent,
    received: Received,
    /// False while nobody would read a message that is addressed to this member itself.
    is_attended: bool,
    /// True if a message to this member itself is acknowledged only when the application says that it has taken it.
    defers_receipts: bool,
}

impl DirectMessages {
    /// Creates the state for one run of this member's process. A message's id consists of a session and a number.
    /// `session` must serve private messages alone, because public messages take effect in the order of their numbers,
    /// which may therefore have no gaps.
    pub(super) fn new(session: Session) -> Self {
        Self { sent: Sent::new(session), received: Received::default(), is_attended: true, defers_receipts: false }
    }

    /// Sends a text from a user of this member to the user whose name is `to`.
    pub(super) fn say(
        &mut self,
        from: PeerId,
        to: &str,
        text: String,
        members: &Members,
        cx: &mut Context,
    ) -> Result<MessageId, MsgError> {
        let Some(recipient) = members.find(to) else { return Err(MsgError::UnknownMember(to.to_owned())) };
        let id = self.sent.next_id();
        let line = PrivateLine { id, from, to: recipient.user, sent_at: cx.now.wall, text };
        self.send(recipient.home, line, None, members, cx);
        Ok(id)
    }

    /// Returns an unused id, for a message that the caller will pass to `redeliver`.
    pub(super) fn next_id(&mut self) -> MessageId {
        self.sent.next_id()
    }

    /// Sends a message that has waited for its recipient, and may have been sent before. Its author may have left.
    pub(super) fn redeliver(&mut self, private: Private, members: &Members, cx: &mut Context) {
        let Private { id, from, from_id, to, text, sent_at } = private;
        let Some(recipient) = members.find(to.as_str()) else { return cx.outbox.push(Output::Delivered(id, false)) };
        // The receiver looks up the author's name in the roster. If the author has left, the name must travel along.
        let is_author_listed = members.name_of(UserId { home: members.me().id, user: from_id }).is_some();
        let author_name = if is_author_listed { None } else { Some(from) };
        let line = PrivateLine { id, from: from_id, to: recipient.user, sent_at, text };
        self.send(recipient.home, line, author_name, members, cx);
    }

    /// Notes whether anybody reads the messages to this member itself. Otherwise they count as not delivered.
    pub(super) fn set_attended(&mut self, is_attended: bool) {
        self.is_attended = is_attended;
    }

    pub(super) fn is_attended(&self) -> bool {
        self.is_attended
    }

    /// Treats messages to this member itself like those to its other users: each waits for `handle_handed`.
    pub(super) fn defer_receipts(&mut self) {
        self.defers_receipts = true;
    }

    /// Handles an acknowledgement from a recipient's home.
    pub(super) fn handle_ack(&mut self, from: PeerId, id: MessageId, outbox: &mut Outbox) {
        // A message that is not pending has had its outcome already, and must not get a second one.
        let was_pending = self.sent.handle_ack(from, id);
        if was_pending {
            outbox.push(Output::Delivered(id, true));
        }
    }

    /// Repeats the messages to a peer at once when the route to it changes, since they may be lost on the old one.
    pub(super) fn handle_path(&mut self, peer: PeerId, members: &Members, cx: &mut Context) {
        self.sent.handle_path(peer, cx.now.instant);
        self.send_due(members, cx);
    }

    /// Gives up the messages to a user who has left.
    pub(super) fn handle_left(&mut self, user: PeerId, outbox: &mut Outbox) {
        self.received.handle_left(user);
        report_failures(self.sent.handle_left(user), outbox);
    }

    /// Gives up the messages that nobody acknowledged in time, and repeats those that are due.
    pub(super) fn handle_timeout(&mut self, members: &Members, cx: &mut Context) {
        report_failures(self.sent.handle_timeout(cx.now.instant), &mut cx.outbox);
        self.send_due(members, cx);
    }

    /// Handles a message that the member `sender` has sent to a user of this one. `author_name` comes with it if its
    /// author has left. The caller has checked that the message's id is one of the sender's own.
    pub(super) fn handle_private(
        &mut self,
        sender: PeerId,
        line: PrivateLine,
        author_name: Option<Name>,
        members: &Members,
        cx: &mut Context,
    ) {
        // An unknown author may have joined a moment ago. Without an acknowledgement, the message will come again.
        let Some(author_name) = checked_author_name(sender, line.from, author_name, members) else { return };
        if self.received.has(line.id) {
            // The recipient has this message, so the first acknowledgement is lost or still on its way.
            self.acknowledge(sender, line.id, members, cx);
        } else if text::check(&line.text).is_ok() {
            self.hand_over(sender, line, author_name, members, cx);
        }
    }

    /// Takes the outcome of handing a message to a user of this member. `taken` is true if the recipient has the
    /// message.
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
            // The id is remembered only now, because a repeat of a remembered message is acknowledged and not shown.
            self.received.handle_arrival(id, cx.now.instant);
            self.acknowledge(sender, id, members, cx);
        } else if sender == members.me().id {
            // The protocol has no refusal, so another member hears nothing, and repeats the message until its deadline.
            // But this member's own author can be told at once.
            let was_pending = self.sent.handle_ack(sender, id);
            if was_pending {
                cx.outbox.push(Output::Delivered(id, false));
            }
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.sent.poll_timeout()
    }

    /// Returns the number of unacknowledged messages.
    pub(super) fn sent_len(&self) -> usize {
        self.sent.len()
    }

    /// Returns the number of received messages whose ids are remembered.
    pub(super) fn received_len(&self) -> usize {
        self.received.len()
    }

    /// Begins the delivery of a message to a user of `home`.
    fn send(&mut self, home: PeerId, line: PrivateLine, name: Option<Name>, members: &Members, cx: &mut Context) {
        // Even a message that stays within this member becomes pending, so that it times out if nobody takes it.
        let had_room = self.sent.add(home, line.clone(), name.clone(), cx.now.instant);
        if !had_room {
            cx.outbox.push(Output::Delivered(line.id, false));
        } else if home == members.me().id {
            self.handle_private(home, line, name, members, cx);
        }
        self.send_due(members, cx);
    }

    /// Sends the pending messages that are due. One whose receiver is out of reach waits for its next turn.
    fn send_due(&mut self, members: &Members, cx: &mut Context) {
        for Transmit { home, line, author_name } in self.sent.take_due(cx.now.instant) {
            if home != members.me().id && members.peers().reaches(home) {
                let message = match author_name {
                    Some(name) => Message::Envelope(Envelope::Private(name, line)),
                    None => Message::Private(line),
                };
                cx.outbox.send(home, message);
            }
        }
    }

    /// Gives a message to its recipient, who should be a user of this member. `from` is the name of its author.
    fn hand_over(&mut self, sender: PeerId, line: PrivateLine, from: Name, members: &Members, cx: &mut Context) {
        let PrivateLine { id, from: from_id, to: user, sent_at, text } = line;
        let me = members.me().id;
        // A *receipt* is the application's call of `handle_handed`. A message to this member itself is normally a plain
        // event, for which none comes back. If nobody reads those events, an acknowledgement would tell the author that
        // a lost message has arrived.
        let needs_receipt = user != me || self.defers_receipts;
        let has_reader = needs_receipt || self.is_attended;
        let to = match members.name_of(UserId { home: me, user }) {
            Some(name) if has_reader => name.clone(),
            _ => return self.handle_handed(sender, id, false, members, cx),
        };
        let private = Private { id, from, from_id, to, text, sent_at };
        if !needs_receipt {
            cx.outbox.emit(Event::Private(private));
            return self.handle_handed(sender, id, true, members, cx);
        }
        // If this process was stopped for some seconds, several copies arrive before the first one has its receipt.
        let is_first_copy = self.received.handle_handing(id, user);
        if is_first_copy {
            cx.outbox.push(Output::Direct(Direct { user, private, sender }));
        }
    }

    /// Tells the sender, which may be this member, that the recipient has a message.
    fn acknowledge(&mut self, sender: PeerId, id: MessageId, members: &Members, cx: &mut Context) {
        if sender == members.me().id {
            self.handle_ack(sender, id, &mut cx.outbox);
        } else {
            cx.outbox.send(sender, Message::PrivateAck(id));
        }
    }
}

/// Returns the name of a message's author, provided that `sender` is their home. Otherwise one member could write
/// under the id of another member's user.
fn checked_author_name(sender: PeerId, author: PeerId, claimed: Option<Name>, members: &Members) -> Option<Name> {
    if let Some(listed) = members.name_of(UserId { home: sender, user: author }) {
        return Some(listed.clone());
    }
    // A user's id is derived from that of their home, so it can be checked after the user has left the roster.
    let claimed = claimed?;
    let is_senders_user = Author::new(sender.uuid(), 0).speaking_for(author.uuid()).is_some();
    if is_senders_user { Some(claimed) } else { None }
}

fn report_failures(given_up: Vec<MessageId>, outbox: &mut Outbox) {
    given_up.into_iter().for_each(|id| outbox.push(Output::Delivered(id, false)));
}
