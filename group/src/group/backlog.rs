//! The messages and entries that a member has, but that the group has not confirmed yet.
//!
//! A chat message is shown at once, and confirmed when a quorum has stored it in the replicated log. That takes a
//! moment in a healthy group. Two laptops that chat while the other three are away collect a backlog, which this view
//! lists and measures.

use history::MessageId;

use super::Group;
use crate::timestamp::Timestamp;

/// The unconfirmed messages and entries of one member.
#[derive(Clone, Copy, Debug)]
pub struct Backlog<'a> {
    group: &'a Group,
}

impl Group {
    /// Returns what waits for confirmation at this member.
    pub fn backlog(&self) -> Backlog<'_> {
        Backlog { group: self }
    }
}

impl Backlog<'_> {
    /// Returns true if an entry no longer waits. Either it is confirmed, or it was withheld when two histories met and
    /// one replaced the other, so that an old write cannot land on top of newer ones.
    pub fn has_settled(self, id: MessageId) -> bool {
        // A session is one author during one run of a member's process. Its entries take effect in the order of their
        // numbers.
        id.number < self.group.history().log().applied().next(id.session)
    }

    /// Returns how much of the room for messages without a quorum is used, in percent of the nearest limit.
    pub fn usage(self) -> u8 {
        self.group.history().pool().usage()
    }

    /// Returns the unconfirmed messages that a search finds: those that have had to wait for a quorum, or are overdue.
    pub fn delayed_lines(self, now: Timestamp) -> Vec<crate::reply::Line> {
        self.group.engine.cx.timeline.delayed_lines(now)
    }

    /// Returns all unconfirmed messages, in the order in which the history lists them.
    pub fn waiting_lines(self) -> Vec<crate::reply::Line> {
        self.group.lookup().unconfirmed()
    }
}
