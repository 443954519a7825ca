//! Counts the messages that are unread, or that a terminal has not printed, and words the result (pure).
//!
//! A [`Tally`] is a list of the latest messages, reduced to what counting needs. Its methods compare that list with a
//! [`Mark`], which says how far the person has read. Their own messages and reactions never count as unread.
//!
//! Suppose that the history has 10 messages, that Ben had read 4 when he quit, and that his next start prints only those
//! from 8 on. Then 1 to 7 are *left out*, and he is told about the unread ones among them:
//!
//! ```text
//! 3 unread messages are not shown: /history 6 goes back that far
//! ```
//!
//! If the list does not reach back to the mark, the count begins with "at least".

use std::collections::BTreeSet;
use std::fmt;

use folkmoot::{Index, Message, MessageId, Name, PeerId, Post, RoomName, Timestamp};

use super::marks::Mark;

/// The person at the terminal.
#[derive(Clone)]
pub(super) struct Reader {
    pub(super) id: PeerId,
    pub(super) name: Name,
}

/// What counting needs to know of a message.
pub(super) struct Entry {
    id: MessageId,
    /// `None` while it is unconfirmed.
    pub(super) index: Option<Index>,
    /// The first version. An edit does not make a message unread again.
    original: MessageId,
    original_index: Option<Index>,
    room: String,
    sent_at: Timestamp,
    is_reaction: bool,
    is_own: bool,
}

/// The latest messages of the history.
#[derive(Default)]
pub(super) struct Tally {
    /// The latest comes first.
    pub(super) entries: Vec<Entry>,
    /// There may be older messages up to this index, which are not in `entries`. It is 0 if none is known to be missing.
    pub(super) unknown_through: u64,
}

/// A number of messages.
#[derive(Clone, Copy)]
pub(super) struct Count {
    pub(super) found: usize,
    /// False if there may be more.
    pub(super) is_exact: bool,
}

impl Reader {
    pub(super) fn wrote(&self, message: &Message) -> bool {
        // Without a data directory, each run has another id, so the name counts too.
        message.from_id == self.id || message.from == self.name
    }
}

impl Entry {
    pub(super) fn new(post: &Post, reader: &Reader) -> Self {
        let message = &post.line.message;
        let original_index = match post.original {
            Some(original) => original.index,
            None => post.line.index,
        };
        Self {
            id: message.id,
            index: post.line.index,
            original: post.annotation.replaces.first().copied().unwrap_or(message.id),
            original_index,
            room: post.room.as_ref().map_or(RoomName::MAIN, RoomName::as_str).into(),
            sent_at: message.sent_at,
            is_reaction: post.parts().reaction.is_some(),
            is_own: reader.wrote(message),
        }
    }

    pub(super) fn is_unread(&self, mark: &Mark) -> bool {
        !self.is_own && !self.is_reaction && !mark.covers(self.original, self.original_index)
    }
}

impl Tally {
    /// Counts the unread messages in a room.
    pub(super) fn unread_in(&self, room: &str, mark: &Mark) -> Count {
        let unread = self.entries.iter().filter(|entry| entry.room == room && entry.is_unread(mark));
        Count { found: unread.count(), is_exact: self.has_all_after(mark.index) }
    }

    /// Returns the unread messages that a read or own one follows, the oldest first. If more than `limit` messages are
    /// unread in all, it returns none.
    ///
    /// A start gets only the latest messages of the history, so read ones may have taken the place of these.
    pub(super) fn unread_before_read(&self, mark: &Mark, limit: usize) -> Vec<MessageId> {
        let unread_count = self.entries.iter().filter(|entry| entry.is_unread(mark)).count();
        if unread_count > limit {
            return Vec::new();
        }
        let mut ids = Vec::new();
        let mut has_passed_read = false;
        for entry in &self.entries {
            if entry.is_unread(mark) {
                if has_passed_read {
                    ids.push(entry.id);
                }
            } else if !entry.is_reaction {
                has_passed_read = true;
            }
        }
        ids.reverse();
        ids
    }

    /// Returns the messages that a terminal will not print. Since its `start`, it has printed those in `shown`, and has
    /// received but skipped those in `omitted`.
    pub(super) fn left_out(
        &self,
        shown: &BTreeSet<MessageId>,
        omitted: &BTreeSet<MessageId>,
        start: Timestamp,
    ) -> BTreeSet<MessageId> {
        // The terminal gets every message from the oldest shown one on, so a later one that is not shown yet is on its
        // way. If it has shown none, it gets those that were written since its start.
        let received = match self.entries.iter().rposition(|entry| shown.contains(&entry.id)) {
            Some(oldest_shown) => oldest_shown + 1,
            None => self.entries.iter().take_while(|entry| entry.sent_at >= start).count(),
        };
        let mut left_out = BTreeSet::new();
        for (position, entry) in self.entries.iter().enumerate() {
            // Messages need not arrive in the history's order, so an omitted one may stand between shown ones.
            let is_left_out = position >= received || omitted.contains(&entry.id);
            if is_left_out && !entry.is_reaction {
                left_out.insert(entry.id);
            }
        }
        left_out
    }

