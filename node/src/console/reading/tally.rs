//! Counts the messages that are unread or left out, and words the result (pure).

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
    pub(super) index: Option<Index>,
    /// The first version. An edit does not make a message unread again.
    original: MessageId,
    original_index: Option<Index>,
    room: String,
    sent_at: Timestamp,
    is_reaction: bool,
    is_own: bool,
}

/// The end of the history.
#[derive(Default)]
pub(super) struct Tally {
    /// The latest comes first.
    pub(super) entries: Vec<Entry>,
    /// There may be further messages up to this index.
    pub(super) unknown_through: u64,
}

#[derive(Clone, Copy)]
pub(super) struct Count {
    pub(super) found: usize,
    pub(super) is_exact: bool,
}

impl Reader {
    pub(super) fn wrote(&self, message: &Message) -> bool {
        message.from_id == self.id || message.from == self.name
    }
}

impl Entry {
    pub(super) fn new(post: &Post, reader: &Reader) -> Self {
        let message = &post.line.message;
        Self {
            id: message.id,
            index: post.line.index,
            original: post.annotation.replaces.first().copied().unwrap_or(message.id),
            original_index: post.original.map_or(post.line.index, |original| original.index),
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
    pub(super) fn unread_in(&self, room: &str, mark: &Mark) -> Count {
        self.count(mark.index, self.entries.iter().filter(|entry| entry.room == room && entry.is_unread(mark)))
    }

    /// Returns the unread messages that a read one follows, the oldest first. It is empty if more than `most` are unread.
    pub(super) fn unread_before_read(&self, mark: &Mark, most: usize) -> Vec<MessageId> {
        if self.entries.iter().filter(|entry| entry.is_unread(mark)).count() > most {
            return Vec::new();
        }
        let from_latest_read = self.entries.iter().skip_while(|entry| entry.is_reaction || entry.is_unread(mark));
        let mut ids: Vec<_> = from_latest_read.filter(|entry| entry.is_unread(mark)).map(|entry| entry.id).collect();
        ids.reverse();
        ids
    }

    /// Returns the messages that a terminal will not print, if it has `shown` and `omitted` these since its `start`.
    pub(super) fn left_out(
        &self,
        shown: &BTreeSet<MessageId>,
        omitted: &BTreeSet<MessageId>,
        start: Timestamp,
    ) -> BTreeSet<MessageId> {
        // A later message that is not shown yet is on its way to the screen.
        let oldest_shown = self.entries.iter().rposition(|entry| shown.contains(&entry.id));
        let since_start = || self.entries.iter().take_while(|entry| entry.sent_at >= start).count();
        let reached = oldest_shown.map_or_else(since_start, |position| position + 1);
        let mut left_out = BTreeSet::new();
        for (position, entry) in self.entries.iter().enumerate() {
            // Messages need not arrive in the history's order, so an omitted one may stand between shown ones.
            if !entry.is_reaction && (position >= reached || omitted.contains(&entry.id)) {
                left_out.insert(entry.id);
            }
        }
        left_out
    }

    /// Returns the notice about messages that are left out. The person's last run, if there was one, ended at `left_at`.
    pub(super) fn summary(&self, left_out: &BTreeSet<MessageId>, left_at: Option<&Mark>) -> Option<String> {
        let entries = self.entries.iter().filter(|entry| left_out.contains(&entry.id));
        let Some(mark) = left_at else {
            let earlier = self.count(0, entries);
            return (earlier.found > 0)
                .then(|| format!("{}: /history N shows the last N", earlier.not_shown("earlier")));
        };
        // Somebody who comes back needs no notice about what they have read.
        let oldest = self.entries.iter().rposition(|entry| left_out.contains(&entry.id) && entry.is_unread(mark))?;
        let unread = self.count(mark.index, entries.filter(|entry| entry.is_unread(mark)));
        Some(format!("{}: /history {} goes back that far", unread.not_shown("unread"), oldest + 1))
    }

    fn count<'a>(&self, floor: u64, entries: impl Iterator<Item = &'a Entry>) -> Count {
        Count { found: entries.count(), is_exact: self.unknown_through <= floor }
    }
}

impl Count {
    pub(super) fn not_shown(self, kind: &str) -> String {
        format!("{self} {kind} {} not shown", if self.found == 1 { "message is" } else { "messages are" })
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.is_exact { "" } else { "at least " }, self.found)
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
