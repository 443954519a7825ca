//! The private messages that a member with a page keeps until its owner has seen them.

use group::{Ended, Private};
use history::MessageId;

use super::Node;
use crate::events::Events;
use crate::notice::Notice;

impl Node {
    /// Like [`subscribe`](Self::subscribe), and also returns the unseen messages from before.
    #[doc(hidden)]
    pub async fn subscribe_with_unseen(&self) -> Result<(Events, Vec<Private>), Ended> {
        self.call(|cx| (cx.outputs.readers.subscribe(), cx.member.chat().unseen())).await
    }

    /// Lets the member forget a message, if it has kept it.
    #[doc(hidden)]
    pub fn mark_seen(&self, id: MessageId) {
        self.users.notices.send(Notice::Seen(id));
    }
}