    /// Returns the notice about messages that are left out. The person's last run, if there was one, ended at `left_at`.
    pub(super) fn summary(&self, left_out: &BTreeSet<MessageId>, left_at: Option<&Mark>) -> Option<String> {
        match left_at {
            // Somebody who comes back needs no notice about what they have read.
            Some(mark) => self.summary_of_unread(left_out, mark),
            None => self.summary_for_newcomer(left_out),
        }
    }

    fn summary_of_unread(&self, left_out: &BTreeSet<MessageId>, mark: &Mark) -> Option<String> {
        let mut found = 0;
        // The number of latest messages that `/history` must show to include the oldest of them.
        let mut depth = 0;
        for (position, entry) in self.entries.iter().enumerate() {
            if left_out.contains(&entry.id) && entry.is_unread(mark) {
                found += 1;
                depth = position + 1;
            }
        }
        if found == 0 {
            return None;
        }
        let count = Count { found, is_exact: self.has_all_after(mark.index) };
        Some(format!("{}: /history {depth} goes back that far", count.not_shown("unread")))
    }

    fn summary_for_newcomer(&self, left_out: &BTreeSet<MessageId>) -> Option<String> {
        let found = self.entries.iter().filter(|entry| left_out.contains(&entry.id)).count();
        if found == 0 {
            return None;
        }
        let count = Count { found, is_exact: self.has_all_after(0) };
        Some(format!("{}: /history N shows the last N", count.not_shown("earlier")))
    }

    /// Returns true if no message after an index is missing from the list.
    fn has_all_after(&self, index: u64) -> bool {
        self.unknown_through <= index
    }
}

impl Count {
    /// Returns a sentence such as `3 unread messages are not shown`.
    pub(super) fn not_shown(self, adjective: &str) -> String {
        let messages_are = if self.found == 1 { "message is" } else { "messages are" };
        format!("{self} {adjective} {messages_are} not shown")
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_exact { write!(f, "{}", self.found) } else { write!(f, "at least {}", self.found) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_messages_reactions_and_edits_of_read_messages_are_not_unread() {
        let mut tally = ten_messages();
        tally.entries[0].is_own = true;
        tally.entries[1].is_reaction = true;
        tally.entries[2].original = id(1);
        tally.entries[3].room = "db".into();
        assert_eq!(tally.unread_in("main", &read_through(4)).to_string(), "2");
    }

    #[test]
    fn only_messages_above_the_first_shown_one_are_left_out() {
        let mut tally = ten_messages();
        let notice = summary(&tally, &[8, 9], &[], Some(4));
        assert_eq!(notice.unwrap(), "3 unread messages are not shown: /history 6 goes back that far");
        assert_eq!(summary(&tally, &[5], &[], Some(4)), None);
        assert_eq!(summary(&tally, &[1], &[], None), None);
        tally.unknown_through = 1;
        assert!(summary(&tally, &[], &[], None).unwrap().starts_with("at least 10 earlier messages"));
    }

    #[test]
    fn an_omitted_message_between_shown_ones_is_counted() {
        let notice = summary(&ten_messages(), &[1, 10], &[6], Some(4));
        assert_eq!(notice.unwrap(), "1 unread message is not shown: /history 5 goes back that far");
    }

    #[test]
    fn only_unread_messages_that_a_read_one_follows_can_have_been_displaced() {
        let mut tally = ten_messages();
        assert_eq!(tally.unread_before_read(&read_through(4), 100), []);
        tally.entries[3].is_own = true;
        assert_eq!(tally.unread_before_read(&read_through(4), 100), [id(5), id(6)]);
        assert_eq!(tally.unread_before_read(&read_through(4), 4), []);
    }

    fn summary(tally: &Tally, shown: &[u64], omitted: &[u64], read: Option<u64>) -> Option<String> {
        let ids = |numbers: &[u64]| numbers.iter().map(|number| id(*number)).collect();
        let left_out = tally.left_out(&ids(shown), &ids(omitted), Timestamp::from_millis(1));
        tally.summary(&left_out, read.map(read_through).as_ref())
    }

    fn id(number: u64) -> MessageId {
        format!("{}:{number}", uuid::Uuid::nil()).parse().unwrap()
    }

    fn read_through(number: u64) -> Mark {
        let mut mark = Mark::default();
        mark.add(id(number));
        mark
    }

    fn ten_messages() -> Tally {
        let entry = |number: u64| Entry {
            id: id(number),
            index: Index::new(3 * number),
            original: id(number),
            original_index: Index::new(3 * number),
            room: "main".into(),
            sent_at: Timestamp::default(),
            is_reaction: false,
            is_own: false,
        };
        Tally { entries: (1..=10).rev().map(entry).collect(), unknown_through: 0 }
    }
}
