//! Gives this member's reader each private message once, whether it comes from its sender or from a keeper.
//!
//! A member with a data directory has a record of its private messages, of which some of the group's servers keep
//! copies. Suppose that Ana writes to Bob while his laptop is closed, and then leaves for good. When he is back, a
//! keeper sends him the record, and this part finds her message in it. It passes the message to the reader just as if
//! Ana had sent it a moment ago.
//!
//! In the other direction, it notes in the record what arrives straight from a sender, and what the reader has seen.

use group::{Direct, Event, Group, Now, Private};

use super::devices::{Devices, Stage};
use crate::holdback;
use crate::layer::ChatLayer;
use crate::output::{Barrier, ChatDiskAction, Outbox, Output};

/// What a member lends to this part for one call.
pub struct Context<'a> {
    /// The copies of people's records, among them this member's own.
    pub devices: &'a mut Devices,
    /// The chat, whose inbox takes the messages.
    pub chat: &'a mut ChatLayer,
    /// The group, through which senders get their receipts.
    pub group: &'a mut Group,
    /// The outputs that wait for the driver.
    pub outbox: &'a mut Outbox,
    /// The time of the call.
    pub now: Now,
}

/// The progress of a member that has a data directory through its own record.
#[derive(Clone, Debug, Default)]
pub struct OwnMail {
    /// The version of the record through which the reader has been given everything. Each run begins at 0, and so also
    /// finds the unread messages that an older copy of the data directory lacks.
    handed_through: u64,
    /// True from the moment that the inbox had no room until the reader sees a message.
    is_inbox_full: bool,
}

impl OwnMail {
    /// Takes a message that comes straight from its sender, and has to go through the inbox.
    pub fn handle_direct(direct: Direct, cx: &mut Context<'_>) {
        let me = cx.group.me().id;
        if cx.devices.has_had(me, &direct.private) {
            let receipt = Barrier::Receipt { sender: direct.sender, id: direct.private.id };
            cx.outbox.push_back(Output::Disk(ChatDiskAction::Flush(receipt)));
            return;
        }
        let private = direct.private.clone();
        cx.chat.handle_output(group::Output::Direct(direct), cx.group, cx.outbox, cx.now);
        if cx.chat.get().inbox().has_copy_of(&private) {
            cx.devices.note_own(me, private, Stage::Unseen, cx.now.wall);
        }
    }

    /// Takes a message for a reader that sees each event at once.
    pub fn handle_event(private: Private, cx: &mut Context<'_>) {
        if !cx.devices.has_had(cx.group.me().id, &private) {
            Self::show(private, cx);
        }
    }

    /// Notes one message that the reader has seen, or else passes one on to them. Returns true if there was any.
    pub fn poll(&mut self, cx: &mut Context<'_>) -> bool {
        let me = cx.group.me().id;
        // This comes first, or a message that has just left the inbox would pass for one that was never in it.
        if let Some(seen) = cx.chat.get_mut().poll_seen() {
            let stage = if seen.was_for_person { Stage::ReadAtTerminal } else { Stage::Consumed };
            cx.devices.note_own(me, seen.private, stage, cx.now.wall);
            self.is_inbox_full = false;
            return true;
        }
        let has_reader = cx.chat.has_inbox() || cx.group.is_attended();
        if self.is_inbox_full || !has_reader {
            return false;
        }
        let Some((private, version)) = cx.devices.next_unread(me, &mut self.handed_through) else { return false };
        // Without the facts, the message of a guest who has been removed since could be shown.
        if !cx.group.is_member() || !holdback::has_facts(cx.chat.get(), cx.group) {
            return false;
        }

        let is_in_inbox = cx.chat.get().inbox().has_copy_of(&private);
        if !is_in_inbox && !cx.chat.has_inbox() {
            Self::show(private, cx);
        } else if is_in_inbox || cx.chat.receive_from_keeper(private.clone(), cx.group, cx.outbox, cx.now) {
            cx.devices.note_own(me, private, Stage::Unseen, cx.now.wall);
        } else {
            self.is_inbox_full = true;
            return false;
        }
        self.handed_through = version;
        true
    }

    fn show(private: Private, cx: &mut Context<'_>) {
        cx.devices.note_own(cx.group.me().id, private.clone(), Stage::Consumed, cx.now.wall);
        let news = Event::Private(private).into();
        cx.chat.handle_output(group::Output::News(news), cx.group, cx.outbox, cx.now);
    }
}
