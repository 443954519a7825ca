//! Gives a front end the private messages that a member keeps until its owner has seen them.
//!
//! Suppose that Ben writes to Ana while her browser is closed, or while she is away from her terminal. He is told that
//! the message was delivered, so it must not be lost if her member restarts before she looks. The member therefore
//! stores it, and her front end reports here when it has been shown or read.

use group::{Ended, Private};
use history::MessageId;

use super::Node;
use crate::events::Events;
use crate::notice::Notice;

/// The private messages to a member's owner.
#[derive(Clone, Copy, Debug)]
pub struct Inbox<'a> {
    node: &'a Node,
}

impl Node {
    /// Returns the private messages that wait for the owner of this member.
    #[doc(hidden)]
    pub fn inbox(&self) -> Inbox<'_> {
        Inbox { node: self }
    }
}

impl Inbox<'_> {
    /// Like [`Node::subscribe`], and also returns the unseen messages from before.
    pub async fn subscribe_with_unseen(self) -> Result<(Events, Vec<Private>), Ended> {
        self.node.call(|cx| (cx.outputs.readers.subscribe(), cx.member.chat().unseen())).await
    }

    /// Notes that a stream of events has carried a message. The member forgets it, unless it awaits a person.
    pub fn mark_seen(self, id: MessageId) {
        self.node.users.notices.send(Notice::Seen(id));
    }

    /// Returns the messages that earlier runs have kept, the oldest first.
    pub async fn unseen_of_earlier_runs(self) -> Result<Vec<Private>, Ended> {
        self.node.call(|cx| cx.member.chat().inbox().of_earlier_runs()).await
    }

    /// Returns the messages that a terminal has counted as read within the last week, the oldest first.
    pub async fn recently_read(self) -> Result<Vec<Private>, Ended> {
        self.node.call(|cx| cx.member.people().recently_read()).await
    }

    /// Returns a function with which any thread can report that the owner has read a message. Unlike a clone of the
    /// node, it does not keep the member running.
    pub fn read_marker(self) -> Box<dyn Fn(MessageId) + Send> {
        let notices = self.node.users.notices.clone();
        Box::new(move |id| notices.send(Notice::Read(id)))
    }

    /// Notes that the owner has read a message and all before it.
    pub async fn mark_read_through(self, id: MessageId) -> Result<(), Ended> {
        self.node.call(move |cx| cx.member.handle_read_through(id)).await
    }
}
