//! Joins a page of messages from the disk with the newer ones from memory (pure).
//!
//! Memory has the end of the log, from the index `memory` on. The disk is written in the background, so from there on
//! it may lack confirmed messages, or have others that the group has overruled. Its messages therefore count only
//! before `memory`.
//!
//! If `memory` is 5, the disk returns 4, 5 and 6, and memory has messages at 5 and 7, the page is 4, 5 and 7. Index 6
//! has gone to an entry that is no message.

use std::collections::BTreeSet;

use group::{HistoryQuery, Line, Page};

/// Returns the page that `query` asks for, from the messages `found` on disk and the `last` ones from memory.
pub(super) fn page(query: &HistoryQuery, memory: u64, last: Page, found: Page) -> Page {
    let is_older = |line: &Line| line.index.is_some_and(|index| index.number() < memory);
    // If the disk's page ends before it has reached `memory`, appending the messages from memory would skip those in
    // between.
    let is_cut = found.more && found.lines.last().is_some_and(is_older);
    let mut lines = found.lines;
    lines.retain(is_older);
    match query {
        HistoryQuery::From(_, most) => {
            let mut more = is_cut;
            if !is_cut {
                lines.extend(last.lines);
                more = last.more || lines.len() > *most;
            }
            lines.truncate(*most);
            Page { lines, more }
        }
        HistoryQuery::Last(most) | HistoryQuery::Search(_, most) => {
            lines.extend(last.lines);
            let more = found.more || last.more || lines.len() > *most;
            lines.drain(..lines.len().saturating_sub(*most));
            Page { lines, more }
        }
    }
}

/// Merges stranded messages into the results of a search, and keeps the last `most`. A stranded message is on this disk
/// but not in the history, as can happen after a merge. It has no index, so its time gives its position.
pub(super) fn with_stranded(mut page: Page, stranded: Page, most: usize) -> Page {
    let found: BTreeSet<_> = page.lines.iter().map(|line| line.message.id).collect();
    for line in stranded.lines.into_iter().filter(|line| !found.contains(&line.message.id)) {
        let at = page.lines.partition_point(|other| other.message.sent_at <= line.message.sent_at);
        page.lines.insert(at, line);
    }
    page.more |= stranded.more || page.lines.len() > most;
    page.lines.drain(..page.lines.len().saturating_sub(most));
    page
}

/// Joins programs' own entries: those `found` on disk up to the index `reached`, and the `last` ones from memory.
pub(super) fn entries(
    most: usize,
    memory: u64,
    last: Vec<group::Entry>,
    mut found: Vec<group::Entry>,
    reached: u64,
) -> Vec<group::Entry> {
    // The disk may lack the beginning of a new log. Then the next request returns the entries behind the gap.
    if reached + 1 >= memory {
        found.extend(last);
    }
    found.truncate(most);
    found
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use group::{Message, Timestamp};
    use history::{Index, MessageId, Session};
    use overlay::PeerId;
    use uuid::Uuid;

    use super::*;

    fn index(place: u64) -> Index {
        Index::new(place).unwrap()
    }

    fn line(place: u64) -> Line {
        let message = Message {
            id: MessageId { session: Session::new(Uuid::nil()), number: place },
            from: "alice".parse().unwrap(),
            from_id: PeerId::new(Uuid::nil()),
            text: format!("line {place}"),
            sent_at: Timestamp::default(),
            earlier: false,
        };
        Line { index: Index::new(place), message }
    }

    fn on_disk(places: &[u64], more: bool) -> Page {
        Page { lines: places.iter().copied().map(line).collect(), more }
    }

    /// Returns a page from memory. Its last message waits to be confirmed.
    fn in_memory(places: &[u64], more: bool) -> Page {
        let mut page = on_disk(places, more);
        page.lines.push(Line { index: None, ..line(99) });
        page
    }

    fn entry(place: u64) -> group::Entry {
        let Message { id, from_id: from, .. } = line(place).message;
        group::Entry { index: index(place), id, from, kind: 1, bytes: Bytes::new() }
    }

    fn places(page: &Page) -> Vec<Option<u64>> {
        page.lines.iter().map(|line| line.index.map(Index::number)).collect()
    }

    #[test]
    fn a_line_that_is_confirmed_and_not_on_disk_yet_is_in_the_page() {
        let all = [Some(3), Some(4), Some(5), Some(6), None];
        for query in [HistoryQuery::From(index(3), 10), HistoryQuery::Last(10), HistoryQuery::Search("line".into(), 10)]
        {
            let page = page(&query, 5, in_memory(&[5, 6], false), on_disk(&[3, 4, 5], false));
            assert_eq!((places(&page), page.more), (all.to_vec(), false), "{query:?}");
        }
    }

    #[test]
    fn what_the_disk_has_where_something_else_is_confirmed_is_not_in_the_page() {
        // Index 6 has no message: the one on disk lost it.
        let page = page(&HistoryQuery::Last(10), 5, in_memory(&[5, 7], false), on_disk(&[4, 5, 6], false));
        assert_eq!(places(&page), [Some(4), Some(5), Some(7), None]);
    }

    #[test]
    fn a_page_that_the_disk_could_not_fill_to_what_is_in_memory_says_that_there_is_more() {
        let page = page(&HistoryQuery::From(index(1), 10), 5, in_memory(&[5, 6], false), on_disk(&[1, 2], true));
        assert_eq!((places(&page), page.more), (vec![Some(1), Some(2)], true));
    }

    #[test]
    fn a_page_has_no_more_lines_than_were_asked_for() {
        let from = page(&HistoryQuery::From(index(3), 3), 5, in_memory(&[5, 6], false), on_disk(&[3, 4, 5], true));
        assert_eq!((places(&from), from.more), (vec![Some(3), Some(4), Some(5)], true));
        let last = page(&HistoryQuery::Last(3), 5, in_memory(&[5, 6], false), on_disk(&[3, 4, 5], true));
        assert_eq!((places(&last), last.more), (vec![Some(5), Some(6), None], true));
    }

    #[test]
    fn entries_on_disk_are_followed_by_those_in_memory_unless_some_between_them_are_missing() {
        let read = |most, found: &[u64], reached| {
            let all = entries(most, 5, vec![entry(5), entry(7)], found.iter().copied().map(entry).collect(), reached);
            all.iter().map(|entry| entry.index.number()).collect::<Vec<_>>()
        };
        assert_eq!(read(10, &[2, 4], 4), [2, 4, 5, 7]);
        assert_eq!(read(3, &[2, 4], 4), [2, 4, 5]);
        assert_eq!(read(2, &[2, 4], 4), [2, 4]);
        assert_eq!(read(10, &[2], 3), [2], "the disk does not have place 4 yet");
    }
}
