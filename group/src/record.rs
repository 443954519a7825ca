//! The form in which a disk keeps what the [layers](crate::layer) know beside the log.
//!
//! The disk has one table of rows with a kind, a key and a value, and understands none of them. When Ana creates a
//! room, for example, the chat emits a row of the kind [`Record::EXTENDED_FACT`]. At her next start, each layer gets
//! all rows back and picks its own. The kinds are listed here so that no two layers choose the same, and a stored kind
//! never changes its text.

use serde::Serialize;

/// A row for the disk. It replaces the row of the same kind and key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    /// The kind of row.
    pub kind: String,
    /// Its key within that kind.
    pub key: Vec<u8>,
    /// Its content. `None` deletes the row.
    pub value: Option<Vec<u8>>,
}

impl Record {
    /// Facts about messages. They belong to the history, so a backup has these rows.
    pub const MESSAGE: &str = "message";
    /// Extended facts. They hold no token, and a backup has them too.
    pub const EXTENDED_FACT: &str = "later";
    /// The private messages of guests and members.
    pub const PRIVATE: &str = "private";
    /// How far each guest has read, and what they have muted.
    pub const MARKS: &str = "marks";
    /// The claims of once-keys that are under way. They count as missed if the member does not outlive them.
    pub const CLAIM: &str = "claim";
    /// The runs that could not start.
    pub const MISSED: &str = "missed";
    /// The withdrawals of claims that the log has yet to confirm.
    pub const WITHDRAWAL: &str = "withdrawal";
    /// The table of alerts, and the position in the log that it covers.
    pub const ALERT: &str = "alert";
    /// The parts and start times of an alert in that table.
    pub const ALERT_EXTRA: &str = "alert extra";
    /// The senders that have listed an alert in that table. Version 0.1.6 ignores it.
    pub const ALERT_SOURCES: &str = "alert sources";
    /// The calls for the person who runs the member. Version 0.1.3 ignores them, and so shows no pager their private text.
    pub const OWN_CALL: &str = "own call";
    /// Facts about guests and their URL.
    pub const ACCESS: &str = "access";
    /// The private messages that wait for their recipients.
    pub const KEPT: &str = "kept";
    /// Messages that wait only while their recipient stays. Version 0.1.6 ignores these, and so gives none to a namesake.
    pub const KEPT_FOR_VISIT: &str = "kept for visit";
    /// The people whom this member has seen.
    pub const PERSON: &str = "person";
    /// The fingerprints of private messages that were sent with keys.
    pub const SENT: &str = "sent";
    /// The private messages that this member's reader has not seen.
    pub const UNSEEN: &str = "unseen";
    /// Unseen messages that a terminal has received. Versions up to 0.1.3 ignore these, and so replay none to a program.
    pub const UNREAD: &str = "unread";
    /// The uploads whose messages are not sent yet.
    pub const UPLOAD: &str = "upload";

    /// Returns false for a row that is only a hint, and not worth a wait for the disk.
    pub fn is_durable(&self) -> bool {
        ![Self::PERSON, Self::MARKS, Self::CLAIM, Self::ALERT, Self::ALERT_EXTRA, Self::ALERT_SOURCES]
            .contains(&&*self.kind)
    }

    /// Returns true for a row that a leaving member waits for, even on a slow disk. Without it, a once-key could be used
    /// up or missed unnoticed.
    pub fn delays_exit(&self) -> bool {
        self.value.is_some() && [Self::MISSED, Self::WITHDRAWAL].contains(&&*self.kind)
    }

    /// Returns true for the kinds of rows that admit guests and hooks, or revoke them.
    pub fn may_grant_access(&self) -> bool {
        [Self::ACCESS, Self::EXTENDED_FACT].contains(&&*self.kind)
    }

    /// Returns true for the deletion or replacement of a private message, whose text should not stay behind in free space.
    pub fn erases_private_text(&self) -> bool {
        [Self::PRIVATE, Self::OWN_CALL].contains(&&*self.kind)
            || self.value.is_none()
                && [Self::KEPT, Self::KEPT_FOR_VISIT, Self::UNSEEN, Self::UNREAD].contains(&&*self.kind)
    }

    /// Returns a row with a key and a value, each of which must fit a message.
    pub fn put(kind: &str, key: &impl Serialize, value: &impl Serialize) -> Self {
        Self { value: Some(encode(value)), ..Self::delete(kind, key) }
    }

    /// Returns the deletion of a row.
    pub fn delete(kind: &str, key: &impl Serialize) -> Self {
        Self { kind: kind.into(), key: encode(key), value: None }
    }
}

/// Encodes a value of a layer, which must fit a message.
pub fn encode(value: &impl Serialize) -> Vec<u8> {
    overlay::encode(value).expect("a layer's values are far shorter than a message may be")
}
