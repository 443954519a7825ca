//! Tests of reads: ranges, last messages, and the tables as people see them.

use group::body::{Body, Line};
use history::Author;
use rusqlite::Connection;

use super::*;

#[test]
fn a_range_has_at_most_what_is_asked_for_and_begins_where_it_is_asked() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, lines(1, 1, &["a", "b", "c", "d"]));
    let read = |after, limit| {
        let entries = wait(opened.store.entries_after(after, limit, MAX_MESSAGE_BYTES)).unwrap();
        entries.iter().collect::<Vec<_>>()
    };
    assert_eq!(read(1, 2), [said(2, "b"), said(3, "c")]);
    assert_eq!(read(3, 10), [said(4, "d")]);
    assert_eq!(read(4, 10), []);
    assert_eq!(read(u64::MAX, 10), []);
    assert_eq!(read(0, 0), [said(1, "a")], "one in any case");
}

#[test]
fn a_range_is_bounded_in_weight_but_has_one_entry() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let large = note(&[7; 1000]);
    write(&opened, batch(1, vec![Op::Append { after: 0, entries: vec![large.clone(); 5].into() }]));
    let read = |bytes| wait(opened.store.entries_after(0, MAX_MESSAGE_ENTRIES, bytes)).unwrap().len();
    assert_eq!((read(0), read(large.weight() * 3), read(large.weight() * 4 - 1)), (1, 3, 3));
}

#[test]
fn the_last_lines_come_in_their_order_and_without_other_entries() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let entries = vec![said(1, "a"), note(b"bob"), said(3, "b"), said(4, "c"), note(b"")].into();
    write(&opened, batch(1, vec![Op::Append { after: 0, entries }]));
    let last = wait(opened.store.lines(None, 2)).unwrap();
    assert_eq!((texts(&last), last.more), (vec!["b", "c"], true));
    let last = wait(opened.store.lines(None, 3)).unwrap();
    assert_eq!((texts(&last), last.more), (vec!["a", "b", "c"], false));
    let from = wait(opened.store.lines(Some(index(2)), 1)).unwrap();
    assert_eq!((texts(&from), from.more), (vec!["b"], true));
    let from = wait(opened.store.lines(Some(index(4)), 1)).unwrap();
    assert_eq!((texts(&from), from.more), (vec!["c"], false));
}

#[test]
fn any_text_and_any_number_comes_back_as_it_was() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let id = MessageId { number: u64::MAX, ..message_id(0) };
    let text = "a\0b\u{1b}[2J'; DROP TABLE entries; --\u{10ffff}";
    let sent_at = Timestamp::from_millis(u64::MAX);
    let entry = said_with(id, sent_at, text);
    write(&opened, batch(1, vec![Op::Append { after: 0, entries: vec![entry.clone()].into() }]));
    assert_eq!(entries(&opened.store, 0), [entry]);
    let lines = wait(opened.store.lines(None, 9)).unwrap().lines;
    let message = &lines[0].message;
    assert_eq!((message.id, message.sent_at, message.text.as_str()), (id, sent_at, text));
}

#[test]
fn a_line_comes_back_with_its_author() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let (author, name) = (Author::new(peer().uuid(), 5), "ann".parse().unwrap());
    let line = Line { name, sent_at: Timestamp::from_millis(7), text: "Hi".into() };
    let (id, body) = (MessageId { session: author.session(), number: 0 }, overlay::encode(&Body::Line(line)).unwrap());
    let record = LogRecord { id, lamport: 8, after: None, heads: Vec::new(), body: body.into(), author: Some(author) };
    let entry = Arc::new(Entry::Record(record.clone()));
    let op = Op::Append { after: 0, entries: vec![entry.clone()].into() };
    write(&opened, Batch { pool_add: vec![record.clone()], ..batch(1, vec![op]) });
    assert_eq!(entries(&opened.store, 0), [entry]);
    let message = wait(opened.store.lines(None, 9)).unwrap().lines.remove(0).message;
    assert_eq!((message.from_id, message.text.as_str()), (peer(), "Hi"));
    wait(opened.store.close());
    assert_eq!(Store::open(directory.path()).unwrap().found.pool, [record]);
}

#[test]
fn reads_do_not_wait_for_a_writer_that_hangs() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, lines(1, 1, &["a"]));
    let person = Connection::open(directory.path().join("history.db")).unwrap();
    person.execute_batch("BEGIN IMMEDIATE").unwrap();
    opened.store.submit(lines(2, 2, &["b"])).unwrap();
    assert_eq!(entries(&opened.store, 0), [said(1, "a")]);
    assert!(opened.store.oldest_unwritten().is_some());
    assert_eq!(texts(&search(&opened.store, "a", 9).unwrap()), ["a"]);
}

#[test]
fn whoever_reads_from_before_the_beginning_is_told_where_that_is() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, batch(1, vec![restart(100, 0), append(101, &["a", "b"]), Op::Decided(102)]));
    let places = |after| wait(opened.store.pick(after, 102, 9, |index, _| Some(index.number())));
    assert_eq!(places(0), Err(HistoryError::Gone(101)));
    assert_eq!(places(100), Ok((vec![101, 102], 102)));
}

#[test]
fn a_reader_of_a_period_skips_the_other_messages_but_none_that_is_undecided() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let times = [5, 10, 19, 20, 30, 15, 30, 30].map(Timestamp::from_millis);
    let entries = (1..).zip(times).map(|(place, time)| said_with(message_id(place), time, "a")).collect();
    write(&opened, batch(1, vec![Op::Append { after: 0, entries }, Op::Decided(7)]));
    for (from, to, passed) in [(1, 2, &[][..]), (3, 3, &[]), (4, 6, &[2, 3]), (7, 8, &[2, 6, 3]), (8, 8, &[])] {
        let period = Timestamp::from_millis(10)..Timestamp::from_millis(20);
        let wanted = Skip { to: index(to), passed: passed.iter().copied().map(message_id).collect() };
        assert_eq!(wait(opened.store.messages().skip_to(period, index(from))), Ok(wanted), "from {from}");
    }
}

#[test]
fn a_person_can_query_what_was_said() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, batch(1, vec![append(1, &["Hi", "there"]), Op::Decided(1)]));
    let person = schema::connect_to_read(&directory.path().join("history.db")).unwrap();
    let sql = "SELECT idx || '|' || sent_at || '|' || from_name || '|' || text || '|' || confirmed || '|' || message || '|' || from_id FROM lines";
    let mut statement = person.prepare(sql).unwrap();
    let rows: Vec<String> = statement.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect();
    assert_eq!(
        rows,
        [
            "1|2026-01-31T12:00:00.043Z|ann|Hi|1|00000000-0000-0000-0000-000000000007:1|00000000-0000-0000-0000-000000000009",
            "2|2026-01-31T12:00:00.044Z|ann|there|0|00000000-0000-0000-0000-000000000007:2|00000000-0000-0000-0000-000000000009",
        ]
    );
}
