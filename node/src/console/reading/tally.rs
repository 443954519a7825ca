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

    /// Returns the notices for a terminal that has `shown` and `omitted` some messages. Its last run ended at `left_at`.
    pub(super) fn summary(
        &self,
        shown: &BTreeSet<MessageId>,
        omitted: &BTreeSet<MessageId>,
        left_at: Option<&Mark>,
        start: Timestamp,
    ) -> Vec<String> {
        // A later message that is not shown yet is on its way to the screen.
        let oldest_shown = self.entries.iter().rposition(|entry| shown.contains(&entry.id));
        let since_start = || self.entries.iter().take_while(|entry| entry.sent_at >= start).count();
        let reached = oldest_shown.map_or_else(since_start, |position| position + 1);
        // Messages need not arrive in the history's order, so an omitted one may stand between shown ones.
        let all = self.entries.iter().enumerate();
        let left_out: Vec<_> =
            all.filter(|(position, entry)| *position >= reached || omitted.contains(&entry.id)).collect();
        let entries = || left_out.iter().map(|(_, entry)| *entry);
        let total = self.count(0, entries().filter(|entry| !entry.is_reaction));
        if total.found == 0 {
            return Vec::new();
        }
        let notice = total.not_shown("earlier");
        if let Some(mark) = left_at
            && let Some((oldest, _)) = left_out.iter().rfind(|(_, entry)| entry.is_unread(mark))
        {
            let unread = self.count(mark.index, entries().filter(|entry| entry.is_unread(mark)));
            let rows = oldest + 1;
            return vec![format!("{notice}, {unread} of them unread"), format!("/history {rows} goes back that far")];
        }
        vec![format!("{notice}: /history N shows the last N")]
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
        let start = Timestamp::from_millis(1);
        assert_eq!(
            tally.summary(&[id(8), id(9)].into(), &BTreeSet::new(), Some(&read_through(4)), start),
            ["7 earlier messages are not shown, 3 of them unread", "/history 6 goes back that far"]
        );
        assert!(tally.summary(&[id(1)].into(), &BTreeSet::new(), None, start).is_empty());
        tally.unknown_through = 1;
        assert!(
            tally.summary(&BTreeSet::new(), &BTreeSet::new(), None, start)[0]
                .starts_with("at least 10 earlier messages")
        );
    }

    #[test]
    fn an_omitted_message_between_shown_ones_is_counted() {
        let shown = [id(1), id(10)].into();
        assert_eq!(
            ten_messages().summary(&shown, &[id(6)].into(), Some(&read_through(4)), Timestamp::from_millis(1)),
            ["1 earlier message is not shown, 1 of them unread", "/history 5 goes back that far"]
        );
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
