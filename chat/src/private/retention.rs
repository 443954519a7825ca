//! How long private messages last, and how many fit.
//!
//! A message waits in its sender's mailbox until it is delivered. A member keeps its own in an inbox until they are
//! seen, and several members share each person's record. All three take their rules from here.

use std::time::Duration;

use group::Timestamp;

use crate::limits::ratio;

/// How long a message to an account or a member lasts if it is not read. That covers a long holiday.
pub const UNREAD_LIFETIME: Duration = Duration::from_secs(90 * 24 * 3600);

/// How long an account or a terminal keeps a message after reading it, and how long any message to somebody else lasts.
pub const LIFETIME: Duration = Duration::from_secs(7 * 24 * 3600);

/// The member's own messages that wait. No user can take this room.
pub(crate) const MAX_OWN: Quota = Quota { messages: 2000, bytes: 16 << 20 };

/// Those of them that were written to one recipient within a [`LIFETIME`].
pub(crate) const MAX_OWN_TO_ONE: Quota = Quota { messages: 100, bytes: 8 << 20 };

/// The waiting messages of all its users together.
pub(crate) const MAX_WAITING: Quota = Quota { messages: 1000, bytes: 8 << 20 };

/// Those of one user, who thus leaves room for the others.
pub(crate) const MAX_PER_USER: Quota = Quota { messages: 300, bytes: 2 << 20 };

/// Those of them that were written to one recipient within a [`LIFETIME`].
pub(crate) const MAX_PER_USER_TO_ONE: Quota = Quota { messages: 100, bytes: 1 << 20 };

/// An author's first messages to each recipient may use a reserve, which doubles the totals above.
pub(crate) const RESERVED_MESSAGES: usize = 10;

/// The messages in an inbox that are from members, and again those from users.
pub(crate) const MAX_UNSEEN: Quota = Quota { messages: 1000, bytes: 2 << 20 };

/// Those from one user.
pub(crate) const MAX_UNSEEN_PER_USER: Quota = Quota { messages: 100, bytes: 256 << 10 };

/// The messages in one record.
pub const MAX_RECORD: Quota = Quota { messages: 1000, bytes: 4 << 20 };

/// The part of that which one sender's unread messages may take, so that a flood keeps nobody else out.
pub const SENDER_SHARE: f64 = 0.5;

/// The bytes of all records at one member.
pub const MAX_TOTAL_BYTES: usize = 64 << 20;

/// A limit on a number of messages, and on their bytes.
#[derive(Clone, Copy, Debug)]
pub struct Quota {
    messages: usize,
    bytes: usize,
}

impl Quota {
    /// Returns the part of it that messages of these sizes use. More than 1 means that they do not fit.
    pub fn used_by(self, sizes: impl Iterator<Item = usize>) -> f64 {
        let (count, bytes) = sizes.fold((0, 0), |(count, bytes), size| (count + 1, bytes + size));
        ratio(count, self.messages).max(ratio(bytes, self.bytes))
    }
}

/// Returns the time that has passed, which is zero if a clock was ahead.
pub fn age(since: Timestamp, now: Timestamp) -> Duration {
    Duration::from_millis(now.as_millis().saturating_sub(since.as_millis()))
}
