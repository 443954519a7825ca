//! The messages by which a sender's member leaves a private message with other members, and asks what has become of it.
//!
//! Suppose that Ben writes to Ana while she is away, and then closes his laptop. His member has deposited the message
//! in her record of private messages at other members, so she still gets it. When he is back, his member asks them
//! whether she has:
//!
//! ```text
//! Ben's member                        a holder of Ana's record
//!     Deposit(message)      -------->
//!                           <--------   Answer(Held), once it is on the disk
//!     Query(Ana, id)        -------->
//!                           <--------   Answer(Delivered), if a device of hers has had it meanwhile
//! ```
//!
//! The layout of these messages is part of the protocol. The logic that sends them is in `people/deposits.rs`.

use group::layer;
use group::tags::TAG_DEPOSITS;
use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::id::Person;
use crate::people::context::Context;
use crate::personal::Entry;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::people) enum Message {
    /// Put this into its recipient's record, and answer once it is on the disk. Repeating it does no harm.
    Deposit(Box<Entry>),
    /// Say which of these messages, each with its recipient, you hold. A member that holds none stays silent.
    Query(Vec<(Person, MessageId)>),
    /// The answer to a `Deposit` or a `Query`.
    Answer(Vec<(MessageId, Custody)>),
    /// The recipient's record has no room for this message. The member that serves them sends it in place of a receipt.
    Full(MessageId),
    /// This recipient has had the message from its sender, but runs version 0.1.6 and cannot note that in its record.
    Withdraw(Person, MessageId),
}

/// What has become of a deposit. A sender never learns whether it was read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(in crate::people) enum Custody {
    /// The record is full, its owner is unknown, or the disk has failed.
    Refused,
    /// It is in the record, and waits for a device of its recipient.
    Held,
    /// A device of its recipient has had it.
    Delivered,
}

impl Message {
    pub(in crate::people) fn send(&self, to: Vec<PeerId>, cx: &mut Context<'_>) {
        layer::send(to, TAG_DEPOSITS, self, cx.outbox);
    }
}

#[cfg(test)]
mod tests {
    use history::Session;
    use overlay::encode;

    use super::*;

    #[test]
    fn messages_keep_their_layout() {
        let id = MessageId { session: Session::new(uuid::Uuid::from_u128(1)), number: 2 };
        let states = [Custody::Refused, Custody::Held, Custody::Delivered].map(|custody| (id, custody));
        let messages = [Message::Query(vec![(Person([3; 6]), id)]), Message::Answer(states.into())];
        let layout = ((1_u32, vec![([3_u8; 6], id)]), (2_u32, vec![(id, 0_u32), (id, 1), (id, 2)]));
        assert_eq!(encode(&messages).unwrap(), encode(&layout).unwrap());
        assert_eq!(encode(&Message::Full(id)).unwrap(), encode(&(3_u32, id)).unwrap());
        assert_eq!(encode(&Message::Withdraw(Person([3; 6]), id)).unwrap(), encode(&(4_u32, [3_u8; 6], id)).unwrap());
    }
}
